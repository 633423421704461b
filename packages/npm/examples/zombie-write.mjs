import assert from 'node:assert/strict';

import { ORDERS, Table, connectProducer, placeOrders, subscribe } from './shop.mjs';

const orders = ORDERS.slice(0, 20);

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 1 });
  await shore.createTopic('notifications', { partitions: 1 });
  const table = new Table();
  const start = async (service) => {
    const dashboard = table.connect(service);
    const kafka = service.kafka({ retry: { retries: 60, maxRetryTime: 1000 } });
    const producer = await connectProducer(kafka);
    const consumer = await subscribe(kafka, 'dashboard');
    await consumer.run({
      async eachMessage({ message }) {
        const next = { order: String(message.value), offset: Number(message.offset) };
        await producer.send({ topic: 'notifications', messages: [{ value: next.order }] });
        // The bug: if the send takes longer than the session, the other instance has written newer orders by now.
        await dashboard.update('latest', (row) => (isFixed && row?.offset > next.offset ? row : next));
      },
    });
  };
  await Promise.all([shore.service('dashboard-a', start), shore.service('dashboard-b', start)]);
  await placeOrders(shore, { orders, pause: 50 });

  await shore.waitUntilConsumed('dashboard');
  assert.equal(table.rows.get('latest').order, orders.at(-1));
}
