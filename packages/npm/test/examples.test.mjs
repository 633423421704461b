// `explore` finds the bug of each service in packages/npm/examples/, and none in its fixed version.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { explore } from '../dist/node.js';

/** The long run has more. */
const FIXED_RUNS = process.env.SHORE_FIXED_RUNS ?? '3';
const REPORTS = {
  'retry-duplicates': /the retry of shop wrote offset \d+ of orders-\d again/,
  'early-commit': /billing crashed.*never got offset \d+ of orders-\d again: it was committed before/s,
  'double-charge': /the group payments got offset \d+ of orders-\d again/,
  'missing-await': /committed while a call that its handler had not awaited was pending/,
  'partition-order': /paid before it was created/,
  'acks-one': /offset \d+ of orders-\d was lost, because its new leader/,
  'memory-dedup': /the service shipping started again.*the group shipping got offset \d+ of orders-\d again/s,
  'swallowed-error': /billing\S* gave up on a record for invoices-0.*NOT_ENOUGH_REPLICAS/,
  'pending-sends': /the service relay crashed.*started again/s,
  'concurrent-sends': /'created'/,
  'stale-cache': /lost all its partitions.*was assigned orders-\d/s,
  'zombie-write': /was cut off from the cluster.*could reach the cluster again/s,
  'split-transaction': /the service payments crashed while it handled offset \d+ of orders-\d/,
};
/** These bugs need one kind of fault. A search among all kinds would find them too, but later. */
const KINDS = {
  'memory-dedup': ['crashes'],
  'swallowed-error': ['sendErrors'],
  'pending-sends': ['crashes'],
  'stale-cache': ['partitionMoves'],
  'zombie-write': ['cutOffs'],
  'split-transaction': ['crashes'],
};

test('the README counts the examples', () => {
  const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
  assert.match(readme, new RegExp(` ${Object.keys(REPORTS).length} classic bugs`));
});

for (const [name, report] of Object.entries(REPORTS)) {
  const { default: example } = await import(`../examples/${name}.mjs`);

  test(`${name}: the bug is found, and its run replays`, async () => {
    const buggy = (shore) => example(shore, { isFixed: false });
    const search = explore({ runs: 200, faults: KINDS[name] }, buggy);
    const error = await search.then(
      () => assert.fail('no run has failed'),
      (error) => error,
    );
    assert.equal(error.code, 'RUN_FAILED', error.stack);
    assert.ok(error.faults >= 1 && error.faults <= 3, error.message);
    assert.match(error.message, report);
    assert.doesNotMatch(error.message, /not deterministic/);
    await assert.rejects(explore({ replay: error.replay }, buggy), { recording: error.recording });
  });

  if (KINDS[name]) {
    test(`${name}: the fixed version passes with the faults that find the bug`, async () => {
      await explore({ runs: 3, faults: KINDS[name] }, (shore) => example(shore, { isFixed: true }));
    });
  }
}

// Each search has its own process, so that the long run uses all cores.
describe('the fixed version passes', { concurrency: availableParallelism() }, () => {
  const script = fileURLToPath(new URL('../examples/run.mjs', import.meta.url));
  for (const name of Object.keys(REPORTS)) {
    test(name, async () => {
      const search = promisify(execFile)(process.execPath, [script, name, '--fixed', '--runs', FIXED_RUNS]);
      const { stdout } = await search.catch((error) => assert.fail(error.stdout + error.stderr));
      assert.match(stdout, new RegExp(`^${FIXED_RUNS} runs with [1-9]\\d* faults have passed`, 'm'));
    });
  }
});
