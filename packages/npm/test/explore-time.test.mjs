import assert from 'node:assert/strict';
import { test } from 'node:test';

// Each run seems to take a minute. The package keeps the clock that it finds when it is loaded.
let runs = 0;
const realNow = performance.now.bind(performance);
performance.now = () => realNow() + 60_000 * runs;
const { explore } = await import('../dist/node.js');

test('removing faults ends after a limited real time', async () => {
  const failsInSecondRun = async (shore) => {
    const producer = shore.kafka().producer();
    await producer.connect();
    for (const value of 'abcde') await producer.send({ topic: 'orders', messages: [{ value }] });
    runs += 1;
    assert.notEqual(runs, 2);
  };
  await assert.rejects(explore({ timeout: 600_000 }, failsInSecondRun), /stops removing them after 20000 ms/);
  assert.equal(runs, 3);
});
