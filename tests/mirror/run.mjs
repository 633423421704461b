#!/usr/bin/env node
// Apache Kafka's MirrorMaker 2 as the referee of ours, and as a client of two `shore serve`.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startWithHttp } from '../clients/http.mjs';
import { JVM_OPTIONS } from '../clients/toolchains.mjs';
import { SHORE, TARGET } from '../oracle/brokers.mjs';
import { installOnce, run } from '../programs.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const INSTALLED = join(TARGET, 'mirror');
const JAVA = [...JVM_OPTIONS, '-cp', `${INSTALLED}/classes:${INSTALLED}/lib/*`];
const PACKAGE = 'org.apache.kafka.connect.mirror';
const TIMEOUT_MILLIS = 180_000;

function install() {
  const files = ['pom.xml', 'Formats.java'].map((name) => join(HERE, name));
  installOnce(INSTALLED, files, () => {
    cpSync(files[0], join(INSTALLED, 'pom.xml'));
    run(INSTALLED, 'mvn', ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib']);
    run(INSTALLED, 'javac', ['-cp', 'lib/*', '-d', 'classes', files[1]]);
  });
}

function checkFormats() {
  const input = run(HERE, join(TARGET, 'debug/examples/mirror_records'), []);
  const decoded = execFileSync('java', [...JAVA, `${PACKAGE}.Formats`], { input, encoding: 'utf8' });
  assert.deepEqual(decoded.trim().split('\n'), [
    'checkpoint billing east.orders-0 250 203',
    'heartbeat east west 2026',
    'sync heartbeats-0 0 0',
    'sync orders-0 0 0',
    'sync orders-0 101 101',
    'sync orders-0 202 202',
    '1000 histories',
  ]);
  console.log("Kafka's classes read our records, and translate as we do");
}

/** Runs the properties of the guide, with free ports. */
async function checkGuide() {
  const [east, west] = await Promise.all([startWithHttp(), startWithHttp()]);
  const guide = readFileSync(join(HERE, '../../docs/features/mirroring.md'), 'utf8');
  const [, properties] = guide.match(/```properties\n(.*?)```/s);
  const file = join(INSTALLED, 'mm2.properties');
  writeFileSync(file, properties.replace('localhost:9092', east.address).replace('localhost:9192', west.address));
  await east.call('/actions', 'create-topic name=orders partitions=1');
  for (const value of ['tea', 'mug', 'lamp']) await east.call('/actions', `send topic=orders value=${value}`);
  await east.call('/actions', 'set-offsets group=billing topic=orders offset.0=3');
  const mirrorMaker = spawn('java', [...JAVA, `${PACKAGE}.MirrorMaker`, file], { stdio: 'inherit' });
  try {
    const deadline = Date.now() + TIMEOUT_MILLIS;
    const committed = async () => (await west.call('/lag/billing').catch(() => {}))?.partitions[0]?.committed;
    while ((await committed()) !== 3) {
      assert.ok(Date.now() < deadline && mirrorMaker.exitCode === null, 'west has no translated offset');
      await sleep(500);
    }
    const options = ['--bootstrap-server', west.address, '--topic', 'east.orders', '--from-beginning'];
    assert.equal(run(HERE, SHORE, ['console-consumer', ...options, '--max-messages', '3']), 'tea\nmug\nlamp\n');
    console.log("Kafka's MirrorMaker copies records and offsets between two of our brokers");
  } finally {
    mirrorMaker.kill('SIGKILL');
    await Promise.all([east.stop(), west.stop()]);
  }
}

install();
checkFormats();
await checkGuide();
