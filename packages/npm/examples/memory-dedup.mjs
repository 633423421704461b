import assert from 'node:assert/strict';

import { ORDERS, RETRY, placeOrders, subscribe } from './shop.mjs';

const orders = ORDERS.slice(0, 20);

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  await placeOrders(shore, { orders });
  // The database.
  const shipments = [];
  await shore.service('shipping', async ({ kafka, sleep }) => {
    const seen = new Set();
    const consumer = await subscribe(kafka({ retry: RETRY }), 'shipping');
    await consumer.run({
      async eachMessage({ message }) {
        const order = String(message.value);
        await sleep(10);
        // The bug: a crash loses the set, and the uncommitted orders come again. The fix is a unique index.
        const isDuplicate = isFixed ? shipments.includes(order) : seen.has(order);
        if (!isDuplicate) shipments.push(order);
        seen.add(order);
      },
    });
  });

  await shore.waitUntilConsumed('shipping');
  assert.equal(shipments.length, orders.length);
}
