import assert from 'node:assert/strict';

import { ORDERS, kafkaOf } from './shop.mjs';

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  // The bug: without idempotence, the broker cannot recognize a retry.
  const producer = kafkaOf(shore, 'shop').producer({ idempotent: isFixed });
  await producer.connect();
  for (const order of ORDERS) await producer.send({ topic: 'orders', messages: [{ key: order, value: order }] });

  assert.equal((await shore.records('orders')).length, ORDERS.length);
}
