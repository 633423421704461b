import { Kafka } from 'kafkajs'

const kafka = new Kafka({
  clientId: 'my-app',
  brokers: ['localhost:9092'],
})
const consumer = kafka.consumer({ groupId: 'my-app3' })
await consumer.connect()

// fromBeginning applies only without a committed offset.
await consumer.subscribe({
  topic: 'quickstart-events',
  fromBeginning: true,
})
await consumer.run({
  eachMessage: async ({ partition, message }) => {
    const value = message.value?.toString()
    console.log({ partition, offset: message.offset, value })
  },
})
