import assert from 'node:assert/strict';

import { ORDERS, RETRY, Table, placeOrders, subscribe } from './shop.mjs';

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  await placeOrders(shore);
  const table = new Table();
  await shore.service('billing', async (service) => {
    const invoices = table.connect(service);
    const consumer = await subscribe(service.kafka({ retry: RETRY }), 'billing');
    await consumer.run({
      async eachMessage({ message }) {
        const inserted = invoices.set(String(message.value), 'open');
        // The bug: the handler returns, and the offset is committed, while the insert can still be lost.
        if (isFixed) await inserted;
      },
    });
  });

  await shore.waitUntilConsumed('billing');
  await shore.sleep(100);
  assert.equal(table.rows.size, ORDERS.length);
}
