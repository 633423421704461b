#!/usr/bin/env node
// Checks that real consumers with `client.rack` read from a follower of `shore serve`. A rule holds back all their
// fetches at the leader, so only a consumer that has gone to a follower makes progress.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { startWithHttp } from './http.mjs';
import { install, JAVA, PYTHON, startService } from './toolchains.mjs';

const SELECTOR = 'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector';
const SERVICES = [
  [JAVA, 'java/Defaults.java'],
  [PYTHON, 'confluent-kafka/defaults.py'],
];
/** Longer than the interval of automatic commits. */
const COMMIT_MILLIS = 7000;

/** Broker 1 leads the partition, and each broker has the rack of its number. */
async function check(service, rack, readsFromFollower) {
  const broker = await startWithHttp(['--brokers', 3, '--config', SELECTOR]);
  const act = (action) => broker.call('/actions', action);
  const committed = async () => (await broker.call('/lag/billing')).partitions[0]?.committed ?? 0;
  let running;
  try {
    for (const node of [1, 2, 3]) {
      for (const action of ['stop-node', `set-rack rack=rack-${node}`, 'start-node'])
        await act(`${action} node=${node}`);
    }
    await act('create-topic name=orders partitions=-1 replication=-1 assignment=1:2:3');
    running = await startService(service, { BOOTSTRAP: broker.address, RATE: '20', RACK: rack });
    while (!(await committed().catch(() => 0))) await sleep(500);
    await act('delay-request api=Fetch node=1 delay=60s times=forever');
    await sleep(COMMIT_MILLIS);
    const before = await committed();
    await sleep(COMMIT_MILLIS);
    assert.equal((await committed()) > before, readsFromFollower, `${service[1]} in ${rack}`);
    console.log(`${service[1]} in ${rack} reads from ${readsFromFollower ? 'a follower' : 'the leader'}`);
  } finally {
    await running?.stop();
    await broker.stop();
  }
}

for (const service of SERVICES) {
  install(service);
  await Promise.all([check(service, 'rack-3', true), check(service, 'rack-1', false)]);
}
