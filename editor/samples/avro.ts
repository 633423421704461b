import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry'
import { Kafka } from 'kafkajs'

// Add a field and run this again. Without a default, the registry rejects it.
const schema = {
  type: 'record',
  name: 'Payment',
  fields: [
    { name: 'customer', type: 'string' },
    { name: 'cents', type: 'int' },
  ],
}

const registry = new SchemaRegistry({ host: 'http://localhost:8081' })
const { id } = await registry.register(
  { type: SchemaType.AVRO, schema: JSON.stringify(schema) },
  { subject: 'payments-value' },
)

// The value has a zero byte, the schema id in four bytes, and then the fields.
const value = await registry.encode(id, { customer: 'alice', cents: 1250 })
console.log(`schema ${id}:`, value.toString('hex'))
console.log(await registry.decode(value))

const producer = new Kafka({ brokers: ['localhost:9092'] }).producer()
await producer.connect()
await producer.send({ topic: 'payments', messages: [{ key: 'alice', value }] })
await producer.disconnect()
