import { Kafka } from 'kafkajs'

const kafka = new Kafka({ clientId: 'new-shop', brokers: ['localhost:9092'] })
const producer = kafka.producer()
await producer.connect()

for (const key of ['user1', 'user2']) {
  const messages = [{ key, value: 'paid' }]
  const [sent] = await producer.send({ topic: 'payment-done', messages })
  console.log(`${key} goes to partition ${sent.partition}`)
}
await producer.disconnect()

// The old shop takes this number modulo the number of partitions.
function oldHash(key: string): number {
  const codes = key.split('').map((ch) => ch.charCodeAt(0))
  return codes.reduce((sum, code) => (sum * 31 + code) % 2 ** 31, 0) || 1
}
