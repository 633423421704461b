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
      autoCommit: false,
      async eachMessage({ topic, partition, message }) {
        const commit = () => consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }]);
        // The bug: after a crash between these two lines, nobody gets the order again.
        if (!isFixed) await commit();
        await invoices.set(String(message.value), 'open');
        if (isFixed) await commit();
      },
    });
  });

  await shore.waitUntilConsumed('billing');
  assert.equal(table.rows.size, ORDERS.length);
}
