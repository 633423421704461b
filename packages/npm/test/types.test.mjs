// Programs for kafkajs compile and run with only the import changed.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { Project } from './project.mjs';

const read = (path) => readFileSync(new URL(path, import.meta.url), 'utf8');
const withOurImport = (code) => code.replaceAll("'kafkajs'", "'kafka-shore'");
const project = new Project();

function compile(name, code) {
  const options = '--strict --skipLibCheck --module nodenext --target es2022 --types node'.split(' ');
  project.run('node_modules/typescript/bin/tsc', ...options, project.write(name, code));
}

test('each type of kafkajs has one here that can replace it, and the other way round', () => {
  const declared = [
    ...read('../node_modules/kafkajs/types/index.d.ts').matchAll(
      /^export (type|interface|class|enum|const|var) (\w+)(<)?/gm,
    ),
  ];
  assert.ok(declared.length > 150);
  const checks = declared.flatMap(([, kind, name, isGeneric]) => {
    const type = isGeneric ? `${name}<string>` : name;
    const asType = `export const type${name} = (a: ours.${type}, b: theirs.${type}): [theirs.${type}, ours.${type}] => [a, b];`;
    const asValue = `export const value${name}: typeof theirs.${name} = ours.${name};`;
    return { class: [asType, asValue], const: asValue, var: asValue }[kind] ?? asType;
  });
  compile(
    'types.mts',
    ["import * as theirs from 'kafkajs';", "import * as ours from 'kafka-shore';", ...checks].join('\n'),
  );
});

test('a tour through the documentation of kafkajs compiles with both packages, and runs', () => {
  compile('tour-of-kafkajs.cts', read('tour.cts'));
  compile('tour.cts', withOurImport(read('tour.cts')));
  assert.match(project.run('tour.cjs'), /the tour is over/);
});

test('the settings and ACLs of a secured cluster have the types that kafkajs takes', () => {
  compile(
    'security.mts',
    `import { Kafka } from 'kafkajs';
    import { KafkaShore, type SecurityOptions } from 'kafka-shore';
    const security: SecurityOptions = { users: { a: 'b' }, tls: { cert: Buffer.from(''), key: '' } };
    const shore = await KafkaShore.create({ security });
    const { acls } = await shore.neededAcls('a');
    await new Kafka(shore.clientSettings('a', { mechanism: 'plain' }).kafkajs).admin().createAcls({ acl: acls });
    await KafkaShore.create({ security: { ...security, acls } });`,
  );
});

test('the sample in the README of kafkajs runs', () => {
  const [, sample] = /```javascript\n(.*?)```/s.exec(read('../node_modules/kafkajs/README.md'));
  // Its consumer never disconnects.
  const exitAfterFirstMessage = 'console.log = ({ value }) => process.stdout.write(value, () => process.exit());';
  assert.equal(
    project.run(project.write('sample.cjs', `${exitAfterFirstMessage}\n${withOurImport(sample)}`)),
    'Hello KafkaJS user!',
  );
});
