const assert = require('node:assert/strict');
const { KafkaJsInstrumentation } = require('@opentelemetry/instrumentation-kafkajs');
const { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } = require('@opentelemetry/sdk-trace-base');

const exporter = new InMemorySpanExporter();
new KafkaJsInstrumentation().setTracerProvider(
  new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }),
);

const { Kafka, KafkaJSProtocolError } = require('kafkajs');

async function main() {
  assert.equal(require('kafkajs/src/errors').KafkaJSProtocolError, KafkaJSProtocolError);
  assert.equal((await import('kafkajs')).Kafka, Kafka);
  const shore = await (await import('kafka-shore')).KafkaShore.create();
  const kafka = new Kafka({ brokers: ['kafka:9092'] });
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'billing' })];
  await producer.connect();
  await producer.send({ topic: 'orders', messages: [{ value: 'two apples' }] });
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: async () => undefined });
  await shore.waitUntilConsumed('billing', { timeout: 30_000 });
  await shore.close();
  assert.deepEqual(
    exporter.getFinishedSpans().map(({ name }) => name),
    ['send orders', 'process orders'],
  );
  console.log('first light');
}

main();
