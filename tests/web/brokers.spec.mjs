// Brokers that fail, return and join.
import assert from 'node:assert/strict';
import { takePicture, test } from './fixtures.mjs';
import {
  addTopic,
  assigned,
  broker,
  chooseInAdd,
  dialog,
  highWatermarks,
  panel,
  pause,
  resume,
  rows,
  SANDBOX,
  sendTo,
  setSpeed,
  showPartition,
  showTab,
  showTopic,
  speedUpShop,
  topic,
  unfoldPanels,
  until,
  waitForDialogClose,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

const kill = (page, id) => page.getByRole('button', { name: `Kill broker ${id}` }).click();
const start = (page, id) => page.getByRole('button', { name: `Start broker ${id}` }).click();

test.beforeEach(({ page }) => unfoldPanels(page));

test('the cluster survives the loss of any broker', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  await setSpeed(page, 5);
  for (const id of [1, 2, 3]) {
    // The leader is silent only for a moment, so check it while the cluster is paused.
    await pause(page);
    const leads = await broker(page, id).getByRole('toolbar').count();
    await kill(page, id);
    await broker(page, id)
      .getByText(/^down for/)
      .waitFor();
    // Its partitions have no leader until the controller notices.
    if (leads > 0) {
      await broker(page, id)
        .getByText(/^Leader, down/)
        .first()
        .waitFor();
    }
    await resume(page);
    await topic(page, 'orders').getByText('2 of 3 in sync').nth(2).waitFor();
    assert.equal(await broker(page, id).getByRole('toolbar').count(), 0, 'others lead');
    await waitForNewRecords(page, await highWatermarks(page));
    await assigned(page, 'billing')
      .getByText(/lag 0$/)
      .first()
      .waitFor();
    await takePicture(page, `broker-${id}-down`);
    await start(page, id);
    await topic(page, 'orders').getByText('2 of 3 in sync').first().waitFor({ state: 'detached' });
    await broker(page, id).getByText('in sync').first().waitFor();
  }
  // The panels list the events.
  await broker(page, 3).getByRole('button', { name: 'Broker 3', exact: true }).click();
  for (const event of ['Killed', 'Fenced by the controller', 'Started']) {
    await panel(page).getByText(event).first().waitFor();
  }
  await showPartition(page, 'orders', 0);
  await panel(page)
    .getByText(/^Leader moved from broker \d to broker \d/)
    .first()
    .waitFor();
});

test('brokers are killed and started by keyboard and by mouse', async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);

  await test.step('the arrow keys move the focus across the stage, Enter opens, and K kills and starts', async () => {
    const { keyboard } = page;
    const press = async (...keys) => {
      for (const key of keys) await keyboard.press(key);
      return page.evaluate(
        () => document.activeElement.getAttribute('aria-label') ?? document.activeElement.textContent,
      );
    };
    await broker(page, 1).getByRole('button', { name: 'Broker 1', exact: true }).focus();
    assert.match(await press('ArrowRight'), /^orders-0 on broker 1: /);
    assert.match(await press('ArrowRight', 'ArrowDown'), /^orders-1 on broker 2: /);
    assert.equal(await press('ArrowUp', 'ArrowUp'), 'Partition 1');
    assert.match(await press('ArrowLeft', 'ArrowDown', 'ArrowDown', 'ArrowDown'), /^orders-0 on broker 3: /);
    await press('Enter');
    await panel(page).getByRole('heading', { name: 'orders-0' }).waitFor();
    await until(async () => (await press()) === 'orders-0');
    await press('Escape');
    await until(async () => (await press()).startsWith('orders-0 on broker 3: '));
    assert.equal(await press('ArrowUp', 'ArrowLeft'), 'Broker 2');
    await press('k');
    await broker(page, 2)
      .getByText(/^down for/)
      .waitFor();
    await press('Shift+K');
    await broker(page, 2)
      .getByText(/^down for/)
      .waitFor({ state: 'detached' });
  });

  await test.step('records are rejected while too few replicas are in sync', async () => {
    await setSpeed(page, 5);
    await kill(page, 1);
    await kill(page, 2);
    await topic(page, 'orders').getByText('1 in sync, needs 2').nth(2).waitFor();
    await showTab(page, 'Requests');
    await rows(page).getByText('NOT_ENOUGH_REPLICAS').first().waitFor();
    await start(page, 1);
    await waitForNewRecords(page, await highWatermarks(page));
  });
});

test('another controller takes over, and a majority is needed', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await setSpeed(page, 5);
  await page.getByRole('button', { name: /^Controllers/ }).click();
  const controller = (id, state) =>
    panel(page)
      .getByRole('row', { name: new RegExp(`Controller ${id} ${state}`) })
      .waitFor();
  await controller(101, 'leads');
  await page.getByRole('button', { name: 'Kill controller 101' }).click();
  await controller(101, 'down');
  await panel(page)
    .getByRole('row', { name: / leads / })
    .waitFor();
  await takePicture(page, 'controllers');
  await page.getByRole('button', { name: 'Kill controller 102' }).click();
  await panel(page).getByText('none: topics and leaders cannot change').waitFor();
  await waitForNewRecords(page, await highWatermarks(page));
  await page.getByRole('button', { name: 'Start controller 101' }).click();
  await panel(page)
    .getByRole('row', { name: / leads / })
    .waitFor();
});

test('an unclean election loses records, and the old leader truncates them', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'risky', 1);
  await showTopic(page, 'risky');
  const setConfig = async (name, value) => {
    await panel(page).getByRole('button', { name: 'Edit configs' }).click();
    await dialog(page).getByRole('button', { name: 'Add a config' }).click();
    await dialog(page).getByLabel('Config', { exact: true }).last().selectOption(name);
    await dialog(page).getByLabel(name, { exact: true }).fill(value);
    await dialog(page).getByRole('button', { name: 'Change' }).click();
    await waitForDialogClose(page);
  };
  await setConfig('min.insync.replicas', '1');
  await sendTo(page, 'risky', { Value: 'copied' });
  await setSpeed(page, 5);
  const cell = (id) => broker(page, id).getByRole('group', { name: /^risky-0 on broker/ });
  // Only the leader has the last two records when it is killed.
  const ids = [1, 2, 3];
  const leads = await Promise.all(ids.map((id) => cell(id).getByRole('toolbar').count()));
  const oldLeader = ids[leads.indexOf(1)];
  const [other, next] = ids.filter((id) => id !== oldLeader);
  await kill(page, other);
  await kill(page, next);
  await topic(page, 'risky').getByText('1 of 3 in sync').waitFor();
  await sendTo(page, 'risky', { Value: 'lost' });
  await sendTo(page, 'risky', { Value: 'lost, too' });
  await kill(page, oldLeader);
  await start(page, next);
  await topic(page, 'risky').getByText('no leader').waitFor();
  await cell(next).getByText('cannot lead, 2 behind').waitFor();
  await showTopic(page, 'risky');
  await setConfig('unclean.leader.election.enable', 'true');
  await cell(next).getByText('Leader, 2 lost').waitFor();
  await cell(oldLeader).getByText('2 to truncate').waitFor();
  await page.keyboard.press('Escape');
  await takePicture(page, 'unclean-election');
  await start(page, oldLeader);
  // The old leader may soon lead again.
  await cell(oldLeader)
    .getByText(/^(in sync|Leader)$/)
    .waitFor();
  await cell(next)
    .getByText(/^(in sync|Leader)$/)
    .waitFor();
});

test('all nodes and all records come back after a reload', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await speedUpShop(page, 4);
  await setSpeed(page, 20);
  const total = async () => (await highWatermarks(page)).reduce((sum, offset) => sum + offset, 0);
  await until(async () => (await total()) > 3_000);
  await pause(page);
  const before = await highWatermarks(page);
  await page.reload();
  await page.getByText('3 of 3 brokers up').waitFor();
  await page.getByRole('button', { name: 'Controllers 3 of 3 up' }).waitFor();
  for (const id of [1, 2, 3]) {
    await page.getByRole('group', { name: new RegExp(`^orders-\\d on broker ${id}: Leader`) }).waitFor();
  }
  // The high watermark returns once the followers have fetched.
  await waitForNewRecords(page, before);
  await topic(page, 'orders')
    .getByText(/in sync/)
    .first()
    .waitFor({ state: 'detached' });
});

test('disks and links fail and are repaired', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await setSpeed(page, 5);
  const menu = async (name, control, choice) => {
    await page.getByRole('button', { name }).click();
    await page.getByRole('group', { name }).getByRole(control, { name: choice }).click();
    await page.keyboard.press('Escape');
  };
  await menu('Disk of broker 2', 'radio', 'Full');
  await broker(page, 2).getByText('full disk').waitFor();
  await topic(page, 'orders').getByText('2 of 3 in sync').nth(2).waitFor();
  await waitForNewRecords(page, await highWatermarks(page));
  await page.getByRole('button', { name: 'Disk of broker 2' }).click();
  await takePicture(page, 'disk-menu');
  await page.keyboard.press('Escape');
  await menu('Disk of broker 2', 'radio', 'Normal');
  await topic(page, 'orders').getByText('2 of 3 in sync').first().waitFor({ state: 'detached' });

  for (const [id, state] of [
    [1, 'visible'],
    [2, 'visible'],
    [2, 'detached'],
    [1, 'detached'],
  ]) {
    await menu(`Links of broker ${id}`, 'checkbox', 'slow');
    await broker(page, id).getByText('slow links').waitFor({ state });
  }

  for (const other of ['to broker 1', 'to broker 2']) await menu('Links of broker 3', 'checkbox', other);
  await broker(page, 3).getByText('2 links cut').waitFor();
  await broker(page, 3).getByRole('button', { name: 'Broker 3', exact: true }).click();
  await takePicture(page, 'links-cut');
  for (const other of ['to broker 1', 'to broker 2']) {
    await panel(page).getByRole('checkbox', { name: other }).click();
  }
  await broker(page, 3).getByText('2 links cut').waitFor({ state: 'detached' });
  await waitForNewRecords(page, await highWatermarks(page));
});

test('a broker can be added, stays after a reload, and receives partitions', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await chooseInAdd(page, 'Broker');
  await page.getByText('4 of 4 brokers up').waitFor();
  await pause(page);
  const seen = await highWatermarks(page);
  await page.reload();
  await page.getByText('4 of 4 brokers up').waitFor();
  await waitForNewRecords(page, seen);
  // The new broker is empty until the partitions are spread.
  await page.getByRole('button', { name: 'Spread partitions over all brokers' }).click();
  await page.getByText('Spreading the partitions over all brokers').waitFor();
  await broker(page, 4)
    .getByText(/^(in sync|Leader)$/)
    .first()
    .waitFor();
  await topic(page, 'orders')
    .getByText(/of 4 in sync/)
    .first()
    .waitFor({ state: 'detached' });
  await takePicture(page, 'four-brokers');
  await waitForNewRecords(page, await highWatermarks(page));
});
