import assert from 'node:assert/strict';

import { connectProducer, kafkaOf, valuesOf } from './shop.mjs';

const EVENTS = ['created', 'paid', 'packed', 'shipped', 'delivered'];

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 1 });
  const producer = await connectProducer(kafkaOf(shore, 'shop'), { maxInFlightRequests: 5 });
  const send = (event) => producer.send({ topic: 'orders', messages: [{ key: 'order-1', value: event }] });
  // The bug: each send retries after a backoff of its own, so they overtake each other, even with one key.
  if (isFixed) for (const event of EVENTS) await send(event);
  else await Promise.all(EVENTS.map(send));

  assert.deepEqual(await valuesOf(shore, 'orders'), EVENTS);
}
