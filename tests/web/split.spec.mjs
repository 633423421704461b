// The hosted release, whose core and UI have two parts each. docs/decisions/0003 explains them.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { openCode, run, waitForOutput } from './editor.mjs';
import { PAGE_FOLDER, takePicture, test } from './fixtures.mjs';
import { broker, clockSeconds, lesson, SANDBOX, setSpeed, showTab, until, waitForNewRecords } from './page.mjs';
import { serve } from './server.mjs';

const REST = /worker_rest-\w+\.wasm$/;
const UI_REST = /app_rest-\w+\.wasm$/;
const LONG = { tag: '@long' };

const isSplit = readdirSync(join(PAGE_FOLDER, 'assets')).some((name) => REST.test(name));
test.skip(!isSplit, 'only `cargo xtask build` splits the core');

const notice = (page) => page.getByRole('status').filter({ hasText: 'is still downloading' });
const button = (page, name) => page.getByRole('button', { name, exact: true });

/** A host whose responses for the rest wait until `release` is called, or fail while `isBroken` is set. */
const withSlowRest =
  (use) =>
  async ({ context }) => {
    const host = { requests: 0, isBroken: false };
    const released = new Promise((resolve) => {
      host.release = resolve;
    });
    const admit = async (path) => {
      if (!REST.test(path)) return true;
      host.requests++;
      if (!host.isBroken) await released;
      return !host.isBroken;
    };
    const { url, close } = await serve(PAGE_FOLDER, { 'cache-control': 'max-age=600' }, admit);
    const page = await context.newPage();
    try {
      await use({ page, url, host });
    } finally {
      host.release();
      await page.close();
      await close();
    }
  };

async function listTopics(page) {
  await showTab(page, 'Terminal');
  await page.getByRole('tabpanel').getByRole('textbox').fill('kafka-topics --bootstrap-server localhost:9092 --list');
  await page.keyboard.press('Enter');
}

const waitForTopicList = (page) => page.getByRole('tabpanel').getByText('__consumer_offsets').waitFor();

test(
  'the first minute of the Sandbox and a killed broker need only the first module',
  LONG,
  withSlowRest(async ({ page, url }) => {
    const runUntil = async (seconds) => {
      await until(async () => (await notice(page).isVisible()) || (await clockSeconds(page)) >= seconds, 120_000);
      assert.equal(await notice(page).isVisible(), false);
    };
    await page.goto(url + SANDBOX);
    await waitForNewRecords(page);
    await runUntil(60);
    await broker(page, 2).getByRole('button', { name: /^Kill/ }).click();
    await setSpeed(page, 5);
    await runUntil(80);
    await broker(page, 2)
      .getByRole('button', { name: /^Start/ })
      .click();
    await runUntil(100);
  }),
);

test(
  'the first lesson needs only the first module',
  LONG,
  withSlowRest(async ({ page, url }) => {
    const sendTea = async () => {
      await page.getByLabel('Value').fill('tea');
      await button(page, 'Send').click();
    };
    await page.goto(`${url}learn/records-and-offsets/`);
    await sendTea();
    await button(page, 'Next').click();
    await page.getByLabel('Two records with').check();
    await sendTea();
    await button(page, 'Next').click();
    await lesson(page).getByText('What happened').waitFor();
    assert.equal(await notice(page).isVisible(), false);
  }),
);

test(
  'a command waits for the rest with a notice, and the rest is downloaded once',
  LONG,
  withSlowRest(async ({ page, url, host }) => {
    await page.goto(url + SANDBOX);
    await waitForNewRecords(page);
    await listTopics(page);
    await notice(page).waitFor();
    await takePicture(page, 'rest-awaited');
    host.release();
    await waitForTopicList(page);
    await notice(page).waitFor({ state: 'hidden' });
    await openCode(page, url);
    await run(page, "console.log('It runs')");
    await waitForOutput(page, 'It runs');
    assert.equal(host.requests, 1);
  }),
);

test('a failed download of the rest can be tried again, and loses nothing', LONG, ({ context, allowErrors }) =>
  withSlowRest(async ({ page, url, host }) => {
    allowErrors();
    host.isBroken = true;
    await page.goto(url + SANDBOX);
    await waitForNewRecords(page);
    await button(page, 'Try again').waitFor();
    await listTopics(page);
    await takePicture(page, 'rest-failed');
    const seconds = await clockSeconds(page);
    host.isBroken = false;
    await button(page, 'Try again').click();
    host.release();
    await waitForTopicList(page);
    await until(async () => (await clockSeconds(page)) > seconds);
    assert.equal(await page.getByRole('alert').count(), 0);
  })({ context }),
);

test('the Sandbox starts without the rest of the UI, and an early click fetches it', LONG, async ({ page }) => {
  const blocking = [];
  page.on('request', (request) => request.url().endsWith('?blocking') && blocking.push(request));
  // The download in the background never ends.
  await page.route(UI_REST, () => {});
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await button(page, 'Kill broker 2').click();
  await page.getByText('now leads').first().waitFor();
  assert.equal(blocking.length, 0, 'OPENED_LATER in scripts/split-wasm.mjs lists a module that the Sandbox runs');
  await button(page, 'Examples').click();
  await page.getByRole('dialog').getByText('Leader failover').waitFor();
  assert.equal(blocking.length, 1);
});
