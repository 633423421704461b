// Kafka Connect and the models in the Flow view.
import { assertAccessible } from './appearance.mjs';
import { test } from './fixtures.mjs';
import { chooseInAdd, dialog, SANDBOX, waitForDialogClose, waitForDialogError } from './page.mjs';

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
