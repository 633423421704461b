// The package under fake timers, in jsdom, and in a process that it keeps alive.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';

import { Project } from './project.mjs';

const project = new Project();

/** Two tests, because fake timers used to make every later cluster hang. */
const testsWith = (useFakeTimers, advance) => `
  for (const name of ['first', 'second']) test(name, async (context) => {
    ${useFakeTimers};
    const shore = await KafkaShore.create();
    const kafka = new Kafka({ brokers: ['kafka:9093'], ssl: true, sasl: { mechanism: 'plain', username: 'a', password: 'b' }, logLevel: 0 });
    const producer = kafka.producer();
    const consumer = kafka.consumer({ groupId: 'g' });
    await producer.connect();
    await producer.send({ topic: 't', messages: [{ key: Buffer.from('k'), value: 'a' }] });
    await consumer.subscribe({ topic: 't', fromBeginning: true });
    await consumer.run({ eachMessage: async () => {} });
    const before = shore.now();
    ${advance}(86_400_000);
    await shore.waitUntilConsumed('g', { timeout: 30_000 });
    await consumer.disconnect();
    await shore.restore(await shore.snapshot());
    if (await (await shore.fetch('http://localhost:8081/subjects')).text() !== '[]') throw new Error('the registry is not empty');
    const [{ value }] = await shore.waitForRecords('t');
    if (String(value) !== 'a' || Math.abs(shore.now() - before) > 600_000) throw new Error('the fake timers have moved the cluster');
    await shore.close();
  });`;

for (const environment of ['node', 'jsdom']) {
  test(`Jest with fake timers, in ${environment}`, () => {
    const code = `jest.useFakeTimers();
      require('kafka-shore/register');
      const { Kafka } = require('kafkajs');
      const { KafkaShore } = require('kafka-shore');
      ${testsWith('jest.useFakeTimers()', 'jest.advanceTimersByTime').replace('(context)', '()')}`;
    project.run(
      'node_modules/jest/bin/jest.js',
      `--env=${environment}`,
      '--testTimeout=60000',
      project.write('jest.test.js', code),
    );
  });

  test(`Vitest with fake timers, in ${environment}`, () => {
    const code = `import { test, vi } from 'vitest';
      import { Kafka, KafkaShore } from 'kafka-shore';
      ${testsWith("vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'Date', 'performance', 'queueMicrotask'] })", 'vi.advanceTimersByTime')}`;
    project.run(
      'node_modules/vitest/vitest.mjs',
      'run',
      `--environment=${environment}`,
      '--testTimeout=60000',
      project.write('vitest.test.mjs', code),
    );
  });
}

test('node:test with fake timers', () => {
  const code = `import { test } from 'node:test';
    import { Kafka, KafkaShore } from 'kafka-shore';
    ${testsWith('context.mock.timers.enable()', 'context.mock.timers.tick')}`;
  project.run(project.write('node-test.mjs', code));
});

test('the clients that keep a process alive are named', async () => {
  const code = `import { Kafka } from '${new URL('../dist/node.js', import.meta.url)}';
    await new Kafka({ clientId: 'shop' }).producer().connect();`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', code], { timeout: 60_000 });
  const [warning] = await Promise.race([once(child.stderr, 'data'), once(child, 'exit')]);
  child.kill();
  assert.match(String(warning), /only these clients keep the process alive: the producer 'shop'/);
});
