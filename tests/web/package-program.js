// Runs on the page's origin: opens the page's cluster with the npm package and uses it with kafkajs.
import { Kafka, logLevel } from 'kafkajs';
import { KafkaShore } from 'kafka-shore';

async function withCluster(use) {
  const shore = await KafkaShore.create('idb://kafka-shore');
  const kafka = new Kafka({ brokers: shore.brokers, socketFactory: shore.socketFactory(), logLevel: logLevel.NOTHING });
  const result = await use(kafka, shore);
  await shore.close();
  return result;
}

/** Right after a start, a leader knows its high watermark only once its followers have fetched. */
async function fetchEndOffsets(admin, topic) {
  for (;;) {
    try {
      return await admin.fetchTopicOffsets(topic);
    } catch (error) {
      if (!error.retriable) throw error;
    }
  }
}

/** All records of a topic whose log still has every record. */
globalThis.readTopic = (topic) =>
  withCluster(async (kafka) => {
    const admin = kafka.admin();
    await admin.connect();
    // The page's producer runs here too, so more records follow.
    const ends = await fetchEndOffsets(admin, topic);
    let missing = ends.reduce((sum, { high }) => sum + Number(high), 0);
    await admin.disconnect();
    const records = [];
    const consumer = kafka.consumer({ groupId: 'npm' });
    await consumer.connect();
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    await new Promise((resolve) =>
      consumer.run({
        eachMessage: async ({ partition, message: { offset, value } }) => {
          records.push({ partition, offset: Number(offset), value: String(value) });
          if (Number(offset) < Number(ends.find((end) => end.partition === partition).high)) missing -= 1;
          if (missing === 0) resolve();
        },
      }),
    );
    await consumer.disconnect();
    return records;
  });

/** Creates a topic with one partition and one record. */
globalThis.writeTopic = (topic, value) =>
  withCluster(async (kafka, shore) => {
    await shore.createTopic(topic, { partitions: 1 });
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic, messages: [{ value }] });
    await producer.disconnect();
  });

/** Sends a value to an application that joins all values. Leaves a consumer and the cluster running, for a reload. */
globalThis.sendAndJoin = async (value) => {
  const shore = await KafkaShore.create('idb://reloaded', { clock: 'auto' });
  const admin = shore.kafka().admin();
  await admin.connect();
  const { groups } = await admin.describeGroups(['readers']);
  await shore.actions.send({ topic: 'in', key: 'k', value });
  const source = 'builder.stream("in").groupByKey().reduce((all, next) -> all + next).toStream().to("out");';
  await shore.actions.addStreamsApp({ name: 'joiner', source });
  const consumer = shore.kafka().consumer({ groupId: 'readers' });
  await consumer.subscribe({ topic: 'in' });
  await consumer.run({ eachMessage: async () => {} });
  const records = await shore.waitForRecords('out', { count: (await shore.records('in')).length });
  return { oldMembers: groups[0].members.length, joined: records.map((record) => String(record.value)) };
};
