// Each case runs twice: with kafkajs against `shore serve`, and with the package's own clients in this process. Both
// must return the same. Cases that differ on purpose state both results, and guides/limits.md explains them.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';

import { DIFFERENCES } from './compared/differences.mjs';
import { runOnBothSides } from './compared/sides.mjs';

const timeout = 120_000;

for (const part of ['client', 'producer', 'transactions', 'consumer', 'groups', 'admin', 'faults']) {
  const { CASES } = await import(`./compared/${part}.mjs`);
  describe(part, { concurrency: 4 }, () => {
    for (const [name, run] of Object.entries(CASES)) {
      test(name, { timeout }, async () => {
        const { ours, theirs } = await runOnBothSides(run);
        assert.notEqual(ours, undefined, 'the case returns nothing to compare');
        assert.deepEqual(ours, theirs);
      });
    }
  });
}

describe('differences', { concurrency: 4 }, () => {
  const limits = readFileSync(new URL('../guides/limits.md', import.meta.url), 'utf8');
  for (const [name, { run, ...expected }] of Object.entries(DIFFERENCES)) {
    test(name, { timeout }, async () => {
      assert.deepEqual(await runOnBothSides(run), expected);
      assert.ok(limits.includes(`| ${name} |`), 'guides/limits.md does not list this difference');
    });
  }
});
