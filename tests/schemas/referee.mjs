// Lets Apache Avro's Java library judge random pairs of schemas, and lets it and Google's Protobuf library encode values.
// Lets Python's jsonschema find changes that break a document.
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installOnce, run } from '../programs.mjs';
import { generatePair } from './generate.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const TARGET = join(HERE, '../../target/schemas');
const RECORDED = 300;
const MORE = 5_000;
const RECORDED_JSON_SCHEMAS = 40;

installOnce(join(TARGET, 'jars'), [join(HERE, 'pom.xml')], (directory) => {
  copyFileSync(join(HERE, 'pom.xml'), join(directory, 'pom.xml'));
  run(directory, 'mvn', ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib']);
});

const pairs = Array.from({ length: RECORDED + MORE }, (_, seed) => generatePair(seed).join('\t'));
writeFileSync(join(TARGET, 'input.txt'), pairs.join('\n'));
const verdicts = run(TARGET, 'java', ['-cp', 'jars/lib/*', join(HERE, 'Referee.java'), 'input.txt']).split('\n');
const rows = pairs.map((pair, index) => `${verdicts[index]}\t${pair}\n`);
writeFileSync(join(TARGET, 'avro-pairs.txt'), rows.slice(RECORDED).join(''));

checkRecording('avro-pairs.txt', rows.slice(0, RECORDED).join(''));
const compatible = verdicts.filter((verdict) => verdict === 'COMPATIBLE');
console.log(`Apache Avro has judged ${pairs.length} pairs, of which ${compatible.length} are compatible`);

const values = run(TARGET, 'java', ['-cp', 'jars/lib/*', join(HERE, 'RoundTrip.java'), join(HERE, 'avro-values.txt')]);
checkRecording('avro-values.txt', `${values.trimEnd()}\n`);

installOnce(join(TARGET, 'venv'), [join(HERE, 'requirements.txt')], (directory) => {
  run(directory, 'python3', ['-m', 'venv', '.']);
  run(directory, 'bin/pip', ['install', '--quiet', '-r', join(HERE, 'requirements.txt')]);
});
for (const name of ['protobuf-values.txt', 'protobuf-decoding.txt']) {
  checkRecording(
    name,
    `${run(TARGET, 'venv/bin/python', [join(HERE, 'round_trip.py'), join(HERE, name)]).trimEnd()}\n`,
  );
}

writeFileSync(join(TARGET, 'json-changes.txt'), findBreakingChanges(MORE));
checkRecording('json-changes.txt', findBreakingChanges(RECORDED_JSON_SCHEMAS));

function findBreakingChanges(schemas) {
  return `${run(TARGET, 'venv/bin/python', [join(HERE, 'breaking_changes.py'), String(schemas)]).trimEnd()}\n`;
}

function checkRecording(name, expected) {
  const file = join(HERE, name);
  if (process.argv.includes('--update')) writeFileSync(file, expected);
  assert.ok(
    readFileSync(file, 'utf8') === expected,
    `${file} differs from the library's results; run this with --update`,
  );
}
