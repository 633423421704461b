// The failover test (see README.md): brokers die while a client works.

const pause = (seconds) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

/** Kills the brokers one after the other until `isOver` returns true. Each is restarted after a while. */
export async function killBrokers(cluster, isOver) {
  for (let id = 1; !isOver(); id = (id % 3) + 1) {
    await pause(3);
    await cluster.act(`kill-node node=${id}`);
    await pause(5);
    await cluster.act(`start-node node=${id}`);
  }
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
