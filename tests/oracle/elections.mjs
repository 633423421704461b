#!/usr/bin/env node
// Records the requests between three Apache Kafka controllers while one of them stops and another is killed. The tests
// of crates/broker replay the recording against our quorum.
import { rmSync } from 'node:fs';
import { freePort, kafkaMissing, runKafka } from './brokers.mjs';
import { directoryOf, Recording } from './recording.mjs';
import { REFERENCE } from './transcript.mjs';

const APIS = ['Fetch', 'Vote', 'BeginQuorumEpoch', 'EndQuorumEpoch'];
/** The shorter its timeouts, the sooner a controller starts an election. */
const TIMEOUTS = { 1: 1000, 2: 2500, 3: 4000 };
const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

const missing = kafkaMissing();
if (missing) throw new Error(missing);
const recording = new Recording((client, api) => APIS.includes(api) && client.match(/^raft-client-(\d)/)?.[1]);
const ports = {};
const proxies = {};
for (const id of [1, 2, 3]) {
  ports[id] = await freePort();
  proxies[id] = await recording.proxy(id, ports[id]);
}
const address = (id) => `127.0.0.1:${proxies[id]}`;
const voters = [1, 2, 3].map((id) => `${id}@${address(id)}`).join();
const run = (id, earlier) =>
  runKafka(
    REFERENCE,
    {
      'node.id': id,
      'process.roles': 'controller',
      'controller.quorum.voters': voters,
      'controller.quorum.election.timeout.ms': TIMEOUTS[id],
      'controller.quorum.fetch.timeout.ms': TIMEOUTS[id],
      // Otherwise the leader writes a record every 500 ms.
      'metadata.max.idle.interval.ms': 0,
      listeners: `CONTROLLER://127.0.0.1:${ports[id]}`,
      'advertised.listeners': `CONTROLLER://${address(id)}`,
    },
    { port: ports[id], data: earlier?.data },
  );

const nodes = Object.fromEntries(await Promise.all([1, 2, 3].map(async (id) => [id, await run(id)])));
await pause(5);
const leader = () =>
  recording.exchanges.filter(({ api, response }) => api === 'BeginQuorumEpoch' && response).at(-1).from;
const first = leader();
console.log(`controller ${first} leads and stops`);
await nodes[first].end();
await pause(4);
nodes[first] = await run(first, nodes[first]);
await pause(3);
const second = leader();
console.log(`controller ${second} leads and is killed`);
await nodes[second].kill();
await pause(8);
console.log(`controller ${leader()} leads`);
const directories = Object.values(nodes).map(directoryOf);
for (const [id, node] of Object.entries(nodes)) {
  if (id !== second) await node.end();
  rmSync(node.data, { recursive: true });
}
recording.write('elections', voters, directories);
process.exit();
