// Each dialog works with its defaults, and with each choice of each of its lists.
import assert from 'node:assert/strict';
import { test } from './fixtures.mjs';
import {
  chooseInAdd,
  chooseInCluster,
  dialog,
  fill,
  panel,
  setSpeed,
  sharedRoute,
  showGroup,
  showPartition,
  showTopic,
  unfold,
  until,
  untilEqual,
  waitForClock,
  waitForDialogClose,
  waitForProject,
} from './page.mjs';

const CLUSTER = sharedRoute(3, [
  'create-topic name=orders partitions=2',
  'create-topic name=copies partitions=1',
  'add-producer name=shop topic=orders rate=0.2',
  'add-consumer name=billing-1 group=billing topics=orders',
  'add-consumer name=jobs-1 group=jobs topics=orders protocol=share',
  'reset-offsets group=idle topic=orders offset=0',
  'sql text="CREATE TABLE customers (id serial PRIMARY KEY); INSERT INTO customers VALUES (100)"',
  String.raw`add-streams-app name=app source="builder.stream(\"orders\").to(\"copies\");"`,
]);

const press = (within, name) => within.getByRole('button', { name, exact: true }).first().click();
const onStage = (name) => (page) => press(page, name);
const inAdd = (name) => (page) => chooseInAdd(page, name);
const inCluster = (name) => (page) => chooseInCluster(page, name);
const inPanel = (show, name) => async (page) => {
  await show(page);
  await press(panel(page), name);
};
const ofTopic = (name) => inPanel((page) => showTopic(page, 'orders'), name);
const ofPartition = (name) => inPanel((page) => showPartition(page, 'orders', 0), name);

const DIALOGS = {
  'Add a producer': inAdd('Producer'),
  'Add a consumer': inAdd('Consumer'),
  'Add a processor': inAdd('Processor'),
  'Settings of a producer': inPanel(onStage('Producer shop'), 'Settings'),
  'Settings of a consumer': inPanel(onStage('Consumer billing-1'), 'Settings'),
  'Settings of a share consumer': inPanel(onStage('Consumer jobs-1'), 'Settings'),
  'Reset the offsets': inPanel((page) => showGroup(page, 'idle'), 'Reset offsets'),
  'Configs of a share group': inPanel((page) => showGroup(page, 'jobs'), /configs/i),
  'Send a record': ofTopic('Send a record'),
  'Add partitions': ofTopic('Add partitions'),
  'Configs of a topic': ofTopic(/configs/i),
  Reassign: ofPartition(/^Reassign/),
  'Cluster settings': inCluster('Cluster settings'),
  'Rolling restart': inCluster('Rolling restart'),
  'Add a connector': (page) => press(page, 'Flow').then(() => chooseInAdd(page, 'Connector')),
};

for (const [title, open] of Object.entries(DIALOGS)) {
  test(`${title} works with its defaults and each choice`, { tag: '@long' }, async ({ page }) => {
    await openUnfolded(page, open);
    const lists = dialog(page).locator('select:visible');
    const choices = await lists.evaluateAll((all) =>
      all.flatMap(({ options }, list) =>
        [...options].filter(({ selected }) => !selected).map(({ label }) => [list, label]),
      ),
    );
    await accept(page, 'the defaults');
    for (const [list, label] of choices) {
      await openUnfolded(page, open);
      await lists.nth(list).selectOption({ label });
      await accept(page, label);
      if (label.includes('S3'))
        await page
          .locator('.flow')
          .getByText(/\.bin$/)
          .first()
          .waitFor();
    }
  });
}

test('an example that is opened from a link becomes a project', { tag: '@long' }, async ({ page }) => {
  await page.goto(CLUSTER);
  await press(page, 'Examples');
  await dialog(page).getByText('Share group queue').click();
  await page.getByText('Kill a printer').first().waitFor();
  await waitForProject(page, 'Share group queue');
});

/** Each choice gets a new cluster, because choices can exclude each other, like two schema formats in a topic. */
async function openUnfolded(page, open) {
  await page.goto('about:blank');
  await page.goto(CLUSTER);
  await page.locator('.flow').waitFor();
  await press(page, 'Brokers');
  await setSpeed(page, 10);
  await open(page);
  await dialog(page).locator('[type=submit]').waitFor();
  for (const summary of await dialog(page).locator('summary').all()) await summary.click();
}

/** The dialog must close, and nothing may fail afterwards. */
async function accept(page, choice) {
  await dialog(page).locator('[type=submit]').click();
  const refusal = dialog(page).getByRole('alert');
  await until(async () => (await dialog(page).count()) === 0 || (await refusal.count()) > 0);
  const refusals = await refusal.allInnerTexts();
  // This choice needs a second one, and the dialog says so.
  if (/cannot write to .*, the topic that it reads/.test(refusals)) return;
  assert.deepEqual(refusals, [], choice);
  await waitForClock(page, 8);
  // A record that is retried names its error.
  const text = (await page.getByRole('main').innerText()).replaceAll(/(stored once|Sending), after \w+/g, '');
  assert.doesNotMatch(text, /[A-Z]+_[A-Z_]+|Exception|failed|finds no/, choice);
}

test('fields for times and sizes accept units', { tag: '@long' }, async ({ page }) => {
  await page.goto(sharedRoute(1, ['create-topic name=orders partitions=1']));
  await chooseInAdd(page, 'Topic');
  await dialog(page).getByLabel('Preset').selectOption('Short retention');
  await fill(page, { Name: 'hourly', 'retention.ms': '1h' }, 'Create');
  await waitForDialogClose(page);
  await showTopic(page, 'hourly');
  await panel(page).getByText('3600000', { exact: true }).waitFor();

  await chooseInAdd(page, 'Producer');
  await unfold(page);
  await dialog(page).getByLabel('Buffer memory').fill('64 MiB');
  await dialog(page).getByText('buffer.memory=67108864').waitFor();
  const linger = dialog(page).getByLabel('Linger');
  await linger.fill('2h');
  await untilEqual(() => linger.evaluate((input) => input.validationMessage), 'The maximum is 3600000 ms.');
});

test('a new member of a group subscribes to all its topics', { tag: '@long' }, async ({ page }) => {
  const topics = ['create-topic name=orders', 'create-topic name=refunds'];
  await page.goto(sharedRoute(1, [...topics, 'add-consumer name=billing-1 group=billing topics=orders,refunds']));
  await page.getByRole('button', { name: 'Consumer billing-1' }).waitFor();
  await chooseInAdd(page, 'Consumer');
  await dialog(page).getByText('orders|refunds').waitFor();
});

test('only an invalid field that is shown keeps a dialog open', { tag: '@long' }, async ({ page }) => {
  await page.goto(sharedRoute(1, ['create-topic name=orders partitions=1']));
  await chooseInAdd(page, 'Consumer');
  const interval = dialog(page).getByLabel('Time between commits');
  await interval.fill('soon');
  await press(dialog(page), 'Add');
  await until(() => interval.evaluate((input) => input === document.activeElement));
  await dialog(page).getByLabel('Commits offsets').selectOption('after');
  await press(dialog(page), 'Add');
  await waitForDialogClose(page);
});

test('the settings of a group warn before they change a subscription', { tag: '@long' }, async ({ page }) => {
  const lines = ['orders', 'refunds'].flatMap((topic) => [
    `create-topic name=${topic} partitions=1`,
    `add-consumer group=billing topics=${topic}`,
  ]);
  await page.goto(sharedRoute(1, lines));
  await page.getByRole('button', { name: 'Consumer billing-2' }).waitFor();
  await showGroup(page, 'billing');
  await press(panel(page), 'Members and settings');
  await dialog(page).getByText('billing-2 subscribes to refunds').waitFor();
});
