// Corrected: a well-known tutorial sends everything with the key user1,
// and says that all three consumers get some. But one key is one
// partition, and so one consumer. It takes several keys to reach all.
import { Kafka } from 'kafkajs'

const kafka = new Kafka({ clientId: 'my-app', brokers: ['localhost:9092'] })
const topic = 'payment-done'

const admin = kafka.admin()
await admin.connect()
if (!(await admin.listTopics()).includes(topic)) {
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] })
}
await admin.disconnect()

const producer = kafka.producer()
await producer.connect()

// Timers follow the clock of the cluster. Stop ends the loop.
while (true) {
  for (const key of ['user1', 'user1', 'user2', 'user4']) {
    const messages = [{ key, value: 'paid' }]
    const [{ partition }] = await producer.send({ topic, messages })
    console.log(`${key} goes to partition ${partition}`)
    await new Promise((resolve) => setTimeout(resolve, 500))
  }
}
