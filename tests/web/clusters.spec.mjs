// Two clusters: their overview, MirrorMaker, a failover, and a reload of both.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import { assertInSight, assertLayout } from './layout.mjs';
import {
  dialog,
  fill,
  panel,
  SANDBOX,
  setSpeed,
  sharedRoute,
  until,
  waitForDialogClose,
  waitForNewRecords,
} from './page.mjs';

const LONG = { tag: '@long' };
const EXAMPLE = readFileSync(new URL('../../crates/view/src/examples/regions.txt', import.meta.url), 'utf8');
const button = (within, name) => within.getByRole('button', { name, exact: true });
const region = (page, name) => page.getByRole('region', { name, exact: true });

async function figure(page, label) {
  const text = await region(page, 'Failover').locator('dl > div', { hasText: label }).locator('dd').innerText();
  return Number(text.replaceAll(',', ''));
}

test('a failover counts the records that it loses and repeats, and each has a history', LONG, async ({ page }) => {
  await page.setViewportSize({ width: 1366, height: 768 });
  await page.goto(sharedRoute(3, EXAMPLE.split('shore-script 1\n')[1].trim().split('\n')));
  await button(page, 'Dismiss').click();
  await setSpeed(page, 5);
  await page.getByText(/Translated the offsets/).waitFor();
  await until(async () => !(await region(page, 'Offsets').innerText()).includes('none'));
  await button(page, 'Cut the link').click();
  await page.getByText(/\d\d+ records to copy/).waitFor();
  await takePicture(page, 'clusters');
  await assertInSight(page.locator('.site, .consequences'), 'the overview');
  await assertLayout(page, 'two clusters');
  await assertAccessible(page, 'two clusters');

  await button(page, 'Fail over').click();
  await until(async () => (await figure(page, 'Handled twice')) > 0);
  assert.ok((await figure(page, 'Never copied')) >= 10);
  await page.getByRole('banner').getByText('east is down').waitFor();
  await takePicture(page, 'clusters-failed-over');
  const firstRow = region(page, 'Offsets').locator('tbody tr').first();
  await firstRow.getByRole('button').first().click();
  await panel(page).getByText('It has not been copied to west.').waitFor();
  await firstRow.getByRole('button').last().click();
  await panel(page).getByText('The group billing has now handled it in both clusters.').waitFor();
  await takePicture(page, 'clusters-history');

  await button(page, 'west').click();
  await button(page, 'Producer shop').waitFor();
  await takePicture(page, 'clusters-west');
  await button(page, 'Both clusters').click();
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 390, height: 844 });
  await takePicture(page, 'clusters-phone');
  await assertLayout(page, 'two clusters on a phone');
  await page.getByRole('button', { name: /^Rewind to/ }).click();
  await button(page, 'Fail over').waitFor();
});

test('a project keeps its second cluster and MirrorMaker after a reload', LONG, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await button(page, 'Add').click();
  await page.getByRole('menuitem', { name: 'Second cluster' }).click();
  await fill(page, { 'Its brokers': '1' }, 'Add');
  await button(region(page, 'MirrorMaker 2'), 'Start').click();
  await dialog(page).getByLabel('Keep the names').check();
  await takePicture(page, 'clusters-mirror-maker');
  await fill(page, {}, 'Start');
  await waitForDialogClose(page);
  const newestCopy = async () => {
    const offsets = await region(page, 'Cluster west').locator('.lane-record span').allInnerTexts();
    return Math.max(-1, ...offsets.map(Number));
  };
  await until(async () => (await newestCopy()) > 5);
  const before = await newestCopy();

  await page.reload();
  await until(async () => (await newestCopy()) > before);
  await page.getByText(/Translated the offsets/).waitFor();
  await button(page, 'Fail over').click();
  await until(async () => (await figure(page, 'Handled twice')) > 0);
  await page.reload();
  await region(page, 'Failover')
    .getByText(/Failed over at/)
    .waitFor();
  await region(page, 'Cluster east').getByText('down', { exact: true }).waitFor();
});

test('a dialog closes when the Back button changes its cluster', LONG, async ({ page }) => {
  const topics = ['create-topic name=orders partitions=1', 'create-topic name=orders partitions=1 cluster=west'];
  await page.goto(sharedRoute(1, ['add-cluster brokers=1', ...topics]));
  const choose = (name) => button(page.getByRole('group', { name: 'Cluster', exact: true }), name).click();
  await choose('east');
  await page.getByRole('link', { name: 'Topics', exact: true }).click();
  await button(page, 'Brokers').first().click();
  await choose('west');
  await page.getByRole('link', { name: 'Topics', exact: true }).click();
  await page.getByRole('link', { name: 'orders', exact: true }).click();
  await button(page, 'Delete topic').click();
  await dialog(page).getByText('Delete topic orders in west?').waitFor();
  await page.evaluate(() => history.go(-3));
  await waitForDialogClose(page);
});

test('the URL and the question before a deletion name the cluster', LONG, async ({ page }) => {
  const topics = ['create-topic name=orders partitions=1', 'create-topic name=orders partitions=2 cluster=west'];
  await page.goto(sharedRoute(1, ['add-cluster brokers=1', ...topics]));
  await page.getByRole('group', { name: 'Cluster' }).getByRole('button', { name: 'west' }).click();
  await page.getByRole('link', { name: 'Topics', exact: true }).click();
  await page.getByRole('link', { name: 'orders', exact: true }).click();
  await page.reload();
  await region(page, 'Partitions').locator('tbody tr').nth(1).waitFor();
  await button(page, 'Delete topic').click();
  await dialog(page).getByText('Delete topic orders in west?').waitFor();
});
