/** Sends an order with the package's own clients and reads it, on the cluster that they find or start. */
export async function order({ CompressionTypes, Kafka, logLevel }) {
  const kafka = new Kafka({ brokers: ['localhost:9092'], logLevel: logLevel.ERROR });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: 'shop' });
  await Promise.all([producer.connect(), consumer.connect()]);
  await producer.send({
    topic: 'tea',
    compression: CompressionTypes.ZSTD,
    messages: [{ key: '7', value: 'grüner Tee', headers: { cups: '2' } }],
  });
  await consumer.subscribe({ topics: ['tea'], fromBeginning: true });
  const { key, value, headers } = await new Promise((resolve) =>
    consumer.run({ eachMessage: async ({ message }) => resolve(message) }),
  );
  // A minifier must not change the names of errors.
  const { name } = await producer.send({ topic: '' }).catch((error) => error);
  await Promise.all([producer.disconnect(), consumer.disconnect()]);
  const seen = `${key} ${value} ${headers.cups} ${name}`;
  if (seen !== '7 grüner Tee 2 KafkaJSNonRetriableError') throw new Error(`the order has arrived as: ${seen}`);
}
