// Compares the editor's adapters with confluent-kafka and kafka-python: node adapters.mjs [--print] [NAME]...
//
// Each program runs once on the adapters in Chromium, and once on the real library. Its exit status, its standard
// output, the records of all topics and the committed offsets must be equal. Needs a build of the npm package.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { KafkaShore } from '../../packages/npm/dist/node.js';
import { PYTHON, install } from '../../tests/clients/toolchains.mjs';
import { atOnce, run } from '../../tests/programs.mjs';
import { CLUSTER_CONFIG, observe } from './observe.mjs';
import { startInChromium } from './runtime.mjs';

const TEXTS = [
  { key: 'alice', value: 'tea' },
  { value: 'lamp', headers: { source: 'web' } },
];
const JSON_VALUES = [{ value: '{"item":"tea"}' }];

/**
 * Programs from the README of each library, which its package contains. Each has the numbers of its code blocks, and
 * the input of a consumer. Some blocks continue an earlier one.
 */
const README_PROGRAMS = [
  ['confluent-kafka', [5], { topic: 'mytopic', messages: TEXTS }],
  ['confluent-kafka', [6]],
  ['kafka-python', [0], { topic: 'my_favorite_topic', messages: TEXTS }],
  ['kafka-python', [1], { topic: 'my_favorite_topic', messages: TEXTS }],
  ['kafka-python', [2, 4], { topic: 'foobar', messages: TEXTS.map((text) => ({ ...text, partition: 2 })) }],
  ['kafka-python', [3], { topic: 'json-foo', messages: JSON_VALUES }],
  ['kafka-python', [5], { topic: 'txn_topic', messages: TEXTS }],
  ['kafka-python', [11, 9]],
  ['kafka-python', [12, 9]],
  ['kafka-python', [11, 9, 14]],
];

const { values: flags, positionals: names } = parseArgs({
  options: { print: { type: 'boolean' } },
  allowPositionals: true,
});
for (const library of ['confluent-kafka', 'kafka-python']) install([PYTHON, `${library}/`]);
const cases = [...readOwnPrograms(), ...README_PROGRAMS.map(readReadmeProgram)];
const chosen = cases.filter(({ name }) => names.length === 0 || names.some((part) => name.includes(part)));
assert.ok(chosen.length > 0, 'no program has such a name');

const runtime = await startInChromium();
const ofAdapters = new Map();
for (const testCase of chosen) ofAdapters.set(testCase, await runtime.observeAdapter(testCase));
await runtime.close();
// The real libraries mostly wait, in real time.
await atOnce(4, chosen, async (testCase) => compare(testCase, ofAdapters.get(testCase), await observeReal(testCase)));
process.exit();

function compare({ name }, adapter, real) {
  if (flags.print) console.log(real.compared);
  try {
    assert.deepEqual(adapter.compared, real.compared);
    assert.ok([0, 'running'].includes(real.compared.status), `the status is ${real.compared.status}`);
    console.log(`ok ${name}`);
  } catch (error) {
    process.exitCode = 1;
    console.log(`FAILED ${name}: ${error.message}`);
    console.log(['Errors of the adapter:', ...adapter.errors, 'Errors of the library:', ...real.errors].join('\n'));
  }
}

async function observeReal(testCase) {
  const shore = await KafkaShore.create({ config: CLUSTER_CONFIG });
  const { port } = await shore.listen({ port: 0 });
  const source = withAddress(testCase, `localhost:${port}`);
  const startProgram = (print) => {
    const child = spawn(pythonOf(testCase.library), ['-u', '-c', source]);
    createInterface(child.stdout).on('line', (line) => print(line, false));
    createInterface(child.stderr).on('line', (line) => print(line, true));
    return { ended: once(child, 'close').then(([status]) => status), kill: () => child.kill('SIGKILL') };
  };
  return observe(shore, testCase, startProgram).finally(() => shore.close());
}

/** In the tab, every address leads to the cluster. */
function withAddress({ library, source }, address) {
  const replaced = source.replaceAll(/localhost:\d+|mybroker/g, address);
  if (library !== 'kafka-python') return replaced;
  const setDefault = `for client in (kafka.KafkaConsumer, kafka.KafkaProducer): client.DEFAULT_CONFIG['bootstrap_servers']`;
  return `import kafka\n${setDefault} = '${address}'\n${replaced}`;
}

function readOwnPrograms() {
  const folder = new URL('python/', import.meta.url);
  return readdirSync(folder).map((name) => {
    const source = readFileSync(new URL(name, folder), 'utf8');
    return { name, source, library: source.includes('confluent_kafka') ? 'confluent-kafka' : 'kafka-python' };
  });
}

function readReadmeProgram([library, numbers, input]) {
  const script = `import importlib.metadata as it; print(it.metadata('${library}').get_payload())`;
  const readme = run('.', pythonOf(library), ['-c', script]);
  const inMarkdown = [...readme.matchAll(/^```python\n(.*?)^```/gms)].map(([, code]) => code);
  const indented = [...readme.matchAll(/code-block:: python\n\n((?:(?: +.*)?\n)+)/g)];
  const blocks = [...inMarkdown, ...indented.map(([, code]) => code.replace(/^ {4}/gm, ''))];
  const source = numbers.map((number) => blocks[number]).join('\n');
  return { name: `README of ${library}, block ${numbers.join(' and ')}`, library, source, input };
}

function pythonOf(library) {
  return fileURLToPath(new URL(`../../target/clients/${library}/venv/bin/python`, import.meta.url));
}
