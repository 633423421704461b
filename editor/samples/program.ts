import { Kafka } from 'kafka-shore'

// Every address leads to the cluster on the stage.
const kafka = new Kafka({ clientId: 'my-app', brokers: ['localhost:9092'] })
