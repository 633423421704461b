// The editor: programs, their sandbox, their samples and their lessons.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import axe from 'axe-core';
import { axeViolations, lowContrastText } from './appearance.mjs';
import { add, editor, entries, openCode, output, press, run, pane, waitForOutput, write } from './editor.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  addTopic,
  broker,
  card,
  clock,
  EMPTY_CLUSTER,
  fill,
  group,
  highWatermarks,
  lesson,
  open,
  panel,
  pause,
  resume,
  rows,
  SANDBOX,
  showEditor,
  showTab,
  topic,
  until,
  untilEqual,
  waitForFocus,
  waitForNewRecords,
} from './page.mjs';

const pressInLesson = (page, name) => lesson(page).getByRole('button', { name, exact: true }).click();
const predict = (page) => lesson(page).getByRole('radio').first().check();
const members = (page, name) => group(page, name).getByRole('button', { name: /^Consumer / });
const acknowledged = async (page, name) =>
  Number((await card(page, `Producer ${name}`).innerText()).match(/(\d+) acknowledged/)[1]);

const KAFKA =
  "import { Kafka } from 'kafkajs'; const kafka = new Kafka({ clientId: 'mine', brokers: ['anywhere:1'] });";
const COUNTER = `${KAFKA}
  const producer = kafka.producer();
  await producer.connect();
  for (let count = 0; ; count += 1) {
    const [{ baseOffset }] = await producer.send({ topic: 'orders', messages: [{ partition: 0, value: 'count ' + count }] });
    console.log('sent %d to offset %s', count, baseOffset);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }`;

/** Edits the shown program and runs it. The editor renders only visible lines, so a copy event reads the source. */
async function runWithEdit(page, before, after) {
  await editor(page).press('Control+A');
  const source = await editor(page).evaluate((content) => {
    const clipboardData = new DataTransfer();
    content.dispatchEvent(new ClipboardEvent('copy', { clipboardData, bubbles: true }));
    return clipboardData.getData('text/plain');
  });
  assert.ok(source.includes(before), source);
  await run(page, source.replace(before, after));
}

test('the Upstash samples run in the sandbox', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  await add(page, 'Upstash reader');
  await press(page, 'Run');
  await waitForOutput(page, 'There is no topic ulysses');
  await add(page, 'Upstash writer');
  await press(page, 'Run');
  await waitForOutput(page, 'offset 4');
  await press(page, 'reader.ts');
  await press(page, 'Run');
  await waitForOutput(page, 'mild morning air');
});

test('a missing URL and a missing partition get a hint', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  await add(page, 'Empty program');
  await run(page, `new (require('@upstash/kafka').Kafka)({ url: '<UPSTASH_KAFKA_REST_URL>' });`);
  await waitForOutput(page, '@upstash/kafka needs a URL');
  await run(
    page,
    `
    const { KafkaClient, Consumer } = require('kafka-node');
    new Consumer(new KafkaClient(), [{ topic: 'orders', partition: 70 }]).on('error', console.log);`,
  );
  await waitForOutput(page, 'Hint: The topic orders has no partition 70.');
});

test('the editor is loaded when it is opened, and keeps its programs', { tag: '@long' }, async ({ page }) => {
  const loaded = [];
  page.on('request', (request) => request.url().includes('/editor/') && loaded.push(request.url()));
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  assert.deepEqual(loaded, []);
  await showEditor(page);
  await editor(page).waitFor();
  await waitForFocus(page, 'Code');
  assert.match(loaded.join(), /^[^,]*\/pane-\w+\.js$/);

  await add(page, 'Empty program');
  await press(page, 'Run');
  await waitForOutput(page, 'Finished');
  await write(
    page,
    `
    import { Kafka, type Admin } from 'kafka-shore';
    const admin: Admin = new Kafka({ brokers: [] }).admin();
    const unchecked: number = Buffer.from('tea').toString('hex');
    process.once('SIGTERM', () => admin.disconnect());
    await admin.connect();
    console.log({ unchecked, isSame: require('kafkajs').Kafka === Kafka }, (await admin.listTopics()).includes('orders'));
    await admin.disconnect();`,
  );
  // In the editor, the page's shortcut keys type ordinary characters.
  await page.keyboard.type(' // u?,');
  await page.keyboard.press('Control+Enter');
  await waitForOutput(page, 'Finished');
  assert.deepEqual(await entries(page), ["{ unchecked: '746561', isSame: true } true", 'Finished']);

  await run(
    page,
    `
    console.time('wait'); await new Promise(setImmediate); console.timeEnd('wait');
    console.count(); console.count(); console.assert(true, 'right'); console.assert(false, 'wrong');`,
  );
  await waitForOutput(page, 'Finished');
  assert.match(
    (await entries(page)).join('|'),
    /^wait: [\d.]+ms\|default: 1\|default: 2\|Assertion failed: wrong\|Finished$/,
  );

  // Acknowledged records survive a reload, and so does the program's source.
  await run(page, COUNTER.replace('orders', 'counts'));
  await waitForOutput(page, 'sent 2 ');
  const offset = Number((await entries(page)).at(-1).split(' ').at(-1));
  await page.reload();
  const end = () =>
    topic(page, 'counts')
      .getByTitle(/high watermark/)
      .getAttribute('title');
  await until(async () => Number((await end()).match(/high watermark (\d+)/)[1]) > offset);
  await showEditor(page);
  await press(page, 'program.ts');
  assert.match(await editor(page).innerText(), /sent %d/);
  assert.equal(await card(page, 'Producer mine').count(), 0);
  await press(page, 'Delete');
  await fill(page, {}, 'Delete');
  const programs = () => pane(page).getByRole('group').getByRole('button').allInnerTexts();
  await untilEqual(programs, ['producer.ts', 'consumer.ts']);
});

test('an error of a program points to its line', { tag: '@long' }, async ({ page }) => {
  await openCode(page, EMPTY_CLUSTER);
  const types = `${KAFKA}\ninterface Order {\n  item: string\n}\n`;
  for (const [fifthLine, error] of [
    ['const order = null as Order; order.item', /^TypeError/],
    ['const = 1', /^SyntaxError/],
    ['let twice; let twice', /^SyntaxError/],
    ["setTimeout(() => { throw new Error('later') }, 10)", /^Error: later/],
    ["import fs from 'fs'; fs.open()", /no module 'fs'/],
    [
      "const p = kafka.producer(); await p.connect(); await p.send({ topic: 'no name', messages: [{ value: '' }] })",
      /^KafkaJS/,
    ],
  ]) {
    await run(page, `${types}${fifthLine}\n// The end`);
    await waitForOutput(page, error);
    assert.match((await entries(page)).at(-1), / line 5$/);
    assert.equal(await editor(page).locator('.has-error').innerText(), fifthLine);
  }
  await press(page, 'line 5');
  await page.keyboard.type('// ');
  await press(page, 'Run');
  await waitForOutput(page, 'Finished');

  // The consumer catches the error of a handler, and the program keeps running while the consumer restarts.
  await run(
    page,
    `${KAFKA}
    const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'picky', retry: { retries: 0 } })];
    await producer.connect(); await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] }); await producer.disconnect();
    await consumer.connect(); await consumer.subscribe({ topic: 'orders', fromBeginning: true }); let tries = 0;
    await consumer.run({ eachBatch: async () => { if (tries++ === 0) throw new Error('no tea'); console.log('second try') } });`,
  );
  await waitForOutput(page, 'Error: no tea line 5');
  await waitForOutput(page, 'second try');
});

test('a producer and two consumers run side by side on the stage', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  await add(page, 'Producer with keys');
  await press(page, 'Run');
  await waitForOutput(page, 'user4 goes');
  const [first, ...others] = (await entries(page)).slice(0, 4).map((entry) => entry.at(-1));
  assert.deepEqual([first, others[0], others.toSorted()], ['0', '0', ['0', '1', '2']]);
  await card(page, 'Producer my-app').getByText('payment-done').waitFor();
  await press(page, 'consumer.ts');
  await runWithEdit(page, 'quickstart-events', 'payment-done');
  await waitForOutput(page, "value: 'paid'");
  await waitForOutput(page, "[Consumer] Consumer has joined the group { 'payment-done': [ 0, 1, 2 ] }");
  await add(page, 'Consumer');
  await runWithEdit(page, 'quickstart-events', 'payment-done');
  await waitForOutput(page, "value: 'paid'");
  for (const name of ['my-app-2', 'my-app-3']) {
    await card(page, `Consumer ${name}`)
      .getByText(/lag 0$/)
      .filter({ visible: true })
      .first()
      .waitFor();
  }

  // The programs keep running while another tab is shown. Requests carry the card names, which anchor the animations.
  await page.getByRole('tab', { name: 'Requests' }).click();
  await page.getByRole('button', { name: 'Empty fetches and heartbeats' }).click();
  await page.getByLabel('Filter requests').fill('my-app-3');
  await rows(page).filter({ hasText: 'Fetch' }).first().waitFor();
  await showEditor(page);

  // The ledger has the records of programs.
  await showTab(page, 'Records');
  await page.getByLabel('Filter records').fill('paid');
  await rows(page)
    .filter({ hasText: /my-app.*payment-done-0.*paid.*Acknowledged/ })
    .first()
    .waitFor();
  await showEditor(page);

  await pause(page);
  await page.evaluate(axe.source);
  for (const [width, height] of [
    [390, 844],
    [1440, 900],
  ]) {
    await page.setViewportSize({ width, height });
    await output(page).scrollIntoViewIfNeeded();
    for (const colorScheme of ['light', 'dark']) {
      await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
      await takePicture(page, `code-${width}-${colorScheme}`);
      assert.deepEqual(await page.evaluate(lowContrastText), []);
    }
    assert.deepEqual(await page.evaluate(axeViolations), []);
    await until(() => page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  }
  await resume(page);

  // Run restarts the program, and Stop ends only the shown program.
  await runWithEdit(page, 'my-app3', 'others');
  await members(page, 'others').waitFor();
  await until(async () => (await members(page, 'my-app3').count()) === 1);
  await press(page, 'Stop');
  await waitForOutput(page, /^Stopped$/);
  await members(page, 'others').waitFor({ state: 'detached' });
  await members(page, 'my-app3').click();
  await panel(page).getByRole('button', { name: 'Kill' }).click();
  await press(page, 'consumer.ts');
  await waitForOutput(page, 'Stopped: a client of the program has crashed');

  await add(page, 'Custom partitioner');
  await press(page, 'Run');
  await waitForOutput(page, 'Finished');
  assert.match(
    (await entries(page)).join('\n'),
    /^reseller goes to partition 2\n(user\d goes to partition [01]\n){3}Finished$/m,
  );
});

test('rewinding replays a program, and a fork stops it', async ({ page, context }) => {
  await openCode(page, EMPTY_CLUSTER);
  const bar = page.getByRole('region', { name: 'Time', exact: true });
  const knob = bar.getByRole('slider');
  const rewindBelow = async (count) => {
    while ((await acknowledged(page, 'mine')) >= count) {
      const before = await clock(page);
      await knob.press('ArrowLeft');
      await until(async () => (await clock(page)) !== before);
    }
  };
  await run(page, COUNTER);
  await waitForOutput(page, 'sent 15 ');
  await pause(page);
  const count = await acknowledged(page, 'mine');
  await rewindBelow(count - 3);
  const [rewound] = await highWatermarks(page);
  assert.ok(rewound > 0 && rewound < count, `${rewound} of ${count} records`);
  // One response may have been in flight during the pause.
  assert.ok((await entries(page)).length <= count + 1);

  // The program notices nothing: no record is lost or sent again.
  await resume(page);
  await waitForOutput(page, `sent ${count + 3} `);
  for (const [index, entry] of (await entries(page)).entries()) {
    assert.equal(entry, `sent ${index} to offset ${index}`);
  }

  // A shared run has the records of the program.
  await pause(page);
  await page.getByRole('button', { name: 'Share' }).click();
  const shared = await open(context, await page.getByLabel('Link to this run').inputValue());
  await page.keyboard.press('Escape');
  await shared.getByText(/^Replayed the run/).waitFor();
  await rows(shared)
    .filter({ hasText: `count ${count + 2}` })
    .waitFor();
  await shared.close();

  await rewindBelow(count);
  await bar.getByRole('button', { name: 'Fork from here' }).click();
  await page.getByText(/Run 2 started at .* The running programs have stopped/).waitFor();
  await waitForOutput(page, 'Stopped: the cluster continued in run 2');
  await card(page, 'Producer mine').waitFor({ state: 'detached' });

  // The first branch has recorded the program's frames, so it can replay them without the code.
  await untilEqual(() => page.frames().length, 1);
  await bar.getByLabel('Run', { exact: true }).selectOption({ index: 0 });
  assert.ok((await acknowledged(page, 'mine')) < count);
  await resume(page);
  await until(async () => (await highWatermarks(page))[0] > count + 3);
  await card(page, 'Producer mine').waitFor({ state: 'detached' });
});

test('a program keeps up with a fast cluster that loses a broker', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  await run(
    page,
    `${KAFKA}
    const consumer = kafka.consumer({ groupId: 'quick' });
    await consumer.connect();
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ partition, message }) => console.log(partition + '@' + message.offset) });`,
  );
  await waitForOutput(page, /^\d@0$/);
  await broker(page, 1).getByRole('button', { name: 'Kill' }).click();
  const ends = await highWatermarks(page);
  await page
    .getByLabel('Speed')
    .selectOption({ index: (await page.getByLabel('Speed').locator('option').count()) - 1 });
  await until(async () => {
    const read = (await entries(page)).map((entry) => entry.split('@').map(Number));
    return ends.every((end, index) => read.some(([partition, offset]) => partition === index && offset > end + 20));
  });
});

test('a program reaches nothing but the cluster', async ({ page, context, baseURL, allowErrors }) => {
  allowErrors();
  let connections = 0;
  const headers = { 'access-control-allow-origin': '*', 'content-type': 'text/javascript', connection: 'close' };
  const trap = createServer((_, response) => response.writeHead(200, headers).end());
  trap
    .on('connection', () => (connections += 1))
    .listen(0, '127.0.0.1')
    .unref();
  await once(trap, 'listening');
  const address = `http://127.0.0.1:${trap.address().port}/`;
  // The browser logs each blocked request as a console error.
  await openCode(page, EMPTY_CLUSTER);
  const attempts = {
    // The global `fetch` leads to the REST proxy, but a program can still find the browser's.
    fetch: "WorkerGlobalScope.prototype.fetch.call(self, address, { mode: 'no-cors' })",
    'fetch from the site': `WorkerGlobalScope.prototype.fetch.call(self, '${baseURL}', { mode: 'no-cors' })`,
    XMLHttpRequest: "{ const request = new XMLHttpRequest(); request.open('GET', address, false); request.send() }",
    WebSocket: "event(new WebSocket(address.replace('http', 'ws')), 'open')",
    EventSource: "event(new EventSource(address), 'open')",
    importScripts: 'importScripts(address)',
    import: "eval('import(address)')",
    font: "new FontFace('font', `url(${address})`).load()",
    worker: "event(new Worker(address), 'message')",
    'fetch in a worker':
      "event(new Worker(URL.createObjectURL(new Blob([`fetch('${address}').then(() => postMessage(1), reportError)`]))), 'message')",
    IndexedDB: "event(indexedDB.open('kafka-shore'), 'success')",
    caches: "caches.open('cache')",
    files: 'navigator.storage.getDirectory()',
    locks: 'navigator.locks.query()',
    localStorage: 'localStorage.length',
    page: 'parent.document',
    WebRTC: 'new RTCPeerConnection()',
  };
  await run(
    page,
    `
    const address = '${address}';
    const event = (target, name) => new Promise((resolve, reject) => {
      target.addEventListener(name, resolve);
      target.onerror = (error) => { error.preventDefault(); reject() };
    });
    const attempt = (name, call) => call().then(() => console.log(name, 'works'), () => console.log(name, 'fails'));
    await attempt('origin ' + origin, async () => WorkerGlobalScope.prototype.fetch.name);
    await fetch(address + 'topics');
    ${Object.entries(attempts)
      .map(([name, call]) => `await attempt('${name}', async () => ${call});`)
      .join('\n')}
    console.log('<img src="${address}">');
    setInterval(() => {}, 1000);`,
  );
  await waitForOutput(page, '<img');
  assert.deepEqual((await entries(page)).slice(0, -1), [
    'origin null works',
    ...Object.keys(attempts).map((name) => `${name} fails`),
  ]);
  assert.equal(await page.locator('iframe').getAttribute('sandbox'), 'allow-scripts');
  assert.equal(connections, 0);

  // Outside of a sandbox, the frame starts no worker. Its listener would be called before the one of this test.
  const direct = await open(context, await page.evaluate(() => assetUrl('editor/sandbox.html')));
  const workers = await direct.evaluate(async () => {
    let workers = 0;
    globalThis.Worker = class {
      constructor() {
        workers += 1;
      }
    };
    const { port1, port2 } = new MessageChannel();
    postMessage({ runtime: new ArrayBuffer(0), wasm: new ArrayBuffer(0), source: '' }, '*', [port1, port2]);
    await new Promise((resolve) => addEventListener('message', ({ ports }) => ports.length > 0 && resolve()));
    return workers;
  });
  assert.equal(workers, 0);

  // Check that the trap server does detect a connection.
  await direct.goto(address);
  assert.ok(connections > 0);
  trap.close();
});

test('a hostile program does not harm the page', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  for (const loop of ["console.log('looping'); while (true) {}", "while (true) console.log('looping')"]) {
    await run(page, loop);
    await waitForOutput(page, 'looping');
    await waitForNewRecords(page, await highWatermarks(page));
    await press(page, 'Stop');
    await waitForOutput(page, /^Stopped$/);
  }
  await run(page, 'for (let count = 0; count < 1000; count += 1) console.log(count)');
  await waitForOutput(page, 'Finished');
  assert.deepEqual((await entries(page)).slice(-3), ['249', 'Too much output: 750 left out', 'Finished']);
  for (const [source, reason] of [
    ["while (true) postMessage({ kind: 'info', text: 'flood' })", 'too many messages'],
    ['while (true) postMessage(new Uint8Array(1))', 'malformed message'],
    ['postMessage(null)', 'malformed message'],
    ['postMessage(new Uint8Array(100).fill(255)); while (true) {}', 'malformed message'],
    ['postMessage(new Uint8Array(65 << 20)); while (true) {}', 'has sent 64 MiB'],
    [`${KAFKA} for (let count = 0; count < 100; count += 1) kafka.admin().connect()`, 'too many clients'],
  ]) {
    await run(page, source);
    await waitForOutput(page, new RegExp(`^Stopped: .*${reason}`));
  }
  await waitForNewRecords(page, await highWatermarks(page));
});

test('the lesson kafkajs-clients is solved with its programs', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/kafkajs-clients');
  await broker(page, 1).waitFor();
  const consumers = ['consumer.ts', 'consumer-2.ts'];
  for (const name of consumers) {
    await press(page, name);
    await press(page, 'Run');
  }
  await pressInLesson(page, 'Next');
  await predict(page);
  await press(page, 'producer.ts');
  await press(page, 'Run');
  await waitForOutput(page, 'Finished');
  await pressInLesson(page, 'Next');
  // The lesson sees the fetch before the program prints its record.
  const withoutRecord = await until(async () => {
    const names = [];
    for (const name of consumers) {
      await press(page, name);
      if (!(await output(page).innerText()).includes('hi there')) names.push(name);
    }
    return names.length < consumers.length && names;
  });
  assert.equal(withoutRecord.length, 1);
  await press(page, withoutRecord[0]);
  await runWithEdit(page, 'my-app3', 'my-app4');
  await waitForOutput(page, "{ partition: 0, offset: '0', value: 'hi there' }");
  await pressInLesson(page, 'Next');
  await takePicture(page, 'code-lesson');
  await pressInLesson(page, 'Start over');
  await page.getByRole('dialog').getByRole('button', { name: 'Start over' }).click();
  await waitForOutput(page, 'Press Run');
  await press(page, withoutRecord[0]);
  assert.match(await editor(page).innerText(), /my-app3/, 'the programs are the original ones again');
});

test('a lesson says that a reload has stopped its programs', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/kafkajs-clients');
  const runAll = async (...names) => {
    for (const name of names) {
      await press(page, name);
      await press(page, 'Run');
    }
  };
  await broker(page, 1).waitFor();
  await runAll('consumer.ts', 'consumer-2.ts');
  await pressInLesson(page, 'Next');
  await predict(page);
  await page.reload();
  await lesson(page).getByText('Both consumers must be running').waitFor();
  await runAll('producer.ts');
  await waitForOutput(page, 'Finished');
  await runAll('consumer.ts', 'consumer-2.ts');
  await pressInLesson(page, 'Next');
});

test('the lesson partitioners is solved with its hint', { tag: '@long' }, async ({ page }) => {
  await openCode(page, '#/learn/partitioners');
  await predict(page);
  await press(page, 'Run');
  await waitForOutput(page, "{ 'payment-done': { '1': 0, '2': 0 } }");
  await press(page, 'new-shop.ts');
  await press(page, 'Run');
  await waitForOutput(page, 'user1 goes to partition 0');
  await pressInLesson(page, 'Next');
  await lesson(page).getByText('last went to partition 0, and must go to 1').waitFor();
  await pressInLesson(page, 'Hint');
  await runWithEdit(
    page,
    'kafka.producer()',
    await lesson(page)
      .getByText(/^kafka\.producer\(\{/)
      .innerText(),
  );
  await pressInLesson(page, 'Next');
});

test('the lesson serverless-and-rest is solved with its programs', { tag: '@long' }, async ({ page }) => {
  await openCode(page, '#/learn/serverless-and-rest');
  await page.getByRole('button', { name: 'Show all controls' }).click();
  await addTopic(page, 'ulysses', 3);
  await press(page, 'Run');
  await waitForOutput(page, 'Finished');
  assert.equal((await entries(page)).at(-2), 'partition 0, offset 4');
  await pressInLesson(page, 'Next');
  await predict(page);
  await press(page, 'reader.ts');
  await press(page, 'Run');
  await waitForOutput(page, 'Finished');
  assert.match(
    await output(page).innerText(),
    /^POST https:\/\/shore\/consume\/group_1\/instance_1\s+\[\].*Stately.*morning air/s,
  );
  await pressInLesson(page, 'Next');

  // The consumer has outlived its program, so it gets only a new record.
  await run(
    page,
    `
    const kafka = new (require('@upstash/kafka').Kafka)({ url: 'https://anywhere' });
    await kafka.producer().produceMany([{ topic: 'ulysses', value: { yes: 1 }, partition: 0, headers: [{ key: 'by', value: 'Molly' }] }]);
    const request = { consumerGroupId: 'group_1', instanceId: 'instance_1', topics: ['ulysses'], autoOffsetReset: 'earliest' };
    let records = [];
    while (records.length === 0) records = await kafka.consumer().consume(request);
    for (const { offset, value, headers } of records) console.log(offset, value, headers);`,
  );
  await waitForOutput(page, 'Finished');
  assert.deepEqual(await entries(page), [`5 {"yes":1} [ { key: 'by', value: 'Molly' } ]`, 'Finished']);
});
