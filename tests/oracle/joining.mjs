#!/usr/bin/env node
// Records how our broker joins an Apache Kafka node and replicates a partition from it. The tests of crates/broker
// replay the recording, and expect the requests that Apache Kafka has accepted.
import { freePort, joinWithShore, kafkaMissing, runKafka } from './brokers.mjs';
import { play } from './play.mjs';
import { directoryOf, Recording } from './recording.mjs';
import { loadApis } from './schema.mjs';
import { parseTranscript, REFERENCE } from './transcript.mjs';

const JOINED = 4;
/** With acks=all, each response comes only after our broker has fetched the records. */
const TRANSCRIPT = `
CreateTopics 7
  topics: [{name: ~a, numPartitions: -1, replicationFactor: -1, assignments: [{partitionIndex: 0, brokerIds: [1, ${JOINED}]}]}]
  timeoutMs: 10000
Produce 9-11
  acks: -1
  timeoutMs: 10000
  topicData: [{name: ~a, partitionData: [{index: 0, records: batch{records: [{value: v%v}]}}]}]
wait 2500
`;

const missing = kafkaMissing();
if (missing) throw new Error(missing);
const recording = new Recording((client) => client === String(JOINED) && JOINED);
const port = await freePort();
const controller = await freePort();
const proxies = { broker: await recording.proxy(1, port), controller: await recording.proxy(1, controller) };
const voters = `1@127.0.0.1:${proxies.controller}`;
const kafka = await runKafka(
  REFERENCE,
  {
    'node.id': 1,
    'process.roles': 'broker,controller',
    'controller.quorum.voters': voters,
    // Otherwise the controller writes a record every 500 ms.
    'metadata.max.idle.interval.ms': 0,
    'advertised.listeners': `PLAINTEXT://127.0.0.1:${proxies.broker},CONTROLLER://127.0.0.1:${proxies.controller}`,
  },
  { port, controller },
);
const ours = await joinWithShore(JOINED, proxies.controller);
await play(parseTranscript('joining', TRANSCRIPT), kafka, loadApis(REFERENCE));
recording.write('joining', voters, [directoryOf(ours)]);
await ours.stop();
await kafka.stop();
process.exit();
