#!/usr/bin/env node
// Runs real services against `shore serve`, and compares their advice with the expected one:
//
//   node advice.mjs [SERVICE]...
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { startWithHttp } from './http.mjs';
import { GO, install, JAVA, NODE, PYTHON, SPRING, startService } from './toolchains.mjs';

const SERVICES = {
  spring: [SPRING, 'spring/Shop.java'],
  java: [JAVA, 'java/Defaults.java'],
  'confluent-kafka': [PYTHON, 'confluent-kafka/defaults.py'],
  'kafka-python': [PYTHON, 'kafka-python/defaults.py'],
  kafkajs: [NODE, 'kafkajs/defaults.mjs'],
  'franz-go': [GO, 'franz-go/defaults/main.go'],
};

/** Longer than the slowest check needs. */
const SLOW = { RATE: '2', seconds: 160 };
/** The checks of batches and commits need only a second of a high rate. */
const FAST = { RATE: '1500', seconds: 15 };

const SPRING_FAULTS = {
  FAULTS: 'stuck,uncommitted,slow,mistyped',
  expected: [
    'audit-archive reads, but does not commit',
    'inventory is stuck at offset 15 of shop.inventory.reserved-2',
    'producer-1 writes to audti, but there is also audit',
    'The lag of warehouse keeps growing',
  ],
};

async function check(name, { seconds, expected = [], ...variables }) {
  const label = `${name} with ${Object.values(variables).join(' and ')}`;
  const broker = await startWithHttp(name === 'spring' ? [] : ['--topic', 'orders:3']);
  let service;
  try {
    service = await startService(SERVICES[name], { BOOTSTRAP: broker.address, ...variables });
    await sleep(seconds * 1000);
    const titles = (await broker.call('/advice')).map(({ title }) => title);
    assert.deepEqual(new Set(titles), new Set(expected));
    // A service that has crashed gets no advice either.
    const { partitions } = await broker.call('/lag/billing');
    assert.ok(partitions.some(({ committed }) => committed > 20));
    console.log(`${label}: ${expected.length} findings`);
  } catch (error) {
    console.log(`${label}: FAILED\n${error.message}`);
    process.exitCode = 1;
  } finally {
    await service?.stop();
    await broker.stop();
  }
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(SERVICES);
for (const name of names) install(SERVICES[name] ?? assert.fail(`the services are ${Object.keys(SERVICES)}`));
const faulty = names.includes('spring') && check('spring', { ...SLOW, ...SPRING_FAULTS });
await Promise.all([faulty, ...names.map((name) => check(name, SLOW))]);
for (const name of names) await check(name, FAST);
