// The failover test (see README.md): brokers die while a client works.
import { createInterface } from 'node:readline';

const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/**
 * Kills and restarts the brokers one after the other, from the end of the client's set-up until its process exits.
 * Returns the number of kills.
 */
export async function killBrokers(cluster, client) {
  await new Promise((resolve) => {
    createInterface({ input: client.stdout }).on('line', (line) => line === 'ready' && resolve());
    client.on('close', resolve);
  });
  let kills = 0;
  while (client.exitCode === null && client.signalCode === null) {
    const id = (kills % 3) + 1;
    await pause(3);
    await cluster.act(`kill-node node=${id}`);
    kills += 1;
    await pause(5);
    await cluster.act(`start-node node=${id}`);
  }
  return kills;
}

/**
 * Checks the output of a client: the values that were acknowledged, and the value that it found at each
 * `PARTITION-OFFSET`.
 */
export function checkFailover(output) {
  const { acknowledged, found } = JSON.parse(output);
  const positions = new Map();
  for (const [position, value] of Object.entries(found)) {
    if (positions.has(value)) throw new Error(`record ${value} is at ${positions.get(value)} and at ${position}`);
    positions.set(value, position);
  }
  const lost = acknowledged.filter((value) => !positions.has(value));
  if (lost.length > 0) throw new Error(`these records were acknowledged and are lost: ${lost.join(' ')}`);
  if (acknowledged.length < 500) throw new Error(`only ${acknowledged.length} records were acknowledged`);
  return `${acknowledged.length} records acknowledged, none lost, none duplicated`;
}
