import assert from 'node:assert/strict';

import { ORDERS, RETRY, connectProducer, valuesOf } from './shop.mjs';

const orders = ORDERS.slice(0, 20);

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  // A table with the events that are not in Kafka yet.
  const outbox = new Set(orders);
  await shore.service('relay', async ({ kafka, sleep }) => {
    const producer = await connectProducer(kafka({ retry: RETRY }));
    const sends = [];
    for (const order of outbox) {
      const sent = producer.send({ topic: 'orders', messages: [{ key: order, value: order }] });
      // The bug: the row is deleted while its record exists only in the memory of the process.
      if (isFixed) await sent;
      else sends.push(sent);
      outbox.delete(order);
      await sleep(10);
    }
    await Promise.all(sends);
  });

  assert.equal((await valuesOf(shore, 'orders')).length, orders.length);
}
