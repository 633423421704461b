// Measures the built page: node bench-page.mjs DIST [ROUNDS]
// Prints rows for the table of `cargo xtask bench page`, which builds the page first.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { chromium } from 'playwright-core';
import { EXECUTABLE, FLAGS } from './chromium.mjs';
import {
  addProducer,
  addTopic,
  chooseInAdd,
  clock,
  open,
  pause,
  setSpeed,
  sharedRoute,
  showTab,
  until,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';
import { serve } from './server.mjs';

/** Frames in a round. */
const FRAMES = 100;
/** The number of seeks into the history in a round. */
const VISITS = 20;
const HOUR = 3600;

const rounds = Number(process.argv[3] ?? 7);
const server = await serve(resolve(process.argv[2]));
const firstVisits = [];
for (let round = 0; round < rounds; round += 1) firstVisits.push(await visitInNewProfile());
row('a first visit in a new browser profile: time until three brokers are running', median(firstVisits), 1200);

const profile = mkdtempSync(join(tmpdir(), 'shore-bench-'));
const browser = await chromium.launchPersistentContext(profile, {
  executablePath: EXECUTABLE,
  args: FLAGS,
  viewport: { width: 1440, height: 900 },
});
try {
  const page = await open(browser, server.url);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  const reloads = [];
  for (let round = 0; round < rounds; round += 1) reloads.push(await reload(page));
  row('a reload of the page with 3 brokers and 3 controllers: time until all are back', median(reloads), 2000);

  const before = await memory(browser);
  await setSpeed(page, 1000);
  await until(async () => seconds(await clock(page)) > HOUR, 120_000);
  await pause(page);
  const grown = (await memory(browser)) - before;
  console.log(
    `| an hour of the demo: growth of the tab, whose history may take 134 MB | ${grown.toFixed(0)} MB | | | <= 154 MB |`,
  );
  const visits = [];
  for (let visit = 0; visit < rounds * VISITS; visit += 1) visits.push(await page.evaluate(goTo, (visit * 0.618) % 1));
  row('an hour of the demo: time until a point in its history is shown', median(visits), 150);
  await page.getByTitle('Go to the end (End)').click();
  await page.getByRole('button', { name: 'Play', exact: true }).click();
  await setSpeed(page, 1);

  for (const topic of ['payments', 'clicks']) {
    await addTopic(page, topic, 3);
    await addProducer(page, topic, { 'Records per second': '24' });
  }
  await showTab(page, 'Metrics');
  await page.waitForTimeout(5000);
  const frames = [];
  for (let round = 0; round < rounds; round += 1) frames.push(await page.evaluate(frameTimes, FRAMES));
  row(
    'frames of the page with 3 topics of 3 partitions, 50 records per second and the Metrics tab: 95th percentile',
    percentile(frames.flat(), 0.95),
    18,
  );
  await measureFlow(page);
  await page.close();
  await measureLargeStore();
} finally {
  await browser.close();
  await server.close();
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
}

async function measureFlow(page) {
  await chooseInAdd(page, 'Streams application');
  await page.getByLabel('Code of sales.java').press('Control+Enter');
  await page.waitForTimeout(10_000);
  const frames = await page.evaluate(frameTimes, rounds * FRAMES);
  row('frames of the Flow view with that load and an application: 95th percentile', percentile(frames, 0.95), 18);
}

/** Fills a store within 100 s, and then updates it for 200 s. */
async function measureLargeStore() {
  const source = 'builder.stream("in").groupByKey().count(Materialized.as("counts"));';
  const route = sharedRoute(1, [
    'create-topic name=in partitions=1',
    `@1s add-streams-app name=large source=${JSON.stringify(source)}`,
    'add-producer name=shop topic=in rate=1000 generator=addresses keys=100000 linger=100ms',
  ]);
  const page = await open(browser, server.url + route);
  await page.getByRole('button', { name: 'Open', exact: true }).click();
  const before = await memory(browser);
  await setSpeed(page, 100);
  await until(async () => seconds(await clock(page)) > 300, 300_000);
  await pause(page);
  await page.getByText('100,000 rows').waitFor();
  console.log(
    `| a store with 100,000 keys: growth of the tab | ${((await memory(browser)) - before).toFixed(0)} MB | | | |`,
  );
  const visits = [];
  for (let visit = 1; visit <= VISITS; visit += 1) visits.push(await page.evaluate(goTo, (visit * 0.618) % 1));
  row('a store with 100,000 keys: time until a point in its history is shown', median(visits), 1000);
}

function row(name, millis, goal) {
  console.log(`| ${name} | ${millis.toFixed(millis < 100 ? 1 : 0)} ms | | | <= ${goal} ms |`);
}

/** Returns the milliseconds from the start of the navigation to the first frame with three running brokers. */
async function visitInNewProfile() {
  const profile = mkdtempSync(join(tmpdir(), 'shore-bench-'));
  const browser = await chromium.launchPersistentContext(profile, { executablePath: EXECUTABLE, args: FLAGS });
  const page = await browser.newPage();
  // A new browser process is busy for a while, which a visitor's browser is not.
  await page.waitForTimeout(2000);
  await page.goto(server.url, { waitUntil: 'commit' });
  const shownAt = await page.waitForFunction(
    () => document.body?.textContent.includes('3 of 3 brokers up') && performance.now(),
  );
  const millis = await shownAt.jsonValue();
  await browser.close();
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  return millis;
}

/** Reloads the page, and returns the time until all nodes run. */
async function reload(page) {
  // The clients of the last session must have been saved, and the logs must have grown.
  await page.waitForTimeout(2000);
  const start = performance.now();
  await page.reload({ waitUntil: 'commit' });
  // A locator would check only every 500 ms.
  await page.waitForFunction(() =>
    ['3 of 3 brokers up', '3 of 3 up'].every((text) => document.body?.textContent.includes(text)),
  );
  return performance.now() - start;
}

/** Reads a time like 1:00:05.2. */
function seconds(clock) {
  return clock.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
}

/** The megabytes that the largest process of the browser uses: it runs the page. */
async function memory(browser) {
  const session = await browser.browser().newBrowserCDPSession();
  const { processInfo } = await session.send('SystemInfo.getProcessInfo');
  const renderers = processInfo.filter(({ type }) => type === 'renderer');
  const sizes = renderers.map(
    ({ id }) => Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${id}/status`, 'utf8'))[1]) / 1000,
  );
  return Math.max(...sizes);
}

/** Runs in the page. Clicks on the time bar, and returns the milliseconds until the seek completes. */
function goTo(part) {
  const time = document.querySelector('.clock time');
  const bar = document.querySelector('.scrubber');
  const { left, width, top, height } = bar.getBoundingClientRect();
  const pointer = {
    clientX: left + part * width,
    clientY: top + height / 2,
    bubbles: true,
    pointerId: 1,
    isPrimary: true,
  };
  return new Promise((done) => {
    const start = performance.now();
    const observer = new MutationObserver(() => {
      observer.disconnect();
      requestAnimationFrame(() => done(performance.now() - start));
    });
    observer.observe(time, { characterData: true, childList: true, subtree: true });
    bar.dispatchEvent(new PointerEvent('pointerdown', pointer));
    bar.dispatchEvent(new PointerEvent('pointerup', pointer));
  });
}

/** Runs in the page. Returns the milliseconds between `count` frames. */
function frameTimes(count) {
  return new Promise((done) => {
    const starts = [];
    const next = (start) => {
      starts.push(start);
      if (starts.length <= count) requestAnimationFrame(next);
      else done(starts.slice(1).map((start, index) => start - starts[index]));
    };
    requestAnimationFrame(next);
  });
}

function median(values) {
  return percentile(values, 0.5);
}

function percentile(values, share) {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length * share)];
}
