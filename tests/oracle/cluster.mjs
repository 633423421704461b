#!/usr/bin/env node
// Clusters of two brokers, one of them Apache Kafka's and one ours. In one cluster Apache Kafka is the controller and
// our broker joins; in the other, the roles are swapped. Both brokers lead and follow partitions. The broker that
// joined is killed and restarted while a producer writes. No acknowledged record may be lost or duplicated, and the
// logs must be equal byte for byte.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { COMMON, joinWithKafka, joinWithShore, kafkaJars, kafkaMissing, startKafka, startShore } from './brokers.mjs';
import { REFERENCE } from './transcript.mjs';

const CONTROLLER = 1;
const JOINED = 4;
const SECONDS = 20;
const TOPIC = 'shared';
const CONFIGS = { 'min.insync.replicas': 1 };
const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/**
 * Runs a cluster. `start` starts the broker that joins, and starts it again with the port and the data of the earlier
 * one.
 */
async function check(controller, start) {
  let joined = await start();
  console.log(`\n${joined.name} has joined the cluster of ${controller.name}`);
  try {
    const addresses = `${controller.address},${joined.address}`;
    const java = ['-Dorg.slf4j.simpleLogger.defaultLogLevel=off', '-cp', `${kafkaJars(REFERENCE)}/*`];
    const program = fileURLToPath(new URL('Cluster.java', import.meta.url));
    const client = spawn('java', [...java, program, addresses, TOPIC, JOINED, CONTROLLER, SECONDS], {
      stdio: 'inherit',
    });
    const ended = new Promise((resolve) => client.once('exit', resolve));
    await pause(7);
    await joined.kill();
    console.log(`${joined.name} was killed`);
    await pause(4);
    joined = await start(joined);
    console.log(`${joined.name} has restarted`);
    if (await ended) process.exitCode = 1;
    await pause(1);
    for (const partition of [0, 1]) {
      const file = `${TOPIC}-${partition}/00000000000000000000.log`;
      const [one, other] = [controller, joined].map((broker) => readFileSync(join(broker.logs, file)));
      const isEqual = one.equals(other);
      console.log(`${TOPIC}-${partition}: ${one.length} and ${other.length} bytes, ${isEqual ? 'equal' : 'DIFFERENT'}`);
      if (!isEqual) process.exitCode = 1;
    }
  } finally {
    await joined.stop();
    await controller.stop();
  }
}

const missing = kafkaMissing();
if (missing) throw new Error(missing);
const kafka = await startKafka(REFERENCE, CONFIGS);
await check(kafka, (earlier) => joinWithShore(JOINED, kafka.controller, earlier));
const shore = await startShore({ ...COMMON, ...CONFIGS }, ['--controller-port', 0]);
await check(shore, (earlier) => joinWithKafka(REFERENCE, JOINED, shore, earlier));
