import assert from 'node:assert/strict';

import loadSql from 'sql.js';

import { ORDERS, RETRY, connectProducer, placeOrders, subscribe, valuesOf } from './shop.mjs';

const { Database } = await loadSql();
const orders = ORDERS.slice(0, 20);

export default async function test(shore, { isFixed }) {
  await shore.createTopic('orders', { partitions: 3 });
  await shore.createTopic('receipts', { partitions: 1 });
  await placeOrders(shore, { orders });
  const database = new Database();
  database.run('CREATE TABLE handled (id TEXT PRIMARY KEY); CREATE TABLE charges (id TEXT)');

  const payments = await shore.service('payments', async (service) => {
    const transaction = transactionsOf(database, service.signal);
    const markHandled = (order) => database.run('INSERT OR IGNORE INTO handled VALUES (?)', [order]).getRowsModified();
    const kafka = service.kafka({ retry: RETRY });
    const producer = await connectProducer(kafka);
    const consumer = await subscribe(kafka, 'payments');
    await consumer.run({
      async eachMessage({ message }) {
        const order = String(message.value);
        // The bug: if the transaction is rolled back, the order still counts as handled.
        if (!isFixed && !markHandled(order)) return;
        await transaction(async () => {
          if (isFixed && !markHandled(order)) return;
          database.run('INSERT INTO charges VALUES (?)', [order]);
          await producer.send({ topic: 'receipts', messages: [{ value: order }] });
        });
      },
    });
  });

  await shore.waitUntilConsumed('payments');
  payments.stop();
  const [[charges]] = database.exec('SELECT count(*) FROM charges')[0].values;
  database.close();
  assert.equal(charges, orders.length);
  assert.equal((await valuesOf(shore, 'receipts')).length, orders.length);
}

function transactionsOf(database, signal) {
  let isOpen = false;
  const end = (statement) => {
    if (isOpen) database.run(statement);
    isOpen = false;
  };
  // A database server does this when the connection of a dead process closes.
  signal.addEventListener('abort', () => end('ROLLBACK'));
  return async (work) => {
    database.run('BEGIN');
    isOpen = true;
    try {
      await work();
      end('COMMIT');
    } finally {
      end('ROLLBACK');
    }
  };
}
