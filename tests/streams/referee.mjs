// Runs topologies and expressions on Java and Apache Kafka Streams. See README.md.
import assert from 'node:assert/strict';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { installOnce, run } from '../programs.mjs';
import { generateCase } from './generate.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const ROOT = join(HERE, '../..');
const EXPORT = join(ROOT, 'crates/streams/export');
const TARGET = join(ROOT, 'target/streams');
const CLASS_PATH = `classes:${TARGET}/jars/lib/*`;
/** Together, these topologies use each operator. */
const RECORDED_SEEDS = [4, 22, 37, 43, 56, 74, 83, 90, 98, 105, 107, 131, 147];

const { values } = parseArgs({
  options: {
    update: { type: 'boolean' },
    count: { type: 'string', default: '1000' },
    from: { type: 'string', default: '1' },
  },
});

installOnce(join(TARGET, 'jars'), [join(EXPORT, 'pom.xml')], (directory) => {
  writeFileSync(join(directory, 'pom.xml'), read(EXPORT, 'pom.xml').replace('{{id}}', 'referee'));
  run(directory, 'mvn', ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib']);
});

compileExamples();
checkRecorded('expressions.txt', evaluate(read(HERE, 'expressions.txt')));
const written = read(HERE, 'written.txt').split(/^(?==== )/m);
checkRecorded('written.txt', judge(written.map((text) => text.split(/^---\n/m)[0])));
checkRecorded('random.txt', judge(RECORDED_SEEDS.map((seed) => generateCase(seed))));
if (!values.update) {
  writeFileSync(join(TARGET, 'random.txt'), judge(seeds(Number(values.from), Number(values.count))));
  console.log(`Kafka Streams has run ${values.count} random topologies`);
}

/** What learners read must also be valid for javac, which checks more types than we do. */
function compileExamples() {
  const filesIn = (directory, suffix) =>
    readdirSync(join(ROOT, directory))
      .filter((name) => name.endsWith(suffix))
      .map((name) => read(ROOT, join(directory, name)));
  const topologies = filesIn('lessons/stream-processing', '.md')
    .join('')
    .match(/(?<=^## Topology .*\n```java\n)[^`]*/gm);
  const files = { 'Main.java': 'class Main { public static void main(String[] args) {} }' };
  for (const [index, source] of [...filesIn('editor/samples', '.java'), ...topologies].entries())
    files[`Example${index}.java`] = fillTemplate(`Example${index}`, source, '');
  runJava(files, 'Main');
}

function seeds(from, count) {
  return Array.from({ length: count }, (_, index) => generateCase(from + index));
}

function checkRecorded(name, text) {
  if (values.update) writeFileSync(join(HERE, name), text);
  assert.ok(read(HERE, name) === text, `${name} differs from the results of Java; run this with --update to see how`);
}

/** Returns the cases, each followed by Kafka's results. The statements go into the same class as in an export. */
function judge(cases) {
  const files = { 'Referee.java': read(HERE, 'Referee.java'), 'cases.txt': cases.join('') };
  for (const [index, text] of cases.entries()) {
    const lines = text.match(/(?<=^\| ).*\n/gm);
    const isImport = (line) => line.startsWith('import ');
    files[`Case${index}.java`] = fillTemplate(
      `Case${index}`,
      lines.filter((line) => !isImport(line)).join(''),
      lines.filter(isImport).join(''),
    );
  }
  return runJava(files, 'app.Referee', 'cases.txt', 'state');
}

/** Returns the table of expressions, with Java's result after each arrow. */
function evaluate(table) {
  const row = /^(.*) ⇒.*$/gm;
  const prints = [...table.matchAll(row)].map(([, expression]) => `print.accept(() -> ${expression});`);
  const statements = `${table.match(/(?<=^\| ).*\n/gm).join('')}
    Consumer<Supplier<Object>> print = expression -> {
      try {
        System.out.println(expression.get());
      } catch (RuntimeException exception) {
        System.out.println("throws " + exception.getClass().getName());
      }
    };
    ${prints.join('\n')}`;
  const main = 'class Main { public static void main(String[] args) { new Table().build(); } }';
  const results = runJava({ 'Table.java': fillTemplate('Table', statements, '') + main }, 'app.Main').split('\n');
  return table.replace(row, (_, expression) => `${expression} ⇒ ${results.shift()}`);
}

function fillTemplate(name, statements, imports) {
  const fields = { statements, imports, loggers: '', builder: 'builder' };
  return read(EXPORT, 'Pipeline.java')
    .replace('Pipeline', name)
    .replace(/{{(\w+)}}/g, (_, field) => fields[field]);
}

function runJava(files, ...command) {
  // RocksDB syncs its files after each record.
  const directory = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'shore-referee-'));
  try {
    mkdirSync(join(directory, 'classes'));
    copyFileSync(join(EXPORT, 'JsonSerde.java'), join(directory, 'JsonSerde.java'));
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const sources = ['JsonSerde.java', ...Object.keys(files).filter((name) => name.endsWith('.java'))];
    run(directory, 'javac', ['-encoding', 'UTF-8', '-cp', CLASS_PATH, '-d', 'classes', ...sources]);
    const options = ['-Dfile.encoding=UTF-8', '-Dorg.slf4j.simpleLogger.defaultLogLevel=off', '-cp', CLASS_PATH];
    return run(directory, 'java', [...options, ...command]);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function read(directory, name) {
  return readFileSync(join(directory, name), 'utf8');
}
