import { Kafka, Partitioners, type PartitionerArgs } from 'kafkajs'

const kafka = new Kafka({ clientId: 'my-app', brokers: ['localhost:9092'] })
const topic = 'payment-done'

const admin = kafka.admin()
await admin.connect()
if (!(await admin.listTopics()).includes(topic)) {
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] })
}
await admin.disconnect()

// The client picks the partition, not the broker. This one keeps the
// last partition for a busy customer, and hashes all other keys.
function createPartitioner() {
  const byHash = Partitioners.DefaultPartitioner()
  return (record: PartitionerArgs): number => {
    const last = record.partitionMetadata.length - 1
    if (record.message.key === 'reseller') return last
    const others = record.partitionMetadata.filter((p) => p.partitionId < last)
    return byHash({ ...record, partitionMetadata: others })
  }
}

const producer = kafka.producer({ createPartitioner })
await producer.connect()
for (const key of ['reseller', 'user1', 'user2', 'user4']) {
  const messages = [{ key, value: 'paid' }]
  const [{ partition }] = await producer.send({ topic, messages })
  console.log(`${key} goes to partition ${partition}`)
}
await producer.disconnect()
