import assert from 'node:assert'
import { KafkaShore } from 'kafka-shore'

const shore = await KafkaShore.create({ clock: 'auto' })
await shore.createTopic('orders')

// The broker stores the next record,
// but the connection breaks before its response.
shore.closeConnection({ api: 'Produce', applied: true })

const kafka = shore.kafka({ logLevel: 0 })
const producer = kafka.producer({ idempotent: false })
await producer.connect()
await producer.send({
  topic: 'orders',
  messages: [{ value: 'tea' }],
})

const records = await shore.records('orders')
const values = records.map(({ value }) => String(value))
assert.deepEqual(values, ['tea'])
