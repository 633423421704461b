// Word count in our engine and in Apache Kafka Streams, both on `shore serve`: node streams.mjs [ROUNDS]
import { startCluster, startExported, startOurs, tool, until } from '../tests/streams/word-count.mjs';

const WORDS = 300_000;
const KEYS = 100_000;
const WORDS_PER_LINE = 10;
const WARM_UP_ROUNDS = 4;

const rounds = Number(process.argv[2] ?? 3);
const word = (_, index) => `w${(index * 7919) % KEYS}${(index + 1) % WORDS_PER_LINE ? ' ' : '\n'}`;
const text = Array.from({ length: WORDS }, word).join('');

const ours = await wordsPerSecond(startOurs);
const kafka = await wordsPerSecond(startExported);
const ratio = (ours / kafka).toFixed(1);
console.log(`| word count with 100,000 keys and no cache | ${ours} words/s | Kafka Streams: ${kafka} | ${ratio}x | |`);

async function wordsPerSecond(start) {
  const broker = await startCluster();
  const stop = await start(broker);
  const results = () => Number(tool(broker, 'get-offsets --topic word-counts').split(':').at(-1));
  const rates = [];
  for (let round = 1; round <= WARM_UP_ROUNDS + rounds; round += 1) {
    const begin = performance.now();
    tool(broker, 'console-producer --topic lines', text);
    await until(() => results() >= round * WORDS);
    rates.push(Math.round((1000 * WORDS) / (performance.now() - begin)));
  }
  console.error(`${start.name}: ${rates.join(', ')}`);
  await stop();
  await broker.stop();
  return rates.slice(WARM_UP_ROUNDS).sort((a, b) => a - b)[Math.floor(rounds / 2)];
}
