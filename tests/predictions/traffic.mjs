#!/usr/bin/env node
// Compares the bytes that the simulator counts between zones with those of Apache Kafka. See README.md.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { withCluster } from './cluster.mjs';

const TOLERANCE_PERCENT = 10;
const SETTLING_MS = 10_000;
const MEASURED_MS = 30_000;
const PURPOSES = ['Producing', 'Replication', 'Consuming'];

/** For each rate of records, the bytes per second of each purpose. */
const predictions = JSON.parse(readFileSync(process.argv[2], 'utf8'));

await withCluster({}, async (cluster) => {
  const clients = await cluster.startClients();
  const sample = async (purpose) => ({ bytes: await clients.call('count-bytes', purpose), atMs: Date.now() });
  const sampleAll = async () => {
    const samples = [];
    for (const purpose of PURPOSES) samples.push(await sample(purpose));
    return samples;
  };
  await clients.call('create-topic', 3);
  await clients.call('start-consumers', 1, 0, 'client.id=billing-1');
  await clients.call('wait-for-group', 1);
  await clients.call('start-producer', 1);

  console.log('| records/s | bytes/s for | Apache Kafka | kafka-shore | difference |\n|--:|---|--:|--:|--:|');
  for (const [rate, ours] of Object.entries(predictions)) {
    await clients.call('set-rate', rate);
    await sleep(SETTLING_MS);
    const first = await sampleAll();
    await sleep(MEASURED_MS);
    const last = await sampleAll();
    for (const [at, purpose] of PURPOSES.entries()) {
      const kafka = Math.round(((last[at].bytes - first[at].bytes) * 1000) / (last[at].atMs - first[at].atMs));
      const percent = Math.round(((ours[at] - kafka) / kafka) * 100);
      console.log(`| ${rate} | ${purpose.toLowerCase()} | ${kafka} | ${ours[at]} | ${percent} % |`);
      if (!(Math.abs(percent) <= TOLERANCE_PERCENT)) process.exitCode = 1;
    }
  }
});
