#!/usr/bin/env node
// Runs the samples of the guides for each language. `cargo xtask test --long guides java` builds what they need.
//
//   node run.mjs [LANGUAGE]...
//
// The first line of a sample is a comment with the name of its file. The files of a guide form one project.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { NODE_ADDON, PYTHON } from '../clients/toolchains.mjs';
import { SHORE, TARGET } from '../oracle/brokers.mjs';
import { installOnce, run } from '../programs.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const ROOT = join(HERE, '../..');
const WITH_SHORE = { PATH: `${dirname(SHORE)}${delimiter}${process.env.PATH}` };

/** The document of each language, and a function that runs its project and returns a summary. */
const GUIDES = {
  python: ['packages/python/README.md', runPython],
  javascript: ['docs/guides/javascript.md', runJavaScript],
  java: ['docs/guides/java.md', runJava],
  go: ['docs/guides/go.md', runGo],
};

function runPython(project) {
  const programs = join(install('python', PYTHON), 'venv/bin');
  const call = (directory, line) => run(directory, join(programs, 'python'), ['-m', ...line.split(' ')], { SHORE: '' });
  const wheels = process.env.SHORE_WHEELS ?? join(TARGET, 'wheels');
  run(project, join(programs, 'pip'), ['install', '--force-reinstall', '--no-index', '-f', wheels, 'kafka-shore']);
  for (const check of ['ruff format --check .', 'ruff check .', 'mypy kafka_shore'])
    call(join(ROOT, 'packages/python'), check);
  const outputs = [project, join(ROOT, 'packages/python/tests')].map((directory) => call(directory, 'pytest --quiet'));
  return outputs.map((output) => output.match(/\d+ passed/)).join(', ');
}

function runJavaScript(project) {
  const installed = install('javascript', NODE_ADDON);
  const tarball = run(installed, 'npm', ['pack', '--silent', join(ROOT, 'packages/npm')]).trim();
  run(installed, 'npm', ['install', '--no-save', '--no-audit', '--ignore-scripts', `./${tarball}`]);
  symlinkSync(join(installed, 'node_modules'), join(project, 'node_modules'));
  return run(project, 'node', ['--test', '--test-reporter=tap']).match(/^# (pass [1-9]\d*)/m)[1];
}

function runJava(project) {
  const maven = (...args) => run(project, 'mvn', ['-B', ...args], { SHORE: '' });
  const jar = process.env.SHORE_JAR ?? assert.fail('SHORE_JAR names no jar; run `cargo xtask test --long java`');
  // The developer's own projects use the real version in the local repository, so this jar must not replace it.
  const coordinates = ['-DgroupId=kafka-shore', '-DartifactId=kafka-shore', '-Dversion=guide', '-Dpackaging=jar'];
  const pom = join(project, 'pom.xml');
  const dependency = readFileSync(pom, 'utf8').replace(/<version>.*</, '<version>guide<');
  writeFileSync(pom, readFileSync(join(HERE, 'pom.xml'), 'utf8').replace('<!-- kafka-shore -->', dependency));
  maven('install:install-file', `-Dfile=${jar}`, ...coordinates);
  const summaries = ['without-spring', 'boot-3', 'boot-4'].map((profile) => {
    const output = maven('clean', 'test', `-P${profile}`, `-DargLine="-Duser.home=${project}"`);
    return `${profile}: ${output.match(/Tests run: ([1-9]\d*), .*Skipped: 0$/m)[1]} passed`;
  });
  return summaries.join(', ');
}

function runGo(project) {
  for (const file of ['go.mod', 'go.sum']) cpSync(join(HERE, '../clients/franz-go', file), join(project, file));
  return run(project, 'go', ['test', '-count=1', '-v'], WITH_SHORE).match(/--- PASS.*/)[0];
}

function install(language, toolchain) {
  const directory = join(TARGET, 'guides', `${language}-packages`);
  const files = toolchain.files.map((file) => join(HERE, file));
  installOnce(directory, files, () => {
    for (const file of toolchain.files) cpSync(join(HERE, file), join(directory, file));
    toolchain.install(directory);
  });
  return directory;
}

function writeProject(language) {
  const project = join(TARGET, 'guides', language);
  const [document] = GUIDES[language];
  rmSync(project, { recursive: true, force: true });
  for (const [, code] of readFileSync(join(ROOT, document), 'utf8').matchAll(/^```\w+\n(.*?)^```/gms)) {
    const name = /^(?:#|\/\/|<!--) (\S+\.\w+)/.exec(code)?.[1] ?? assert.fail(`a sample of ${document} names no file`);
    mkdirSync(dirname(join(project, name)), { recursive: true });
    writeFileSync(join(project, name), code);
  }
  return project;
}

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(GUIDES);
for (const language of chosen) {
  assert.ok(language in GUIDES, `the languages are ${Object.keys(GUIDES).join(', ')}`);
  try {
    const [, runProject] = GUIDES[language];
    console.log(`${language.padEnd(12)} ${runProject(writeProject(language))}`);
  } catch (error) {
    console.log(`${language.padEnd(12)} FAILED\n${error.message}`);
    process.exitCode = 1;
  }
}
