// Runs the samples of the documentation. tests/web/browsers.spec.mjs runs the one in HTML.

import assert from 'node:assert/strict';
import { execSync, spawn, spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

import { KafkaShore } from '../dist/node.js';
import { Project } from './project.mjs';
import { until } from './until.mjs';

const ROOT = new URL('../../../', import.meta.url);
// The samples of docs/guides need other tools, so tests/guides runs them.
const DOCUMENTS = globSync(['*.md', 'packages/npm/*.md', 'packages/npm/guides/*.md', 'docs/**/*.md'], {
  cwd: ROOT,
  exclude: ['docs/guides'],
}).sort();

const project = new Project();

for (const { name, code } of findSamples('js', DOCUMENTS)) {
  test(`${name} runs and ends by itself`, () => {
    if (code.includes("'vitest'")) {
      project.write('vitest.config.mjs', "export default { test: { setupFiles: ['kafka-shore/register'] } };");
      project.run(
        'node_modules/vitest/vitest.mjs',
        'run',
        '--testTimeout=60000',
        project.write('vitest.test.mjs', code),
      );
    } else if (code.includes('expect(')) {
      const printed = project.run(
        'node_modules/jest/bin/jest.js',
        '--detectOpenHandles',
        '--testTimeout=60000',
        project.write('jest.test.js', code),
      );
      assert.doesNotMatch(printed, /open handle|did not exit/);
    } else {
      project.run(project.write('sample.mjs', code));
    }
  });
}

test('the topology of docs/features/streams.md counts words', async (context) => {
  const [{ code }] = findSamples('java', ['docs/features/streams.md']);
  const shore = await KafkaShore.create({ clock: 'auto' });
  context.after(() => shore.close());
  await shore.createTopic('lines');
  await shore.actions.addStreamsApp({ name: 'sample', source: code });
  await shore.actions.send({ topic: 'lines', value: 'two apples' });
  await shore.waitForRecords('word-counts', { count: 2, timeout: 60_000 });
});

const skip = spawnSync('curl', ['--version']).status !== 0 && 'curl is missing';

test('the commands of docs/start/any-client.md succeed', { skip }, async (context) => {
  const samples = findSamples('sh', ['docs/start/any-client.md']);
  const [start, ...scripts] = samples.map(({ code }) =>
    code.replaceAll('npx kafka-shore', 'node packages/npm/dist/cli.js'),
  );
  const server = spawn(`exec ${start.replace(/9092|8080/g, '0')}`, { cwd: ROOT, shell: true });
  context.after(() => server.kill());
  let printed = '';
  server.stdout.on('data', (chunk) => {
    printed += chunk;
  });
  const [, kafkaPort, httpPort] = await until(() => /shore ready: \S+?:(\d+).* http=\S+:(\d+)/.exec(printed));
  for (const script of scripts) {
    const commands = script.replaceAll(':9092', `:${kafkaPort}`).replaceAll(':8080', `:${httpPort}`);
    execSync(`set -e\n${commands}`, { cwd: ROOT, stdio: 'pipe', timeout: 120_000 });
  }
});

function findSamples(language, paths) {
  const fence = new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs');
  const samples = paths.flatMap((path) => {
    const blocks = [...readFileSync(new URL(path, ROOT), 'utf8').matchAll(fence)];
    return blocks.map(([, code], index) => ({ name: `sample ${index + 1} of ${path}`, code }));
  });
  assert.notEqual(samples.length, 0, `no sample in ${language} was found`);
  return samples;
}
