// The Flow view, and Kafka Streams in the editor.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  chooseInAdd,
  dialog,
  download,
  fill,
  open,
  removeClient,
  rows,
  SANDBOX,
  setSpeed,
  sharedRoute,
  showEditor,
  showTab,
  untilEqual,
  waitForClock,
  waitForDialogClose,
  waitForDialogError,
} from './page.mjs';

const SOURCE = readFileSync(new URL('../../editor/samples/wordcount.java', import.meta.url), 'utf8');
const WORD_COUNT = sharedRoute(1, [
  'create-topic name=lines partitions=2',
  `@1s add-streams-app name=words-1 application-id=words source=${JSON.stringify(SOURCE)}`,
  'send topic=lines value="hello kafka"',
]);

const DEMO =
  'kafka-topics --bootstrap-server localhost:9092 --create --topic streams-plaintext-input && ' +
  'kafka-run-class org.apache.kafka.streams.examples.wordcount.WordCountDemo';

const button = (within, name) => within.getByRole('button', { name, exact: true });
const node = (page, id) => page.locator(`.flow [data-anchor="${id}"]`);
const texts = async (locator) => (await locator.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim()).sort();

test('a record is followed through a topology, whose code is then changed', async ({ page }) => {
  await page.goto(WORD_COUNT);
  await button(page, 'Open').click();
  const store = node(page, 'store:words/counts');
  await store.getByText('2 rows').waitFor();
  await sendLine(page, 'kafka streams');
  await untilEqual(() => node(page, 'topic:word-counts').locator('.lane-record').count(), 4);
  await button(page, 'no key kafka streams').click();
  await page.getByText('Led to 6 records').waitFor();
  assert.deepEqual(await texts(node(page, 'topic:word-counts').locator('.traced')), ['kafka 2', 'streams 1']);
  assert.deepEqual(await texts(store.locator('.traced .record-key')), ['kafka', 'streams']);
  await store.getByRole('searchbox').fill('he');
  await untilEqual(() => texts(store.locator('.record-key')), ['hello']);

  await node(page, 'operator:words/count').click();
  await page.locator('.cm-line.is-selected', { hasText: '.count(' }).waitFor();
  await untilEqual(() => texts(page.locator('.topology-pane dd > div')), ['hello 1', 'kafka 2', 'streams 1']);
  await page.locator('.cm-line', { hasText: '.flatMapValues' }).click();
  await page.getByText('2 records in, 4 out').waitFor();
  await assertAccessible(page, 'an open application');
  await takePicture(page, 'flow');

  await applyCode(page, SOURCE.replace('groupBy', 'gruopBy'));
  await page
    .getByRole('alert')
    .getByText(/line 5.*groupBy/)
    .waitFor();
  await page.locator('.cm-line.has-error', { hasText: 'gruopBy' }).waitFor();
  await page.getByLabel('Code of words.java').press('ControlOrMeta+a');
  await page.keyboard.insertText(SOURCE);
  await page.locator('.topology-pane').getByRole('alert').waitFor({ state: 'hidden' });
  const program = [
    'public class App {',
    '  public static final String KEY = "hello";',
    '  static void count(final StreamsBuilder streams) {',
    SOURCE.replace('-> word)', '-> KEY)').replace('builder.', 'streams.'),
    '  }',
    '  static void unused(StreamsBuilder builder) {',
    '    builder.stream("missing").to("word-counts");',
    '  }',
    '  public static void main(String[] args) {',
    '    StreamsBuilder builder = new StreamsBuilder();',
    '    count(builder);',
    '    props.put("linger.ms", "5");',
    '    new KafkaStreams(builder.build(), props).start();',
    '  }',
    '}',
  ];
  await applyCode(page, program.join('\n'));
  await page.getByText('This code is not applied yet').waitFor({ state: 'hidden' });
  await sendLine(page, 'a b');
  await button(node(page, 'topic:word-counts'), 'hello 3').waitFor();
  const archive = await download(page, button(page, 'Export'));
  assert.match(
    `${execFileSync('tar', ['-xOf', archive, 'words/src/main/java/app/Pipeline.java'])}`,
    /config: linger.ms=5.*-> KEY.*builder\.build/s,
  );
});

test('pasted code gets a file of its language, and a reload changes no totals', { tag: '@long' }, async ({
  page,
  context,
}) => {
  await context.grantPermissions(['clipboard-write']);
  await page.goto(SANDBOX);
  await showEditor(page);
  const paste = async (text) => {
    await page.getByRole('textbox', { name: /^Code of / }).selectText();
    await page.evaluate((text) => navigator.clipboard.writeText(text), text);
    await page.keyboard.press('ControlOrMeta+a');
    await page.keyboard.press('ControlOrMeta+v');
  };
  await paste('from kafka import KafkaConsumer');
  await page.getByLabel('Code of program.py').waitFor();
  await paste('var consumer = new KafkaConsumer<String, String>(properties);');
  await dialog(page).getByText('shore serve').waitFor();
  await takePicture(page, 'pasted-java');
  await button(dialog(page), 'Open a consumer in kafkajs').click();
  await page.getByLabel('Code of consumer-2.ts').waitFor();
  await paste(readFileSync(new URL('../../editor/samples/sales.java', import.meta.url), 'utf8'));
  await page.getByLabel('Code of topology.java').waitFor();
  await button(page, 'Run').click();
  await showTab(page, 'Records');
  await rows(page).filter({ hasText: 'items-sold' }).first().waitFor();
  assert.doesNotMatch((await texts(rows(page))).join(), /u\{0\}/);

  await button(page, 'Brokers').click();
  await removeClient(page, 'Producer shop');
  const readTotals = async () => {
    await button(page, 'Flow').click();
    await waitForClock(page, 6);
    return texts(node(page, 'topic:items-sold'));
  };
  const totals = await readTotals();
  await page.reload();
  await page.getByRole('banner').getByText('Running', { exact: true }).waitFor();
  assert.deepEqual(await readTotals(), totals);
});

const savedPrograms = (page) =>
  page.evaluate(() => new Map(globalThis.projects.editorEntries('kafka-shore')).get('programs'));

/** Opens the link in a browser whose first project has a file of the same name. */
async function openBesideOwnCode(page) {
  await page.goto('?embed');
  await page.evaluate(() => localStorage.setItem('kafka-shore programs', '{"words.java":"// mine"}'));
  await page.goto(`./${WORD_COUNT}`);
  await button(page, 'words').click();
}

test('a link leaves the saved code alone, and a tab follows the edits of another', { tag: '@long' }, async ({
  page,
  context,
}) => {
  const editor = (tab) => tab.getByLabel('Code of words.java');
  await openBesideOwnCode(page);
  await editor(page).getByText('flatMapValues').waitFor();
  await applyCode(page, `${SOURCE}// edited`);
  await page.goto('#/');
  await page.getByText('3 of 3 brokers up').waitFor();
  await showEditor(page);
  await editor(page).getByText('// mine').waitFor();

  const other = await open(context, './');
  await button(other, 'Take over').click();
  await showEditor(other);
  await editor(other).press('End');
  await other.keyboard.insertText('!');
  await untilEqual(() => savedPrograms(page), '{"words.java":"// mine!"}');
  await button(page, 'Take over').click();
  await editor(page).getByText('// mine!').waitFor();
});

test('Open in the sandbox gives the new project the code of the link, and leaves other code alone', {
  tag: '@long',
}, async ({ page }) => {
  await openBesideOwnCode(page);
  await page.getByLabel('Code of words.java').press('ControlOrMeta+a');
  await page.keyboard.insertText('// not applied');
  await button(page, 'Open in the sandbox').click();
  await button(page, 'Open in the sandbox').waitFor({ state: 'detached' });
  await showEditor(page);
  await button(page, 'words.java').click();
  await page.getByLabel('Code of words.java').getByText('// not applied').waitFor();
  assert.equal(await savedPrograms(page), '{"words.java":"// mine"}');
});

test('Open in the sandbox keeps the code while the storage is full', { tag: '@long' }, async ({ page }) => {
  await page.goto(WORD_COUNT);
  await button(page, 'words').click();
  const editor = page.getByLabel('Code of words.java');
  await editor.press('ControlOrMeta+a');
  await page.keyboard.insertText('// not applied');
  await page.evaluate(() => {
    IDBObjectStore.prototype.put = () => {
      throw new DOMException('full', 'QuotaExceededError');
    };
  });
  await button(page, 'Open in the sandbox').click();
  await page.getByText('No project was created').waitFor();
  await editor.getByText('// not applied').waitFor();
});

test('no edge passes behind an operator of another branch', { tag: '@long' }, async ({ page }) => {
  const branch = (name) => `all.groupByKey().count(Materialized.as("${name}")).toStream().to("${name}");`;
  const source = JSON.stringify(`var all = builder.stream("a"); ${branch('b')} ${branch('c')}`);
  const actions = ['create-topic name=a partitions=1', `@1s add-streams-app name=app source=${source}`];
  await page.goto(sharedRoute(1, actions));
  await untilEqual(() => page.locator('.edges g path').count(), 4);
  await untilEqual(() => page.evaluate(countCoveredEdges), 0);
  await takePicture(page, 'flow-branches');
  await button(page, 'Open').click();
  await node(page, 'store:app/b').waitFor();
  await untilEqual(() => page.evaluate(countCoveredEdges), 0);
  await takePicture(page, 'flow-branches-open');
});

test('a standby takes over from a crashed instance', { tag: '@long' }, async ({ page }) => {
  await page.goto(WORD_COUNT);
  for (const name of ['Open', 'Instances', 'Configs']) await button(page, name).click();
  await fill(page, { 'num.standby.replicas': 'many' }, 'Save and restart');
  await waitForDialogError(page, /cannot be "many"/);
  await dialog(page).getByLabel('num.standby.replicas').fill('1');
  await button(page, 'Save and restart').click();
  await waitForDialogClose(page);
  await setSpeed(page, 10);
  await button(page, 'Add instance').click();
  await untilEqual(() => page.getByText('up to date').count(), 2);
  await button(node(page, 'client:words-1'), 'Kill').click();
  await untilEqual(() => page.getByText('active', { exact: true }).count(), 4);
  await page.getByText('was active here').first().waitFor();
  await page.getByText('was the standby').first().waitFor();
  await assertAccessible(page, 'instances and tasks');
  await button(node(page, 'client:words-2'), 'Remove').click();
  await button(page, 'Overview').click();
  await page.getByText('Kafka Streams, not running').waitFor();
});

test('a reload of a lesson keeps the effects of the last action', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/filter-and-transform');
  await sendLine(page, '7', 'payments');
  const result = node(page, 'topic:alerts').getByText('7 EUR');
  await result.waitFor();
  await waitForClock(page, 2);
  await page.reload();
  await result.waitFor();
});

test('a failed task shows no figures, which would become stale', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/aggregation-and-state-stores');
  await page.getByText('The count is 1').waitFor();
  await applyCode(page, 'builder.stream("orders").to("results");', 'spending.java');
  await page.getByText('The code was changed too early').waitFor();
  assert.equal(await page.getByText('The count is').count(), 0);
});

test('a lesson shows its application again after another lesson', { tag: '@long' }, async ({ page }) => {
  for (const [lesson, instance] of [
    ['filter-and-transform', 'audit-1'],
    ['repartitioning', 'sales-1'],
    ['filter-and-transform', 'audit-1'],
  ]) {
    await page.goto(`#/learn/${lesson}`);
    await page.locator('.topology-pane').getByText(instance, { exact: true }).waitFor();
  }
});

test('a reload keeps the configs of a stopped application, and ends a demo', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await button(page, 'Flow').click();
  await chooseInAdd(page, 'Streams application');
  await button(page, 'Configs').click();
  await fill(page, { 'commit.interval.ms': '1234' }, 'Save and run');
  await node(page, 'topic:items-sold').locator('.lane-record').first().waitFor();
  await button(page, 'Stop').click();
  await page.getByText('It will continue from its committed offsets').waitFor();
  await showTab(page, 'Terminal');
  const terminal = page.getByRole('textbox', { name: /in terminal 1$/ });
  await terminal.fill(DEMO);
  await terminal.press('Enter');
  await node(page, 'application:streams-wordcount').getByText('1 instance').waitFor({ state: 'attached' });
  await waitForClock(page, 3);

  await page.reload();
  await node(page, 'topic:streams-plaintext-input').waitFor();
  await node(page, 'client:shop').waitFor();
  // The stopped applications return when the history has been rebuilt.
  await node(page, 'application:streams-wordcount').waitFor({ state: 'attached' });
  assert.equal(await page.locator('.flow .application').getByText('1 instance').count(), 0);
  await node(page, 'application:sales').getByRole('button').first().click();
  await button(page, 'Configs').first().click();
  assert.equal(await dialog(page).getByLabel('commit.interval.ms').inputValue(), '1234');
});

test('windows accept new records after a fast run and a reload', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await button(page, 'Flow').click();
  await chooseInAdd(page, 'Streams application');

  await setSpeed(page, 100);
  await waitForClock(page, 180);
  await setSpeed(page, 1);
  await page.getByLabel('Code of sales.java').press('ControlOrMeta+a');
  await page.keyboard.insertText(
    'builder.stream("orders").groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofSeconds(10))).count();',
  );
  await button(page, 'Run').click();
  const count = node(page, 'operator:sales/count');
  await count.getByText(/\d{3} in/).waitFor();
  await page.reload();
  await count.getByText(/\d{2} in/).waitFor();
  await waitForClock(page, 4);
  assert.doesNotMatch(await count.innerText(), /dropped/);
});

test('an application does not hide a consumer group with its name', { tag: '@long' }, async ({ page }) => {
  const source = JSON.stringify('builder.stream("a").to("b");');
  const actions = [
    'create-topic name=a partitions=1',
    '@1s add-consumer group=billing topics=a',
    `@6s add-streams-app name=app application-id=billing source=${source}`,
  ];
  await page.goto(sharedRoute(1, actions));
  await button(page, 'Flow').click();
  await node(page, 'application:billing').getByText('members of another kind').waitFor();
  await node(page, 'group:billing').waitFor();
});

test('a topic in the column of an application is readable', { tag: '@long' }, async ({ page }) => {
  const source = JSON.stringify('builder.stream("b").to("c");');
  const actions = [
    'create-topic name=a partitions=1',
    'create-topic name=b partitions=1',
    '@1s add-producer name=shop topic=a rate=1',
    `add-streams-app name=copy source=${source}`,
  ];
  await page.goto(sharedRoute(1, actions));
  const application = await node(page, 'application:copy').boundingBox();
  const topic = await node(page, 'topic:a').boundingBox();
  assert.equal(topic.x, application.x);
  assert.ok(topic.width >= 250, `${topic.width}`);
});

test('on a phone, the flow runs downwards', { tag: '@long' }, async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto(SANDBOX);
  await button(page, 'Flow').click();
  await node(page, 'topic:orders').locator('.lane-record').first().waitFor();
  const tops = [];
  for (const id of ['client:shop', 'topic:orders', 'group:billing']) tops.push((await node(page, id).boundingBox()).y);
  assert.ok(tops[0] < tops[1] && tops[1] < tops[2], `${tops}`);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await node(page, 'topic:orders').locator('[data-full]').first().waitFor();
  await button(page, 'shop').press('ArrowDown');
  await node(page, 'topic:orders').locator(':focus').waitFor();
  await page.keyboard.press('v');
  await page.getByText('3 of 3 brokers up').waitFor();
});

/** Runs in the page. */
function countCoveredEdges() {
  const isCovered = (path) => {
    for (let length = 3; length < path.getTotalLength() - 3; length += 3) {
      const { x, y } = path.getPointAtLength(length).matrixTransform(path.getScreenCTM());
      if (document.elementFromPoint(x, y)?.closest('.operator, .state-store')) return true;
    }
    return false;
  };
  return [...document.querySelectorAll('.edges g path')].filter(isCovered).length;
}

async function sendLine(page, line, topic = 'lines') {
  const value = page.getByRole('form', { name: `Send to ${topic}` }).getByLabel('Value');
  await value.fill(line);
  await value.press('Enter');
}

async function applyCode(page, source, file = 'words.java') {
  await page.getByLabel(`Code of ${file}`).press('ControlOrMeta+a');
  await page.keyboard.insertText(source);
  await button(page, 'Apply and restart').click();
}
