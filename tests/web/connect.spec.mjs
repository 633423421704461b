// Kafka Connect and the models in the Flow view.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  chooseInAdd,
  dialog,
  SANDBOX,
  sharedRoute,
  untilEqual,
  waitForDialogClose,
  waitForDialogError,
} from './page.mjs';

const button = (within, name) => within.getByRole('button', { name, exact: true });
const node = (page, id) => page.locator(`.flow [data-anchor="${id}"]`);

test('a connector captures the edits of a table, also after a reload', async ({ page }) => {
  await page.goto(SANDBOX);
  await button(page, 'Flow').click();
  await chooseInAdd(page, 'Connector');
  await dialog(page).getByLabel('Kind').selectOption({ label: 'Sink: a file' });
  await dialog(page)
    .getByText(/connectors\/file-sink.*FileStreamSink/)
    .waitFor();
  await dialog(page).getByLabel('Kind').selectOption({ index: 0 });
  await dialog(page).getByText('curl -X PUT localhost:8083/connectors/cdc/config').waitFor();
  await dialog(page)
    .getByLabel('Config')
    .fill('{"name": "pasted", "config": {"connector.class": "PostgresConnector"}}');
  await dialog(page).getByText('curl -X PUT localhost:8083/connectors/pasted/config').waitFor();
  await button(dialog(page), 'Add').click();
  await waitForDialogError(page, "The 'topic.prefix' value is invalid");
  await dialog(page).getByLabel('Config').fill('{"connector.class": "PostgresConnector", "topic.prefix": "db"}');
  await button(dialog(page), 'Add').click();
  await waitForDialogClose(page);
  await node(page, 'connector:cdc').getByText('finds no table').waitFor();

  await button(page, 'Run SQL').click();
  await button(dialog(page), 'Run').click();
  await page.getByLabel("country where id = '2'").fill("it's");
  await page.keyboard.press('Enter');
  const topic = node(page, 'topic:db.public.customers');
  await topic.getByText("u: 2 bob it's").waitFor({ state: 'attached' });
  await assertAccessible(page, 'a connector and its table');
  await topic.getByText("u: 2 bob it's").click();
  await page.getByText(/^Offset .* not followed through connectors/).waitFor();

  await page.reload();
  await node(page, 'connector:cdc').getByText('on worker-1').waitFor();
  await button(page, "Delete the row of customers with id = '1'").click();
  await topic.getByText('d: 1').waitFor({ state: 'attached' });
});

test('six connectors have narrow cards, and their arrows have one direction', { tag: '@long' }, async ({ page }) => {
  const MAX_CARD_WIDTH = 300;
  const put = (name, kind, config) =>
    `@1s put-connector name=${name} config.connector.class=${kind} config.file=${name}.txt ${config}`;
  const actions = ['orders', 'payments', 'refunds'].flatMap((name) => [
    `@1s append-line file=${name}-in.txt line=first`,
    put(`${name}-in`, 'FileStreamSource', `config.topic=${name}`),
    put(`${name}-out`, 'FileStreamSink', `config.topics=${name}`),
  ]);
  await page.goto(sharedRoute(1, actions));
  await button(page, 'Flow').click();
  const edges = page.locator('.edges g path');
  await untilEqual(() => edges.count(), 12);
  await untilEqual(() => edges.evaluateAll(findDirections), ['down']);
  const widths = await page.locator('.flow .flow-node').evaluateAll((nodes) => nodes.map((it) => it.clientWidth));
  assert.ok(Math.max(...widths) <= MAX_CARD_WIDTH, `${widths}`);
  await takePicture(page, 'flow-six-connectors');
});

/** Runs in the page. The directions in which the heads of these arrows point. */
function findDirections(paths) {
  const direction = (path) => {
    const [near, end] = [0.5, 0].map((distance) => path.getPointAtLength(path.getTotalLength() - distance));
    const isVertical = Math.abs(end.y - near.y) > Math.abs(end.x - near.x);
    if (isVertical) return end.y > near.y ? 'down' : 'up';
    return end.x > near.x ? 'right' : 'left';
  };
  return [...new Set(paths.map(direction))];
}
