import assert from 'node:assert/strict';

import { ORDERS, kafkaOf, placeOrders, subscribe } from './shop.mjs';

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  await placeOrders(shore);
  const charges = [];
  const charge = async (order, idempotencyKey) => {
    await shore.sleep(10);
    if (!idempotencyKey || !charges.some((earlier) => earlier.idempotencyKey === idempotencyKey)) {
      charges.push({ order, idempotencyKey });
    }
  };
  const consumer = await subscribe(kafkaOf(shore, 'payments'), 'payments');
  // The bug: Kafka delivers a record at least once, so the charge needs a key.
  await consumer.run({
    eachMessage: ({ message }) => charge(String(message.value), isFixed ? String(message.key) : undefined),
  });

  await shore.waitUntilConsumed('payments');
  assert.equal(charges.length, ORDERS.length);
}
