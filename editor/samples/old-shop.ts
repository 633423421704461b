const { KafkaClient, Producer } = require('kafka-node')

const client = new KafkaClient({ clientId: 'old-shop', kafkaHost: 'localhost:9092' })
const producer = new Producer(client, { partitionerType: Producer.PARTITIONER_TYPES.keyed })

producer.on('ready', () => {
  const payloads = ['user1', 'user2'].map((key) => ({ topic: 'payment-done', key, messages: 'old-shop' }))
  producer.send(payloads, (error, offsets) => {
    console.log(error ?? offsets)
    producer.close()
  })
})
