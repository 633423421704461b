const kafka = require('kafka-node')

const client = new kafka.KafkaClient({ kafkaHost: 'localhost:9092' })
const producer = new kafka.Producer(client)

producer.on('ready', () => {
  const payloads = [{ topic: 'test', messages: ['hello', 'world'] }]
  producer.send(payloads, (error, offsets) => {
    console.log(error ?? offsets)

    // This consumer names its partitions itself, and joins no group.
    const partitions = [{ topic: 'test', partition: 0 }]
    const consumer = new kafka.Consumer(client, partitions, { autoCommit: false })
    consumer.on('message', (message) => console.log(message))
    consumer.on('error', (error) => console.error(error))
  })
})
