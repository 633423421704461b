// How the programs of each library are built.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { run } from '../../programs.mjs';
import { GO, JAVA, JVM_OPTIONS, NODE, PYTHON, SPRING } from '../toolchains.mjs';

/** Each has a toolchain, and a function that builds the files of programs and returns their commands. */
export const LIBRARIES = {
  'confluent-kafka': [PYTHON, buildPython],
  'kafka-python': [PYTHON, buildPython],
  java: [JAVA, buildJava],
  spring: [SPRING, buildJava],
  kafkajs: [NODE, buildNode],
  'franz-go': [GO, buildGo],
};

function buildPython(installDir, files) {
  return files.map(({ path }) => [join(installDir, 'venv/bin/python'), '-u', path]);
}

function buildNode(_installDir, files) {
  // The installation is a package of ES modules, and a new project is not.
  for (const { folder } of files) writeFileSync(join(folder, 'package.json'), '{}');
  return files.map(({ path }) => ['node', path]);
}

function buildGo(installDir, files) {
  run(installDir, 'gofmt', ['-d', ...files.map(({ path }) => path)]);
  const folders = files.map(({ folder }) => folder);
  run(installDir, 'go', ['build', '-o', 'bin/', ...folders]);
  return folders.map((folder) => [join(installDir, 'bin', basename(folder))]);
}

function buildJava(installDir, files) {
  const pom = readFileSync(join(installDir, 'pom.xml'), 'utf8').replace(/\s/g, '');
  const [group, artifact, version] = files[0].install.split('"')[1].split(':');
  const dependency = `<groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version>`;
  assert.ok(pom.includes(dependency), `${files[0].install} is not the version that is tested`);
  const libraries = join(installDir, 'lib/*');
  return files.map(({ folder, path, source }) => {
    run(folder, 'javac', [...JVM_OPTIONS.map((option) => `-J${option}`), '-cp', libraries, '-d', 'classes', path]);
    const className = [source.match(/^package (.*);/)?.[1], basename(path, '.java')].filter(Boolean).join('.');
    return ['java', ...JVM_OPTIONS, '-cp', `${join(folder, 'classes')}:${libraries}`, className];
  });
}
