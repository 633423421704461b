// Zones: their bands, their faults, fetching from followers, and the cost of the traffic between them.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import { assertInSight, assertLayout } from './layout.mjs';
import {
  chooseInCluster,
  dialog,
  fill,
  panel,
  SANDBOX,
  setSpeed,
  sharedRoute,
  showTab,
  until,
  waitForClock,
  waitForDialogClose,
  waitForNewRecords,
} from './page.mjs';

const LONG = { tag: '@long' };
const zone = (page, name) => page.getByRole('region', { name: `Zone ${name}`, exact: true });
const button = (within, name) => within.getByRole('button', { name, exact: true });

const THREE_ZONES = [
  'assign-racks racks=eu-west-1a,eu-west-1b,eu-west-1c selector=true',
  '@25s create-topic name=orders partitions=6 replication=3 config.min.insync.replicas=2',
  'set-zone of=app zone=eu-west-1b',
  'add-producer name=shop topic=orders rate=40 keys=60 size=1000',
  'add-producer name=app topic=orders rate=20 keys=60 size=1000',
  'add-consumer name=billing-2 group=billing topics=orders',
  'add-consumer name=search-3 group=search topics=orders rack-aware=true',
];

test('three zones fit a laptop, and their traffic has a price', LONG, async ({ page }) => {
  await page.setViewportSize({ width: 1366, height: 768 });
  await page.goto(sharedRoute(6, THREE_ZONES));
  await button(page, 'Dismiss').click();
  await setSpeed(page, 5);
  await waitForClock(page, 45);
  await zone(page, 'eu-west-1b').getByText('4 of them in other zones').waitFor();
  await zone(page, 'eu-west-1c').getByText('Reads from 4 followers and 2 leaders').waitFor();
  await zone(page, 'eu-west-1c').getByText('All in this zone').waitFor();

  await showTab(page, 'Metrics');
  await button(page, 'Between zones').click();
  const total = page.getByRole('row', { name: /^Total/ });
  const dollars = async () => Number((await total.getByRole('cell').last().innerText()).replace(/[$,]/g, ''));
  // 60 kB/s: two thirds cross when they are produced, two copies when they are replicated, and two thirds for billing.
  await until(async () => (await dollars()) > 10 && (await dollars()) < 16);
  await takePicture(page, 'zones');
  await assertInSight(page.locator('.zone'), 'the zones');
  await assertLayout(page, 'three zones');
  await assertAccessible(page, 'three zones');
  await page.getByLabel('Scale the load by').fill('100');
  await page.getByText('scaled to 100 times the simulated traffic').waitFor();
  assert.ok((await dollars()) > 1000);

  await button(page, 'Kill zone eu-west-1a').click();
  await zone(page, 'eu-west-1a').getByText('1 client down').waitFor();
  await button(page, 'Consumer search-3').click();
  await takePicture(page, 'zones-down');
  await panel(page).getByLabel('Zone').selectOption('eu-west-1b');
  await button(zone(page, 'eu-west-1b'), 'Consumer search-3').waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.keyboard.press('Escape');
  await page.setViewportSize({ width: 390, height: 844 });
  await page.getByText('in zone eu-west-1b').first().waitFor();
  await takePicture(page, 'zones-phone');
  await assertLayout(page, 'three zones on a phone');
  const isCut = (heading) => heading.scrollWidth > heading.clientWidth;
  for (const heading of await page.locator('.zone h3').all()) assert.ok(!(await heading.evaluate(isCut)));
});

test('zones keep their clients, latencies and faults after a reload', LONG, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await chooseInCluster(page, 'Cluster settings');
  await fill(page, { Zones: 'a, b, c' }, 'Change');
  await setSpeed(page, 20);
  await zone(page, 'c').waitFor();
  await page.getByText('Rolling restart:').waitFor({ state: 'detached' });
  await setSpeed(page, 1);
  await chooseInCluster(page, 'Latency between zones');
  await fill(page, { 'One way': '30' }, 'Change');
  await waitForDialogClose(page);
  await button(page, 'Kill zone a').click();
  await page.getByText('2 of 3 brokers up').waitFor();
  const downClients = await zone(page, 'a')
    .getByText(/clients? down/)
    .innerText();

  await page.reload();
  await zone(page, 'a').getByText(downClients).waitFor();
  await chooseInCluster(page, 'Latency between zones');
  await dialog(page)
    .getByText(/a and b: 30/)
    .waitFor();
  await page.keyboard.press('Escape');
  await button(page, 'Start zone a').click();
  await page.getByText('3 of 3 brokers up').waitFor();
  await button(zone(page, 'a'), 'Producer shop').waitFor();
});
