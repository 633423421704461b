import assert from 'node:assert/strict';

import { ORDERS, kafkaOf, subscribe } from './shop.mjs';

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  const created = new Set();
  const paidTooEarly = [];
  const consumer = await subscribe(kafkaOf(shore, 'shipping'), 'shipping');
  await consumer.run({
    async eachMessage({ message }) {
      const [event, order] = String(message.value).split(' ');
      if (event === 'created') created.add(order);
      else if (!created.has(order)) paidTooEarly.push(order);
    },
  });

  const producer = kafkaOf(shore, 'shop').producer({ idempotent: true });
  await producer.connect();
  for (const order of ORDERS.slice(0, 50)) {
    for (const event of ['created', 'paid']) {
      // The bug: without a key, the two events go to different partitions. Kafka keeps the order only within one.
      await producer.send({ topic: 'orders', messages: [{ key: isFixed ? order : null, value: `${event} ${order}` }] });
      await shore.sleep(20);
    }
  }

  await shore.waitUntilConsumed('shipping');
  assert.equal(paidTooEarly.length, 0, `paid before it was created: ${paidTooEarly[0]}`);
}
