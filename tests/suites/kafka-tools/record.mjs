#!/usr/bin/env node
// Records the output of Kafka's shell tools with Apache Kafka: node tests/suites/kafka-tools/record.mjs [SESSION]...
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startKafka, startKafkaCluster, TARGET } from '../../oracle/brokers.mjs';
import { installOnce } from '../../programs.mjs';
import { file, normalized } from './session.mjs';
import { command, install, locks, settings, tests } from './suite.mjs';

const dir = join(TARGET, 'suites/kafka-tools');
const wanted = process.argv.slice(2);
installOnce(
  dir,
  locks.map((name) => fileURLToPath(new URL(name, import.meta.url))),
  install,
);
for (const test of tests().filter(({ name }) => wanted.length === 0 || wanted.includes(name))) {
  const kafka = await (test.onThree ? startKafkaCluster : startKafka)('4.3.1', settings[test.name]);
  const { command: java, args } = command(test, kafka.address, dir, kafka);
  const { stdout } = await promisify(execFile)(java, args, { maxBuffer: 1 << 28 });
  await kafka.stop();
  writeFileSync(file(test.name), normalized(stdout));
  console.log(`recorded ${test.name}`);
}
