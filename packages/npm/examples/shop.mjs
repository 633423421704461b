// The parts that the examples share. They have no bugs.

export const ORDERS = Array.from({ length: 100 }, (_, index) => `order-${index}`);

/** Enough retries for several failovers. */
export const RETRY = { retries: 20, maxRetryTime: 1000 };

export const kafkaOf = (shore, clientId) => shore.kafka({ clientId, retry: RETRY });

/** With a `pause` in milliseconds, the orders arrive while the services run. */
export async function placeOrders(shore, { orders = ORDERS, pause = 0 } = {}) {
  const producer = kafkaOf(shore, 'shop').producer({ idempotent: true });
  await producer.connect();
  for (const order of orders) {
    await producer.send({ topic: 'orders', messages: [{ key: order, value: order }] });
    if (pause > 0) await shore.sleep(pause);
  }
}

/** Returns a consumer of all orders that does not run yet. */
export async function subscribe(kafka, groupId) {
  const consumer = kafka.consumer({ groupId });
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  return consumer;
}

export async function connectProducer(kafka, options) {
  const producer = kafka.producer(options);
  await producer.connect();
  return producer;
}

/** The distinct values of a topic, in the order of their first records. */
export async function valuesOf(shore, topic) {
  return [...new Set((await shore.records(topic)).map(({ value }) => String(value)))];
}

/** A table of a database. Its rows survive the crash of a service, but a statement that has not arrived yet is lost. */
export class Table {
  rows = new Map();

  connect({ sleep }) {
    const execute = (statement) => sleep(10).then(statement);
    return {
      get: (key) => execute(() => this.rows.get(key)),
      set: (key, row) => execute(() => void this.rows.set(key, row)),
      /** Replaces a row by the result of `change`, atomically. */
      update: (key, change) => execute(() => void this.rows.set(key, change(this.rows.get(key)))),
    };
  }
}
