import assert from 'node:assert/strict';

import { ORDERS, RETRY, connectProducer, placeOrders, subscribe, valuesOf } from './shop.mjs';

const orders = ORDERS.slice(0, 20);

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  await shore.createTopic('invoices', { partitions: 1 });
  await placeOrders(shore, { orders });
  await shore.service('billing', async (service) => {
    const kafka = service.kafka({ retry: RETRY });
    const producer = await connectProducer(kafka);
    // A crash while a handler holds the mutex does no harm, because the next start has a new one.
    const mutex = new Mutex();
    const consumer = await subscribe(kafka, 'billing');
    await consumer.run({
      partitionsConsumedConcurrently: 3,
      async eachMessage({ message }) {
        try {
          await mutex.run(() => producer.send({ topic: 'invoices', messages: [{ value: message.value }] }));
        } catch (error) {
          // The bug: the handler returns normally, so the order is committed without an invoice.
          if (isFixed) throw error;
        }
      },
    });
  });

  await shore.waitUntilConsumed('billing');
  assert.equal((await valuesOf(shore, 'invoices')).length, orders.length);
}

class Mutex {
  #released = Promise.resolve();

  run(work) {
    const result = this.#released.then(work);
    this.#released = result.catch(() => undefined);
    return result;
  }
}
