// Our engine and an exported Java application take turns on one cluster. Each continues the other's counts.
import assert from 'node:assert/strict';
import { startCluster, startExported, startOurs, tool, until } from './word-count.mjs';

const WORDS = ['all', 'kafka', 'lead', 'streams', 'to'];
const READ = [
  'console-consumer --topic word-counts --from-beginning --isolation-level read_committed',
  '--formatter-property print.key=true',
  '--formatter-property value.deserializer=org.apache.kafka.common.serialization.LongDeserializer',
].join(' ');

const broker = await startCluster();
const expected = [];
try {
  for (const [turn, start] of [startOurs, startExported, startOurs].entries()) {
    const stop = await start(broker, ['processing.guarantee=exactly_once_v2']);
    tool(broker, 'console-producer --topic lines', `${WORDS.join(' ')}\n`);
    expected.push(...WORDS.map((word) => `${word}\t${turn + 1}`));
    const counts = tool(broker, `${READ} --max-messages ${expected.length}`).trim().split('\n');
    assert.deepEqual(counts.sort(), expected.sort());
    await stop();
    await until(() => tool(broker, 'consumer-groups --describe --group wordcount --state').includes('Empty'));
  }
  console.log('an exported application has continued our counts, and we have continued its counts');
} finally {
  await broker.stop();
}
