// A random user combines the features of the page in two tabs. README.md says how to replay a failure.
import { test } from './fixtures.mjs';
import { generate, play, shrink } from './random-user/run.mjs';

const { SHORE_USER_SEEDS, SHORE_USER_STEPS } = process.env;
const SHRINKING_MILLIS = 30 * 60_000;

/** These are steps and not a seed, so that a new move does not change how long the gate takes. */
const SHORT_RUN = 'A.javascript.0 A.compare.0 A.file.0 B.learn.0 A.delete.0 B.record.0';

/** Shrunk runs that once failed. */
const REGRESSIONS = {
  'a tab that shows Learn leaves a project that another tab has deleted': 'A.learn.0 B.delete.4 A.open.5',
  'the records of the sample for confluent-kafka are shown as acknowledged': 'B.python.0',
  'the records of the sample for kafka-python are shown as acknowledged': 'B.python.1',
  'a tab that takes a project back shows the comparison of the other tab': 'A.compare.0 B.compare.0 A.rename.0',
};

if (SHORE_USER_STEPS) {
  test('the given steps pass', ({ site }) => replay(site, SHORE_USER_STEPS));
} else if (SHORE_USER_SEEDS) {
  const [first, end = first + 1] = SHORE_USER_SEEDS.split('..').map(Number);
  for (let seed = first; seed < end; seed += 1) test(`seed ${seed} passes`, ({ site }) => explore(site, seed));
} else {
  test('nothing that the user has made in two tabs is lost', ({ site }) => replay(site, SHORT_RUN));
  for (const [rule, steps] of Object.entries(REGRESSIONS)) {
    test(rule, { tag: '@long' }, ({ site }) => replay(site, steps));
  }
}

async function replay(site, steps) {
  const failure = await play(site, steps.split(' '));
  if (failure) throw report(failure);
}

async function explore(site, seed) {
  const failure = await play(site, generate(seed));
  if (!failure) return;
  console.log(`Seed ${seed} fails. Shrinking ${failure.steps.join(' ')}`);
  test.setTimeout(SHRINKING_MILLIS);
  throw report(await shrink(site, failure));
}

const report = ({ error, steps }) => new Error(`Replay with SHORE_USER_STEPS="${steps.join(' ')}"`, { cause: error });
