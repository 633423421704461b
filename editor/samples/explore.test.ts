import assert from 'node:assert'
import { explore } from 'kafka-shore'

// The code under test.
async function storeOrders(kafka, database) {
  const consumer = kafka.consumer({ groupId: 'archive' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      const order = String(message.value)
      database.push(order)
    },
  })
}

const faults = ['crashes', 'rebalances', 'slowLinks']
await explore({ runs: 10, faults }, async (shore) => {
  await shore.createTopic('orders')
  const orders = ['order-1', 'order-2', 'order-3']
  const producer = shore.kafka().producer()
  await producer.connect()
  const messages = orders.map((value) => ({ value }))
  await producer.send({ topic: 'orders', messages })

  const database = []
  await shore.service('archive', ({ kafka }) => storeOrders(kafka(), database))
  await shore.waitUntilConsumed('archive')
  assert.deepEqual(database, orders)
})
