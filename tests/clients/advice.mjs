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

const FAULTY = {
  spring: {
    FAULTS: 'stuck,uncommitted,slow,mistyped',
    expected: [
      'audit-archive reads, but does not commit',
      'inventory is stuck at offset 15 of shop.inventory.reserved-2',
      'producer-1 writes to audti, but there is also audit',
      'The lag of warehouse keeps growing',
    ],
    // The new member fetches the whole backlog, so the broker is less sure of the record.
    afterRestart: 'inventory is stuck near offset 15 of shop.inventory.reserved-2',
  },
  // librdkafka commits a record before its handler has ended, so the finding names the next one.
  'confluent-kafka': { FAULTS: 'stuck', partitions: 1, expected: ['billing is stuck near offset 51 of orders-0'] },
};

/** A killed member keeps its partitions for 45 seconds. After that, a finding that no longer holds would be resolved. */
const RESTART_SECONDS = 120;

async function check(name, { seconds, expected = [], afterRestart, partitions = 3, ...variables }) {
  const label = `${name} with ${Object.values(variables).join(' and ')}`;
  const broker = await startWithHttp(name === 'spring' ? [] : ['--topic', `orders:${partitions}`]);
  let service;
  try {
    const start = () => startService(SERVICES[name], { BOOTSTRAP: broker.address, ...variables });
    service = await start();
    await sleep(seconds * 1000);
    // A correct service gets no finding at any time. A stuck one can have had a growing lag first.
    const findings = (await broker.call('/advice')).filter(({ resolved }) => !(resolved && variables.FAULTS));
    assert.deepEqual(new Set(findings.map(({ title }) => title)), new Set(expected));
    // A service that has crashed gets no advice either.
    const lag = await broker.call('/lag/billing');
    assert.ok(lag.partitions.some(({ committed }) => committed > 20));
    if (afterRestart) {
      await service.stop();
      service = await start();
      await sleep(RESTART_SECONDS * 1000);
      const finding = (await broker.call('/advice')).find(({ title }) => title === afterRestart);
      assert.equal(finding?.resolved, false);
    }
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
const faulty = names.filter((name) => name in FAULTY).map((name) => check(name, { ...SLOW, ...FAULTY[name] }));
await Promise.all([...faulty, ...names.map((name) => check(name, SLOW))]);
for (const name of names) await check(name, FAST);
