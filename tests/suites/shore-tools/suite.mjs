// Runs the sessions of ../kafka-tools with our tools, and compares their output with that of Kafka's tools.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { TARGET } from '../../oracle/brokers.mjs';
import { installOnce } from '../../programs.mjs';
import { commands, file, isOurTool } from '../kafka-tools/session.mjs';
import * as kafkaTools from '../kafka-tools/suite.mjs';

export const about = 'The same sessions as kafka-tools, with our tools (`shore topics` and others)';
export const needs = [];
export const { limit, settings, tests } = kafkaTools;

/** Java is only needed for sessions that also use other tools. */
export function install() {}

export function command(test, bootstrap, _dir, broker) {
  const javaDir = join(TARGET, 'suites/kafka-tools');
  const needsJava = ({ command }) => command.startsWith('kafka-') && !isOurTool(command);
  if (commands(readFileSync(file(test.name), 'utf8')).some(needsJava)) {
    const locks = kafkaTools.locks.map((name) => fileURLToPath(new URL(`../kafka-tools/${name}`, import.meta.url)));
    installOnce(javaDir, locks, kafkaTools.install);
  }
  const { args } = kafkaTools.command(test, bootstrap, javaDir, broker);
  return { command: process.execPath, args: [fileURLToPath(new URL('play.mjs', import.meta.url)), ...args] };
}

export function verdict(test, result) {
  return kafkaTools.verdict(test, result, { ourTools: true });
}
