// How long a command takes with our tools and with Kafka's, against the same Apache Kafka: node tools.mjs SHORE
// [ROUNDS]

import { execFileSync } from 'node:child_process';
import { kafkaJars, startKafka } from '../tests/oracle/brokers.mjs';

const VERSION = '4.3.1';
const COMMANDS = [
  ['topics', 'org.apache.kafka.tools.TopicCommand', '--list'],
  ['topics', 'org.apache.kafka.tools.TopicCommand', '--describe --topic orders'],
  ['get-offsets', 'org.apache.kafka.tools.GetOffsetShell', '--topic orders'],
  ['consumer-groups', 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand', '--list'],
];

const [shore, rounds = 7] = process.argv.slice(2);
const kafka = await startKafka(VERSION);
const server = ['--bootstrap-server', kafka.address];
execFileSync(shore, ['topics', ...server, '--create', '--topic', 'orders', '--partitions', '3']);

function millis(program, args) {
  const start = performance.now();
  execFileSync(program, args, { stdio: 'ignore' });
  return performance.now() - start;
}

const median = (values) => values.sort((one, other) => one - other)[values.length >> 1];

for (const [tool, main, options] of COMMANDS) {
  const args = [...server, ...options.split(' ')];
  // Kafka's scripts take longer still, because they first assemble the class path.
  const round = () => [
    millis(shore, [tool, ...args]),
    millis('java', ['-Xmx256M', '-cp', `${kafkaJars(VERSION)}/*`, main, ...args]),
  ];
  const times = Array.from({ length: Number(rounds) + 1 }, round).slice(1);
  const [ours, java] = [0, 1].map((side) => median(times.map((pair) => pair[side])));
  console.log(
    `| \`shore ${tool} ${options}\` | ${ours.toFixed(1)} ms | Kafka's tool: ${java.toFixed(0)} ms | ${(java / ours).toFixed(0)}× | 50× |`,
  );
}
await kafka.stop();
