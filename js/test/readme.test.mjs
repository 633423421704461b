// Runs the examples of the README.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { Project } from './project.mjs';

const project = new Project();
const examples = [...readFileSync(new URL('../README.md', import.meta.url), 'utf8').matchAll(/```js\n(.*?)```/gs)].map(
  ([, code]) => code,
);

test('there are seventeen examples', () => assert.equal(examples.length, 17));

for (const [index, code] of examples.entries()) {
  test(`example ${index + 1} runs and ends by itself`, () => {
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
      project.run(project.write(`example-${index + 1}.mjs`, code));
    }
  });
}
