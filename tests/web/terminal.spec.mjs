// The Terminal tab, with the commands of Kafka's quickstart and of two well-known tutorials.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { add, entries, openCode, run, waitForOutput, write } from './editor.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  broker,
  card,
  chooseInAdd,
  dialog,
  fill,
  group,
  lesson,
  pause,
  recordedTexts,
  recordTexts,
  SANDBOX,
  sharedRoute,
  showEditor,
  showTab,
  topic,
  until,
  waitUntilCaughtUp,
} from './page.mjs';

const SERVER = '--bootstrap-server localhost:9092';
const NO_TOPICS = sharedRoute(1, []);

const input = (page, number = 1) => page.getByRole('textbox', { name: new RegExp(`in terminal ${number}$`) });
const log = (page, number = 1) => page.getByRole('log', { name: `Output of terminal ${number}` });
const lines = (page, number) => log(page, number).locator('div').allTextContents();
const waitFor = (page, text, number) => log(page, number).getByText(text).first().waitFor();
const waitForPrompt = (page, number = 1) =>
  page.getByRole('textbox', { name: `Command in terminal ${number}` }).waitFor();
const split = (page) => page.getByRole('button', { name: 'Open a terminal beside this one' }).click();

async function openTerminal(page, route = NO_TOPICS) {
  await page.goto(route);
  await broker(page, 1).waitFor();
  await showTab(page, 'Terminal');
}

async function type(page, text, number) {
  await input(page, number).fill(text);
  await input(page, number).press('Enter');
}

/** Runs a command that ends by itself, and returns its output. */
async function output(page, command, number) {
  const before = (await lines(page, number)).length + command.split('\n').length;
  await type(page, command, number);
  await until(async () => (await lines(page, number)).length >= before);
  await waitForPrompt(page, number);
  return (await lines(page, number)).slice(before).join('\n');
}

async function check(page, table) {
  for (const [command, expected] of table) assert.match(await output(page, command), expected, command);
}

async function interrupt(page, number) {
  await input(page, number).press('Control+c');
  await waitForPrompt(page, number);
}

test('the quickstart of Apache Kafka works word for word', async ({ page }) => {
  await openTerminal(page);
  await check(page, [
    ['$ tar -xzf kafka_2.13-4.3.1.tgz', /^[^\n]+$/],
    ['$ cd kafka_2.13-4.3.1', /^$/],
    ['$ KAFKA_CLUSTER_ID="$(bin/kafka-storage.sh random-uuid)"', /^$/],
    ['$ bin/kafka-storage.sh format --standalone -t $KAFKA_CLUSTER_ID -c config/server.properties', /^[^\n]+$/],
    ['$ bin/kafka-server-start.sh config/server.properties', /^[^\n]*running[^\n]*$/],
    [`$ bin/kafka-topics.sh --create --topic quickstart-events ${SERVER}`, /^Created topic quickstart-events\.$/],
    [
      `$ bin/kafka-topics.sh --describe --topic quickstart-events ${SERVER}`,
      /^Topic: quickstart-events\tTopicId: \S{22}\tPartitionCount: 1\t.*\n\tTopic: quickstart-events\tPartition: 0\tLeader: 1\t/,
    ],
  ]);
  await type(page, `$ bin/kafka-console-producer.sh --topic quickstart-events ${SERVER}`);
  await type(page, 'This is my first event');
  await type(page, 'This is my second event');
  await split(page);
  await type(page, `$ bin/kafka-console-consumer.sh --topic quickstart-events --from-beginning ${SERVER}`, 2);
  await waitFor(page, 'This is my second event', 2);
  await type(page, 'And a third');
  await waitFor(page, 'And a third', 2);
  await card(page, 'Producer console-producer').getByText('3 acknowledged').waitFor();
  await takePicture(page, 'terminal');
  await assertAccessible(page, 'two terminals');
  await interrupt(page, 2);
  assert.equal((await lines(page, 2)).at(-1), 'Processed a total of 3 messages');
  await interrupt(page);
  await card(page, 'Producer console-producer').waitFor({ state: 'detached' });
});

test('a tutorial with Docker and kafkajs works in the terminal', { tag: '@long' }, async ({ page }) => {
  await openCode(page, NO_TOPICS);
  const start =
    "import { Kafka } from 'kafkajs'; const kafka = new Kafka({ clientId: 'my-app', brokers: ['localhost:9092'] });";
  await write(
    page,
    `${start} const producer = kafka.producer(); await producer.connect();
    await producer.send({ topic: 'payment-done', messages: [{ value: 'hi there' }] }); await producer.disconnect();`,
  );
  await page.getByRole('button', { name: 'consumer.ts' }).click();
  await write(
    page,
    `${start} const consumer = kafka.consumer({ groupId: 'my-app3' }); await consumer.connect();
    await consumer.subscribe({ topic: 'payment-done', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => console.log({ offset: message.offset, value: message.value.toString() }) });`,
  );
  await add(page, 'Empty program');
  await write(page, "\nthrow new Error('for user1')");
  await page.getByRole('button', { name: 'Rename' }).click();
  await fill(page, { 'File name': 'src/producer-user.ts' }, 'Rename');
  await showTab(page, 'Terminal');
  const create = `./kafka-topics.sh --create --topic quickstart-events ${SERVER}`;
  await check(page, [
    ['docker run -p 9092:9092 apache/kafka:3.7.1', /^[^\n]*running[^\n]*$/],
    ['docker ps', /^No containers are needed[^\n]*$/],
    ['docker exec -it container_id /bin/bash', /^[^\n]+$/],
    ['cd /opt/kafka/bin', /^$/],
    [create, /^Created topic quickstart-events\.$/],
    [`${create}; echo $?`, /Topic 'quickstart-events' already exists\.\n(.*\n)*1$/],
    [
      './kafka-console-consumer.sh --topic quickstart-events --from-beginning --bootstrap-ser',
      /^bootstrap-ser is not a recognized option/m,
    ],
    [
      `./kafka-topics.sh --create \\\n  --topic payment-done --partitions 3 ${SERVER}`,
      /^Created topic payment-done\.$/,
    ],
    [
      `./kafka-topics.sh --describe --topic payment-done ${SERVER}`,
      /PartitionCount: 3.*(\n\tTopic: payment-done.*){3}$/,
    ],
    ['npm install kafkajs', /^Nothing to install/],
    ['npm run produce', /^$/],
    ['npm run produce:user', /^Error: for user1\n +at producer-user.ts:2$/],
    ['node nothing.js', /^The editor has no file for "nothing.js"/],
  ]);
  await type(page, 'npm run consume');
  await waitFor(page, "{ offset: '0', value: 'hi there' }");
  await split(page);
  await type(page, 'node consumer.ts', 2);
  await waitFor(page, 'Consumer has joined the group', 2);
  await log(page).getByText('Consumer has joined the group').nth(1).waitFor();
  assert.equal(
    await group(page, 'my-app3')
      .getByRole('button', { name: /^Consumer / })
      .count(),
    2,
  );
  await interrupt(page, 2);
});

test('programs register schemas in all formats, which curl finds after a reload', { tag: '@long' }, async ({
  page,
}) => {
  await openCode(page);
  await add(page, 'Avro producer');
  await page.getByRole('button', { name: 'Run', exact: true }).click();
  await waitForOutput(page, 'schema 1: 00000000010a616c696365c413');
  await waitForOutput(page, 'Finished');
  await run(
    page,
    `const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');
    const connect = () => new SchemaRegistry({ host: 'http://localhost:8081' });
    const schemas = { JSON: '{"type":"object"}', PROTOBUF: 'syntax="proto3"; message M { string a = 1; }' };
    for (const [type, schema] of Object.entries(schemas)) {
      const { id } = await connect().register({ type, schema }, { subject: type });
      console.log(type, (await connect().decode(await connect().encode(id, { a: 'tea' }))).a);
    }`,
  );
  await waitForOutput(page, 'JSON tea');
  await waitForOutput(page, 'PROTOBUF tea');
  await page.reload();
  await broker(page, 1).waitFor();
  await showTab(page, 'Terminal');
  await check(page, [['curl localhost:8081/subjects', /^\["JSON","PROTOBUF","payments-value"\]$/]]);
});

test('a tutorial with ZooKeeper and kafka-node works in the terminal', { tag: '@long' }, async ({ page }) => {
  await openTerminal(page);
  await check(page, [
    ['brew install kafka', /^[^\n]+$/],
    ['brew services start kafka', /^[^\n]*running[^\n]*$/],
    ['zookeeper-server-start /usr/local/etc/kafka/zookeeper.properties', /^[^\n]*KRaft[^\n]*$/],
    ['kafka-server-start /usr/local/etc/kafka/server.properties', /^[^\n]*running[^\n]*$/],
    [
      'kafka-topics --create --zookeeper localhost:2181 --topic test',
      /^zookeeper is not a recognized option\n(.*\n)*Hint: .*--bootstrap-server/,
    ],
    [`kafka-topics --create ${SERVER} --replication-factor 1 --partitions 1 --topic test`, /^Created topic test\.$/],
    [`kafka-topics --list ${SERVER}`, /^test$/],
    [
      'kafka-console-producer --broker-list localhost:9092 --topic test',
      /^broker-list is not a recognized option\nHint: .*--bootstrap-server/m,
    ],
  ]);
  await showEditor(page);
  await add(page, 'kafka-node');
  await showTab(page, 'Terminal');
  await type(page, 'node kafka-node.ts');
  await waitFor(page, "value: 'world'");
  await waitFor(page, "{ test: { '0': 0 } }");
});

test('kafka-node in the editor prints what the real package prints', { tag: '@long' }, async ({ page }) => {
  const read = (name) => readFileSync(new URL(`../clients/kafka-node/${name}`, import.meta.url), 'utf8');
  await openCode(page, sharedRoute(1, ['create-topic name=one partitions=1', 'create-topic name=three partitions=3']));
  await topic(page, 'three').waitFor();
  await run(page, read('program.cjs'));
  await waitForOutput(page, 'Finished');
  const printed = await entries(page);
  const isHint = (line) => line.startsWith('Hint: ');
  assert.deepEqual(
    printed.filter((line) => !isHint(line)),
    [...read('program.txt').trim().split('\n'), 'Finished'],
  );
  assert.deepEqual(printed.filter(isHint), ['Hint: The topic one has no partition 1. Its last partition is 0.']);

  // The real package can commit only to ZooKeeper.
  await run(
    page,
    `const { KafkaClient, Consumer } = require('kafka-node');
    new Consumer(new KafkaClient(), [{ topic: 'one' }]).on('message', ({ value }) => console.log(value));`,
  );
  await waitForOutput(page, 'world');
  await showTab(page, 'Terminal');
  const describe = `kafka-consumer-groups.sh ${SERVER} --describe --group kafka-node-group`;
  await until(async () => /one +0 +4 +4 +0/.test(await output(page, describe)));
});

test('a terminal has history, completion and Ctrl-D, and rewinds with the clock', { tag: '@long' }, async ({
  page,
}) => {
  await openTerminal(page, sharedRoute(1, ['create-topic name=orders partitions=1']));
  await topic(page, 'orders').waitFor();
  const keys = async (text, key, expected) => {
    await input(page).pressSequentially(text);
    await input(page).press(key);
    await until(async () => (await input(page).inputValue()).endsWith(expected));
  };
  await keys('kafka-top', 'Tab', 'kafka-topics.sh ');
  await keys('--bootstrap-s', 'Tab', '--bootstrap-server ');
  await keys('', 'Tab', 'localhost:9092 ');
  await keys('--topic o', 'Tab', '--topic orders ');
  await keys('--de', 'Tab', '--de');
  await page.getByRole('option', { name: /^--describe/ }).waitFor();
  await takePicture(page, 'terminal-completion');
  await assertAccessible(page, 'completion');
  await until(
    async () =>
      (await page.getByRole('listbox').getByRole('option', { selected: true }).innerText()).startsWith('--describe') ||
      input(page).press('ArrowDown'),
  );
  await keys('', 'Tab', '--describe ');
  await input(page).press('Enter');
  await waitFor(page, 'PartitionCount: 1');
  await waitForPrompt(page);
  await keys('half', 'ArrowUp', '--describe');
  await keys('', 'ArrowDown', 'half');

  await type(page, 'cat > notes.txt');
  await type(page, 'tea');
  await input(page).press('Control+d');
  await waitForPrompt(page);
  await pause(page);
  await type(page, `kafka-console-producer.sh ${SERVER} --topic orders < notes.txt`);
  await page.getByText('The cluster is paused, and so is this command.').waitFor();
  await page.getByRole('status').getByRole('button', { name: 'Play' }).click();
  await waitForPrompt(page);
  assert.match(await output(page, `kafka-get-offsets.sh ${SERVER} --topic orders`), /^orders:0:1$/);

  await page.getByRole('slider').first().press('Home');
  await until(async () => (await lines(page)).length === 0);
  await page.getByRole('slider').first().press('End');
  await waitFor(page, 'orders:0:1');
});

test('a reload keeps files and killed brokers, and shows each consumer once', { tag: '@long' }, async ({ page }) => {
  await openTerminal(page, SANDBOX);
  await waitUntilCaughtUp(page);
  await output(page, 'echo tea > notes.txt');
  await page.getByRole('button', { name: 'Kill broker 2' }).click();
  await page.getByRole('button', { name: 'Start broker 2' }).waitFor();
  await page.addInitScript(recordTexts, '.client.gone');
  await page.reload();
  await waitUntilCaughtUp(page);
  assert.deepEqual(await recordedTexts(page), []);
  await page.getByText('2 of 3 brokers up').waitFor();
  await showTab(page, 'Terminal');
  assert.equal(await output(page, 'cat notes.txt'), 'tea');
  await page.getByRole('button', { name: 'Start broker 2' }).click();
  await page.getByText('3 of 3 brokers up').waitFor();
});

test('a click on a command in a lesson or a dialog types it', { tag: '@long' }, async ({ page, context }) => {
  await page.goto('#/learn/command-line-tools');
  await broker(page, 1).waitFor();
  await lesson(page)
    .getByRole('button', { name: /kafka-topics/ })
    .click();
  await page.keyboard.press('Enter');
  await lesson(page).getByText('1 of 1 done').waitFor();

  const sandbox = await context.newPage();
  await openTerminal(sandbox);
  await chooseInAdd(sandbox, 'Topic');
  await dialog(sandbox).getByLabel('Name', { exact: true }).fill('typed');
  await dialog(sandbox)
    .getByRole('button', { name: /--create --topic typed/ })
    .waitFor();
  await takePicture(sandbox, 'terminal-dialog');
  await dialog(sandbox)
    .getByRole('button', { name: /--create --topic typed/ })
    .click();
  await sandbox.keyboard.press('Enter');
  await topic(sandbox, 'typed').waitFor();
});

test('a phone has buttons for the keys of a terminal', { tag: '@long' }, async ({ page }) => {
  await openTerminal(page);
  await page.setViewportSize({ width: 390, height: 800 });
  await type(page, `kafka-console-producer.sh ${SERVER} --topic orders`);
  await type(page, 'tea');
  await topic(page, 'orders').waitFor();
  await page.getByRole('button', { name: 'Ctrl-C' }).click();
  await waitForPrompt(page);
  await takePicture(page, 'terminal-phone');
  await until(() => page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
});
