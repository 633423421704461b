import { Kafka } from '@upstash/kafka'

// Every address and password lead to the cluster on the stage.
const kafka = new Kafka({ url: 'https://shore', username: 'me', password: '' })
const consumer = kafka.consumer()

// Print each HTTP call that the client makes.
const send = fetch
globalThis.fetch = (url, init) => {
  console.log(`${init?.method} ${url}`)
  return send(url, init)
}

// Run the Upstash writer first. It creates the topic and sends five lines.
const counts: number[] = []
for (let read = 0; read < 5 && counts.length < 10; read += counts.at(-1)!) {
  const records = await consumer.consume({
    consumerGroupId: 'group_1',
    instanceId: 'instance_1',
    topics: ['ulysses'],
    autoOffsetReset: 'earliest',
    timeout: counts.length === 0 ? 0 : 1000, // how long the proxy waits for records
  })
  console.log(records.map((record) => record.value))
  counts.push(records.length)
}
console.log(`Records from each call: ${counts.join(', ')}`)
