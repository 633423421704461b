// How the editor reads pasted code.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { buildSync } from 'esbuild';

const { detectLanguage } = await load('language');
const { withoutMainClass } = await load('main-class');

test('the properties of a program become configs', () => {
  for (const [key, value, expected] of [
    ['"linger.ms"', '"5"', 'config: linger.ms=5'],
    ['StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG', 'Serdes.LongSerde.class', 'config: default.key.serde=LongSerde'],
    [
      'DEFAULT_VALUE_SERDE_CLASS_CONFIG',
      '\n  Serdes.Integer().getClass().getName()',
      'config: default.value.serde=IntegerSerde',
    ],
    ['StreamsConfig.COMMIT_INTERVAL_MS_CONFIG', '10 * 1_000L', 'config: commit.interval.ms=10000'],
    ['"processing.guarantee"', 'StreamsConfig.EXACTLY_ONCE_V2', 'config: processing.guarantee=exactly_once_v2'],
    [
      'StreamsConfig.consumerPrefix(ConsumerConfig.AUTO_OFFSET_RESET_CONFIG)',
      'RESET',
      'config: auto.offset.reset=latest',
    ],
    ['"default.deserialization.exception.handler"', 'Mine.class', 'config: deserialization.exception.handler=Mine'],
    ['StreamsConfig.STATE_DIR_CONFIG', 'directory()', 'Not applied: state.dir, because the stores are in memory.'],
  ]) {
    const converted = withoutMainClass(`String RESET = "latest";\nprops.put(${key}, ${value});`);
    assert.equal(converted.split('\n')[0], `// ${expected}`);
    assert.equal(withoutMainClass(converted), converted, 'a second Run changes nothing');
  }
});

test('the language of a program is recognized', () => {
  for (const [source, expected] of [
    ["const { Kafka } = require('kafkajs')", 'JavaScript'],
    ['run(`builder.stream("a").to("b");`)', undefined],
    ['public static void main(String[] a) {\n  var b = new StreamsBuilder();', 'Kafka Streams'],
    ['Producer<String, String> producer = new KafkaProducer<>(props);', 'Java'],
    ['from kafka import KafkaConsumer', 'Python'],
    ['"""A consumer. We\nlet it crash."""\nimport kafka', 'Python'],
  ]) {
    assert.equal(detectLanguage(source), expected, source);
  }
  const samples = new URL('../samples/', import.meta.url);
  for (const name of readdirSync(samples)) {
    const expected = { java: 'Kafka Streams', py: 'Python', ts: 'JavaScript' }[name.split('.').at(-1)];
    assert.equal(detectLanguage(readFileSync(new URL(name, samples), 'utf8')) ?? expected, expected, name);
  }
});

function load(name) {
  const entryPoints = [fileURLToPath(new URL(`../src/${name}.ts`, import.meta.url))];
  const [{ text }] = buildSync({ entryPoints, bundle: true, format: 'esm', write: false }).outputFiles;
  return import(`data:text/javascript,${encodeURIComponent(text)}`);
}
