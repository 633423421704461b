import { Kafka } from '@upstash/kafka'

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

// The service creates no topics. Create ulysses with "New topic" first.
for (const line of lines) {
  const sent = await producer.produce('ulysses', line, { key: 'James Joyce' })
  console.log(`partition ${sent.partition}, offset ${sent.offset}`)
}
