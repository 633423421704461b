import assert from 'node:assert/strict';

import { ORDERS, RETRY, Table, placeOrders, subscribe } from './shop.mjs';

const orders = ORDERS.slice(0, 30);

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 2 });
  // For each partition, the number of its orders and the offset of the last one.
  const table = new Table();
  const start = async (service) => {
    const totals = table.connect(service);
    const cache = new Map();
    const consumer = await subscribe(service.kafka({ retry: RETRY }), 'statistics');
    // The bug: while a partition is away, the other instance changes its row.
    if (isFixed) consumer.on(consumer.events.GROUP_JOIN, () => cache.clear());
    await consumer.run({
      async eachMessage({ partition, message }) {
        const offset = Number(message.offset);
        const last = cache.get(partition) ?? (await totals.get(partition)) ?? { count: 0, offset: -1 };
        if (offset <= last.offset) return;
        const next = { count: last.count + 1, offset };
        await totals.update(partition, (row) => (row?.offset > offset ? row : next));
        cache.set(partition, next);
      },
    });
  };
  await Promise.all([shore.service('statistics-a', start), shore.service('statistics-b', start)]);
  await placeOrders(shore, { orders, pause: 600 });

  await shore.waitUntilConsumed('statistics');
  assert.equal(table.rows.get(0).count + table.rows.get(1).count, orders.length);
}
