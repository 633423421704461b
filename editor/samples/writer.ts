import { Kafka } from '@upstash/kafka'
import { Kafka as KafkaJS } from 'kafkajs'

// Every address and password lead to the cluster on the stage.
const kafka = new Kafka({ url: 'https://shore', username: 'me', password: '' })
const producer = kafka.producer()

const lines = [
  'Stately, plump Buck Mulligan came from the stairhead,',
  'bearing a bowl of lather',
  'on which a mirror and a razor lay crossed.',
  'A yellow dressinggown, ungirdled,',
  'was sustained gently behind him on the mild morning air.',
]

// The service's client creates no topics, so create it here if it is missing.
const admin = new KafkaJS({ brokers: ['localhost:9092'] }).admin()
await admin.connect()
if (!(await admin.listTopics()).includes('ulysses')) {
  await admin.createTopics({ topics: [{ topic: 'ulysses' }] })
}
await admin.disconnect()

for (const line of lines) {
  const sent = await producer.produce('ulysses', line, { key: 'James Joyce' })
  console.log(`partition ${sent.partition}, offset ${sent.offset}`)
}
