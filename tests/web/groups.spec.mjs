// Share groups and the consumer protocol on the stage.
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  addConsumer,
  card,
  fact,
  fill,
  group,
  panel,
  SANDBOX,
  sharedRoute,
  showGroup,
  unfoldPanels,
  waitForDialogError,
  waitForNewRecords,
} from './page.mjs';

const QUEUE = sharedRoute(1, [
  'create-topic name=jobs partitions=1',
  'configure-group group=workers config.share.auto.offset.reset=earliest',
  'add-producer name=shop topic=jobs rate=5 limit=4 generator=goods keys=4',
  'add-consumer name=worker group=workers topics=jobs protocol=share manual=true renew=true',
]);

test.beforeEach(({ page }) => unfoldPanels(page));

test('records of a share group are released, rejected and accepted by hand', async ({ page }) => {
  await page.goto(QUEUE);
  const state = (name) =>
    page.getByRole('group', { name: 'States in the share group workers' }).getByRole('button', { name });
  await state(/Offset 0: \d+ s left acquired worker/).waitFor();
  for (const [button, ...states] of [
    ['Release', /Offset 0: available released/, /Offset 1.*acquired/],
    ['Accept', /Offset 1: acknowledged/, /Offset 0.*acquired worker delivery 2/],
    ['Reject', /Offset 0: archived rejected 2 deliveries/, /Offset 2.*acquired/, /Offset 3: available/],
  ]) {
    await card(page, 'Consumer worker').getByRole('button', { name: button }).click();
    for (const name of states) await state(name).waitFor();
  }
  await group(page, 'workers').getByText('Share group, lag 2').waitFor();
  await assertAccessible(page, 'a share group');
  await state(/Offset 0/).click();
  await panel(page).getByText('Delivery 2 in the share group workers: worker acquired it.').waitFor();
  await takePicture(page, 'share-group');

  await state(/Offset 2/).click();
  await panel(page).getByRole('button', { name: 'Accept' }).click();
  await state(/Offset 2: acknowledged/).waitFor();
  await state(/Offset 3.*acquired/).waitFor();
  await page.keyboard.press('x');
  await state(/Offset 3: archived rejected/).waitFor();

  await showGroup(page, 'workers');
  await panel(page).getByRole('button', { name: 'Edit configs' }).click();
  await fill(page, { 'Lock duration': '1000' }, 'Change');
  await waitForDialogError(page, /share.record.lock.duration.ms/);
  await fill(page, { 'Lock duration': '20000' }, 'Change');
  await fact(page, 'Lock duration').getByText('20 s').waitFor();
});

test('a new consumer gets the assignor of its group', { tag: '@long' }, async ({ page }) => {
  const route = sharedRoute(1, [
    'create-topic name=t partitions=2',
    'add-consumer name=a-1 group=a topics=t assignors=range',
    'add-consumer name=b-1 group=b topics=t assignors=roundrobin',
  ]);
  await page.goto(route);
  await card(page, 'Consumer b-1').getByText('t-0').waitFor();
  await addConsumer(page, { Group: 'b' });
  await card(page, 'Consumer b-2').getByText('t-1').waitFor();
});

test('a group migrates to the consumer protocol, and a reload leaves no old members', { tag: '@long' }, async ({
  page,
}) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addConsumer(page, { Group: 'billing' }, { Protocol: 'consumer' });
  await addConsumer(page, { Group: 'workers' }, { Protocol: 'share' });
  const waitUntilBothRead = async () => {
    await card(page, 'Consumer billing-3')
      .getByText(/Member epoch/)
      .waitFor();
    await card(page, 'Consumer workers-1')
      .getByText(/[1-9]\d* done/)
      .waitFor();
  };
  await waitUntilBothRead();
  await page.getByRole('group', { name: 'States in the share group workers' }).waitFor();
  await showGroup(page, 'billing');
  await panel(page)
    .getByRole('row', { name: /^billing-3 \d+ orders-\d orders-\d$/ })
    .waitFor();
  await takePicture(page, 'consumer-protocol');
  await page.reload();
  // An old member would have a second card with the same name, which fails these locators.
  await waitUntilBothRead();
});
