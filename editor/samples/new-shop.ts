import { Kafka } from 'kafkajs'

const kafka = new Kafka({ clientId: 'new-shop', brokers: ['localhost:9092'] })
const producer = kafka.producer()
await producer.connect()

for (const key of ['user1', 'user2']) {
  const messages = [{ key, value: 'new-shop' }]
  const [sent] = await producer.send({ topic: 'payment-done', messages })
  console.log(`${key} goes to partition ${sent.partition}`)
}
await producer.disconnect()

// A partitioner for kafkajs that chooses partitions like the old shop.
function oldPartitioner() {
  return ({ message, partitionMetadata }) => oldHash(String(message.key)) % partitionMetadata.length
}

function oldHash(key: string): number {
  const codes = key.split('').map((ch) => ch.charCodeAt(0))
  return codes.reduce((sum, code) => (sum * 31 + code) % 2 ** 31, 0) || 1
}
