import { Kafka } from 'kafkajs'

const kafka = new Kafka({ clientId: 'my-app', brokers: ['localhost:9092'] })
const producer = kafka.producer()
await producer.connect()

const sent = await producer.send({
  topic: 'quickstart-events',
  messages: [{ value: 'hi there' }],
})
console.log(sent)

// Without this, the connection keeps the program running.
await producer.disconnect()
