import assert from 'node:assert/strict';

import { ORDERS, kafkaOf } from './shop.mjs';

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  const producer = kafkaOf(shore, 'shop').producer();
  await producer.connect();
  // The bug: with acks: 1, only the leader has a record when the send succeeds.
  for (const order of ORDERS) {
    await producer.send({ topic: 'orders', acks: isFixed ? -1 : 1, messages: [{ key: order, value: order }] });
  }

  // The followers need a moment. Duplicates are another problem, so they do not count here.
  await shore.sleep(10_000);
  const stored = new Set((await shore.records('orders')).map(({ value }) => String(value)));
  assert.equal(stored.size, ORDERS.length);
}
