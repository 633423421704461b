// The page of `--ui`, with real clients.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { HOSTS, startHost } from '../../packages/npm/test/serve.mjs';
import { install, JAVA, NODE, PYTHON, SPRING, startClient, startService } from '../clients/toolchains.mjs';
import { freePort } from '../oracle/brokers.mjs';
import { assertAccessible } from './appearance.mjs';
import { test as base, PAGE_FOLDER, takePicture } from './fixtures.mjs';
import { assertInSight, assertLayout } from './layout.mjs';
import {
  assigned,
  card,
  dialog,
  fact,
  group,
  panel,
  rows,
  showGroup,
  showTab,
  tape,
  toolbar,
  until,
  untilEqual,
} from './page.mjs';

const LONG = { tag: '@long' };

/** Each program has the producer `shop` and the consumer `biller`. For each line N, it sends N records to `orders`. */
const SHOPS = {
  kafkajs: { client: [NODE, 'kafkajs/shop.mjs'], software: /kafkajs/, isIdempotent: false },
  librdkafka: {
    client: [PYTHON, 'confluent-kafka/shop.py'],
    software: /confluent-kafka-python 2/,
    isIdempotent: false,
  },
  Java: { client: [JAVA, 'java/Shop.java'], software: /apache-kafka-java 4\.3\.1/, isIdempotent: true },
};

const test = base.extend({
  /** Starts processes, and stops them after the page has gone. */
  processes: async ({ page }, use) => {
    const home = mkdtempSync(join(tmpdir(), 'shore-live-'));
    const stops = [];
    await use({
      home,
      async host(name, options) {
        const host = await startHost(name, options.split(' '), { SHORE_PAGE: PAGE_FOLDER, HOME: home });
        stops.unshift(host.stop);
        return host;
      },
      async spring({ bootstrap }, faults) {
        install([SPRING, 'spring/Shop.java']);
        const service = await startService([SPRING, 'spring/Shop.java'], { BOOTSTRAP: bootstrap, FAULTS: faults });
        stops.unshift(service.stop);
      },
      shop(name, { bootstrap }) {
        install(SHOPS[name].client);
        const child = startClient(SHOPS[name].client, { BOOTSTRAP: bootstrap });
        stops.unshift(() => child.kill('SIGKILL'));
        const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
        child.stderr.resume();
        return async (count) => {
          child.stdin.write(`${count}\n`);
          assert.ok((await lines.next()).value, `${name} has ended`);
        };
      },
    });
    await page.close();
    for (const stop of stops) await stop();
    rmSync(home, { recursive: true });
  },
});

/** Poses as the broker, and redirects the page's messages. Returns the paths and the headers of all requests. */
async function takePort(url) {
  const html = readFileSync(join(PAGE_FOLDER, 'index.html'), 'utf8').replace('<html', '<html data-start="0"');
  const seen = [];
  const server = createServer((request, response) => {
    seen.push(request.url, ...request.rawHeaders);
    response.writeHead(request.method === 'GET' ? 200 : 307, { Connection: 'close', Location: '/planted' }).end(html);
  }).listen(new URL(url).port, '127.0.0.1');
  await until(() => seen.filter((text) => text === '/api/messages').length > 1);
  await new Promise((resolve) => server.close(resolve));
  return seen;
}

/** The sum of the committed offsets on the members' cards. */
async function committed(page) {
  const texts = await assigned(page, 'billing').getByTitle('The committed offset', { exact: true }).allInnerTexts();
  return texts.reduce((sum, text) => sum + Number(text), 0);
}

for (const [host, name, details] of [
  ['native', 'kafkajs', {}],
  ['native', 'librdkafka', LONG],
  ['native', 'Java', LONG],
  ['npx', 'librdkafka', LONG],
]) {
  test(
    `${host}: the page shows what ${name} has done, and makes its request fail`,
    details,
    async ({ page, processes }) => {
      const { software, isIdempotent } = SHOPS[name];
      const broker = await processes.host(host, '--port 0 --ui --topic orders:2');
      await page.goto(broker.fields.ui);
      await page.getByText('No client has connected yet').waitFor();
      await page.locator('mark', { hasText: broker.bootstrap }).waitFor();

      const send = processes.shop(name, broker);
      await send(30);
      await card(page, 'Producer shop').getByText(software).waitFor();
      await card(page, 'Producer shop').getByText('acks=all').waitFor();
      await untilEqual(() => committed(page), 30);
      await page.getByRole('button', { name: 'Producer shop' }).click();
      await untilEqual(() => fact(page, 'Records since start').innerText(), '30');
      assert.match(await fact(page, 'Idempotence').innerText(), isIdempotent ? /^On/ : /^Off/);
      await showGroup(page, 'billing');
      await panel(page)
        .getByRole('row', { name: /biller joined.* m?s$/ })
        .first()
        .waitFor();
      await page.getByRole('tab', { name: /^Advice/ }).click();
      await page.getByText('17 passed checks').waitFor();
      await assertInSight(tape(page, 'orders-1'), 'the stage above empty advice');

      await showTab(page, 'Records');
      // The batch of the other partition can be the newer one, and the list renders only the rows in sight.
      await page.getByRole('searchbox').fill('order 29');
      await rows(page).filter({ hasText: '<b>order 29</b>' }).click();
      await page.getByRole('searchbox').clear();
      await panel(page)
        .getByText(/Appended by broker 1.*from shop.*Fetched by biller.*Committed past by billing/)
        .waitFor();
      await takePicture(page, `live-${name}`);

      await showTab(page, 'Requests');
      await page.getByRole('searchbox').fill('Produce');
      await rows(page)
        .filter({ hasText: /Produce v/ })
        .filter({ hasNotText: 'InitProducerId' })
        .first()
        .click();
      await panel(page).getByRole('combobox').selectOption({ label: 'The connection breaks before the response' });
      await panel(page).getByRole('button', { name: 'Make this fail' }).click();
      await dialog(page).getByRole('button').last().click();
      await toolbar(page).getByRole('button', { name: '1 fault active' }).waitFor();
      await send(1);
      await untilEqual(() => committed(page), isIdempotent ? 31 : 32);
      await page.getByRole('tab', { name: /^Advice/ }).click();
      await page.getByText(isIdempotent ? '17 passed checks' : 'Retries of shop wrote 1 record twice').waitFor();
    },
  );
}

test(
  'the page reconnects to a restarted broker, and reads its files',
  LONG,
  async ({ page, processes, allowErrors }) => {
    allowErrors();
    const options = `--port ${await freePort()} --ui ${await freePort()} --data ${processes.home}/data --topic orders:1`;
    const first = await processes.host('native', options);
    const send = processes.shop('kafkajs', first);
    await page.goto(first.fields.ui);
    await send(20);
    await untilEqual(() => committed(page), 20);
    await first.stop();
    await page.getByRole('status').getByText('Not connected').waitFor();
    const stolen = await takePort(first.fields.ui);
    const key = stolen.findLast((text) => text.startsWith('Bearer'));
    assert.ok(!stolen.includes('/planted'));
    assert.ok(!stolen.join().includes(new URL(first.fields.ui).searchParams.get('token')), stolen.join());

    const { origin } = new URL((await processes.host('native', options)).fields.ui);
    assert.equal((await fetch(`${origin}/api/advice`, { headers: { Authorization: key } })).status, 403);
    await send(5);
    await untilEqual(() => committed(page), 25);
    await card(page, 'Consumer biller').getByText('probably kafkajs').waitFor();
    await page.getByRole('link', { name: 'Topics' }).click();
    await page.getByRole('link', { name: 'orders', exact: true }).click();
    await page.getByText('25 records', { exact: true }).waitFor();
    await page.getByText('<b>order 24</b>').waitFor();
  },
);

test('a test shows its cluster, without markers and compacted records in the lag', LONG, async ({ page }) => {
  process.env.SHORE_PAGE = PAGE_FOLDER;
  const { KafkaShore } = await import('../../packages/npm/dist/node.js');
  const shore = await KafkaShore.create({ config: { 'log.cleaner.backoff.ms': 100 } });
  try {
    const configs = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' };
    await shore.createTopic('orders', { configs });
    await shore.actions.resetOffsets({ group: 'billing', topic: 'orders', offset: 0 });
    const producer = shore.kafka({ clientId: '<img src=x>' }).producer({ transactionalId: 'shop' });
    await producer.connect();
    for (const key of 'aaaab') {
      const transaction = await producer.transaction();
      await transaction.send({ topic: 'orders', messages: [{ key, value: 'two apples' }] });
      await transaction.commit();
      await shore.sleep(300);
    }
    await until(async () => (await shore.records('orders')).length === 2);
    await page.goto(await shore.ui());
    await page.getByRole('button', { name: 'Producer <img src=x>' }).waitFor();
    await showGroup(page, 'billing');
    await untilEqual(
      () => panel(page).locator('tbody tr').first().locator('td').allInnerTexts(),
      ['orders-0', '0', '10', '2'],
    );
    await assertAccessible(page, 'the live page');

    const consumer = shore.kafka({ logLevel: 0 }).consumer({ groupId: 'stuck' });
    await consumer.connect();
    await consumer.subscribe({ topics: ['orders'], fromBeginning: true });
    await consumer.run({ autoCommit: false, eachMessage: async () => {} });
    await group(page, 'stuck').getByText('lag 2, no commit').waitFor();
    await consumer.disconnect();
    await group(page, 'stuck').getByText('No consumers. Nothing is committed.').waitFor();

    assert.equal(await page.getByRole('button', { name: /^(Pause|Share|Code)$/ }).count(), 0);
    const [simulator] = await Promise.all([
      page.context().waitForEvent('page'),
      page.getByRole('link', { name: 'Learn' }).click(),
    ]);
    await simulator.getByText('Kafka in one hour').first().waitFor();
  } finally {
    await page.close();
    await shore.close();
  }
});

test('the first screen shows what a Spring service does, and where it is stuck', LONG, async ({ page, processes }) => {
  test.slow();
  const broker = await processes.host('native', '--port 0 --ui');
  await page.setViewportSize({ width: 1366, height: 768 });
  await page.goto(broker.fields.ui);
  await processes.spring(broker, 'stuck');
  const stuck = page.getByRole('button', { name: /^inventory stuck lag/ });
  await stuck.waitFor({ timeout: 120_000 });
  const row = (name) => page.getByRole('row').filter({ has: page.getByRole('rowheader', { name }) });
  assert.match(await row(/^shop.orders.created/).innerText(), /4 topics.*\d dead letter.*billing.*order-analytics/s);
  assert.match(await row(/^order-analytics/).innerText(), /4 internal topics/);
  assert.match(await row(/^shop.payments/).innerText(), /^shop-service-producer-\*\s+shop.payments.completed/);
  assert.equal(await page.locator('.service tbody tr').count(), 9);
  await assertInSight(page.locator('.service tbody tr, .service-findings li'), 'the overview');
  await assertLayout(page, 'the overview');
  await assertAccessible(page, 'the overview');
  await takePicture(page, 'live-overview');
  await page.getByRole('button', { name: 'Show the record' }).click();
  await panel(page).getByText('two', { exact: true }).waitFor();
  await page.keyboard.press('Escape');

  await toolbar(page).getByRole('button', { name: 'Brokers' }).click();
  await page.getByRole('button', { name: 'Show shop.orders.created', exact: true }).click();
  await group(page, 'order-analytics').getByRole('article').getByText('2 threads').waitFor();
  const heights = await page.locator('.real-name:visible').evaluateAll((names) => names.map((it) => it.offsetHeight));
  assert.ok(heights.length > 20 && Math.max(...heights) < 24, `each name takes one line: ${heights}`);
  await assertInSight(page.locator('.producers .client:visible'), 'the producers');
  await assertLayout(page, 'the brokers');
  await takePicture(page, 'live-brokers');
  await toolbar(page).getByRole('button', { name: 'Flow' }).click();
  await assertInSight(page.locator('.flow').getByRole('button', { name: 'billing', exact: true }), 'Flow');
  await takePicture(page, 'live-flow');
});

test('the pages of a running broker offer nothing that only the Sandbox has', LONG, async ({ page, processes }) => {
  const broker = await processes.host('native', '--port 0 --ui');
  await page.goto(`${broker.fields.ui}#/schemas`);
  await page.getByText('--schema-registry PORT').waitFor();
  await page.getByRole('link', { name: 'Security', exact: true }).click();
  await page.getByRole('heading', { name: 'Listeners' }).waitFor();
  assert.equal(await page.getByRole('button', { name: 'Open a secured cluster' }).count(), 0);
});

for (const host of ['native', 'npx']) {
  test(
    `${host}: a record that is too large for a request is reported as that`,
    LONG,
    async ({ page, processes, allowErrors }) => {
      allowErrors();
      const broker = await processes.host(host, '--port 0 --ui --topic orders:1');
      await page.goto(`${broker.fields.ui}#/topics/orders`);
      await page.getByRole('button', { name: 'Send a record' }).click();
      await dialog(page)
        .getByRole('textbox', { name: 'Value', exact: true })
        .fill('x'.repeat(5 << 20));
      await dialog(page).getByRole('button', { name: 'Send', exact: true }).click();
      await dialog(page).getByText('This is too large for one request').waitFor();
    },
  );
}

test('one command opens a failed run of explore', LONG, async ({ page }) => {
  const { explore } = await import('../../packages/npm/dist/node.js');
  const { default: example } = await import('../../packages/npm/examples/retry-duplicates.mjs');
  const error = await explore({ timeout: 60_000 }, (shore) => example(shore, { isFixed: false })).catch((it) => it);
  const [node, cli] = HOSTS.npx.program;
  const words = error.message.split('npx kafka-shore ').at(-1).split(' ');
  const server = spawn(node, [cli, ...words], { env: { ...process.env, SHORE_PAGE: PAGE_FOLDER } });
  try {
    const [line] = await once(createInterface(server.stdout), 'line');
    await page.goto(line.split(' ').at(-1));
    await page
      .getByRole('region', { name: /^Topic / })
      .first()
      .waitFor();
    assert.match(page.url(), /#\/run\//);
  } finally {
    await page.close();
    server.kill();
  }
});
