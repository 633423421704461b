// Prints rows for `cargo xtask bench simulator`: the speed of a simulated cluster, and of `explore`.
//
//   node bench-simulator.mjs [ROUNDS] [PATH_OF_ANOTHER_BUILD/node.js]
//
// It counts CPU time. To compare two builds on a noisy machine, run both at once on one core, with `taskset -c 0`.

import doubleCharge from '../examples/double-charge.mjs';

const [rounds = 5, entry = '../dist/node.js'] = process.argv.slice(2);
const { KafkaShore, explore } = await import(entry);
const SIMULATED_MILLIS = 60_000;
const RUNS = 10;

const shore = await KafkaShore.create({ brokers: 3, seed: 1 });
await shore.createTopic('orders', { partitions: 3 });
shore.act('set-latency latency=1ms');
shore.act('add-producer topic=orders rate=100');
shore.act('add-consumer group=billing topics=orders');
const speed = SIMULATED_MILLIS / (await medianCpuMillis(() => shore.fastForward(SIMULATED_MILLIS)));
await shore.close();
console.log(`| 3 brokers with 100 records per second: wasm to real time | | | ${speed.toFixed(0)}x | >= 165x |`);

const search = () => explore({ runs: RUNS }, (cluster) => doubleCharge(cluster, { isFixed: true }));
const rate = (RUNS * 1_000) / (await medianCpuMillis(search));
console.log(`| \`explore\` with 100 orders | ${rate.toFixed(1)} runs/s | | | >= 20 runs/s |`);

async function medianCpuMillis(work) {
  // The first round warms up.
  await work();
  const times = [];
  for (let round = 0; round < Number(rounds); round += 1) {
    const before = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(before);
    times.push((user + system) / 1_000);
  }
  return times.sort((one, other) => one - other)[Math.floor(times.length / 2)];
}
