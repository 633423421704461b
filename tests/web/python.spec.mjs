// Python in the editor and in challenges. editor/test compares the adapters with the real libraries.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { add, editor, entries, openCode, output, pane, press, run, waitForOutput, write } from './editor.mjs';
import { holdRequest, takePicture, test } from './fixtures.mjs';
import {
  broker,
  card,
  clockSeconds,
  EMPTY_CLUSTER,
  group,
  highWatermarks,
  open,
  pause,
  resume,
  rows,
  setSpeed,
  sharedRoute,
  showTab,
  until,
  untilEqual,
  waitForNewRecords,
} from './page.mjs';

const TEST_TIMEOUT = { timeout: 180_000 };
const PYTHON_WASM = '**/python/pyodide-*.wasm';
const column = (page) => page.getByRole('region', { name: 'Challenge', exact: true });
const button = (within, name) => within.getByRole('button', { name, exact: true });
const hasOutput = (page, text) => output(page).getByText(text).first().waitFor(TEST_TIMEOUT);

const COUNTER = `import time
from kafka import KafkaProducer
producer = KafkaProducer(client_id="mine")
for count in range(10_000):
    stored = producer.send("orders", f"count {count}".encode(), partition=0).get()
    print("sent", count, "to offset", stored.offset)
    time.sleep(0.2)
`;

async function replaceText(page, text, replacement) {
  await editor(page).locator('.cm-line', { hasText: text }).first().click();
  await page.keyboard.press('End');
  await page.keyboard.press('Shift+Home');
  await page.keyboard.insertText(replacement);
}

test('Python is downloaded on its first use, and its consumer reads on the stage', async ({ page, context }) => {
  const requests = [];
  page.on('request', (request) => request.url().includes('/python/') && requests.push(request.url()));
  await openCode(page);
  assert.deepEqual(requests, []);
  const { requested } = await holdRequest(context, PYTHON_WASM);
  await add(page, 'Python: consumer (confluent-kafka)');
  await output(page).getByRole('progressbar').waitFor();
  await takePicture(page, 'python-download');
  await (await requested).continue();
  await waitForOutput(page, 'confluent_kafka and kafka are adapters');
  await press(page, 'Run');
  await hasOutput(page, /^\d 0 b'/);
  await button(group(page, 'python-consumer'), 'Consumer rdkafka').waitFor();
  await takePicture(page, 'python-consumer');
});

test('the records that a program has seen acknowledged are shown so, however it ends', { tag: '@long' }, async ({
  page,
}) => {
  await openCode(page, sharedRoute(1, ['create-topic name=orders partitions=300']));
  await showTab(page, 'Records');
  await add(page, 'Python: producer (confluent-kafka)');
  await press(page, 'Run');
  await hasOutput(page, /^Finished$/);
  const outcomes = async () => (await rows(page).allInnerTexts()).map((row) => /Acknowledged/.test(row) || row);
  await untilEqual(outcomes, Array(3).fill(true), 'the outcomes');

  await test.step('an exception, with more results than fit into one reply', async () => {
    const sends = 'for index in range(300): producer.send("orders", b"many", partition=index)';
    await run(page, `import kafka\nproducer = kafka.KafkaProducer()\n${sends}\nproducer.flush()\n1 / 0`);
    await hasOutput(page, 'ZeroDivisionError');
    await rows(page).filter({ hasText: 'many' }).first().waitFor();
    await untilEqual(async () => new Set(await outcomes()), new Set([true]), 'the outcomes');
  });
});

test('a challenge in Python shows the exception of the program first', async ({ page }) => {
  await page.goto('#/learn/charge-exactly-once');
  await press(page, 'Python');
  await replaceText(page, 'amount=', 'amount=order["total"] - order["discount"],');
  await button(page, 'Test my solution').click();
  const exception = column(page).getByRole('group', { name: 'Exception' });
  await exception.getByText("KeyError: 'discount'").waitFor(TEST_TIMEOUT);
  await button(exception, 'billing.py, line 26').waitFor();
  await takePicture(page, 'python-exception');
});

test('a challenge is solved in Python, and each language keeps its file', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/charge-exactly-once');
  await replaceText(page, 'amount:', 'amount: total,');
  await button(page, 'Test my solution').click();
  const exception = column(page).getByRole('group', { name: 'Exception' });
  await exception.getByText('in all 20 runs').waitFor(TEST_TIMEOUT);
  assert.match(await column(page).locator('.results').innerText(), /^ReferenceError: total is not defined\nbilling.ts/);
  await assertAccessible(page, 'an exception');

  await press(page, 'Python');
  await press(page, 'Run');
  await page.getByRole('region', { name: 'Outside system' }).getByText('charged 35 for order-3').waitFor(TEST_TIMEOUT);
  await press(page, 'bank.py (read-only)');
  await editor(page).getByText('def charge').waitFor();
  await press(page, 'billing.py');
  await button(page, 'Test my solution').click();
  await button(page, 'Run 2, failed').click(TEST_TIMEOUT);
  await button(page, 'Open this run').click();
  await page.getByText('The program has crashed, and starts again').waitFor();
  assert.equal(await exception.count(), 0);
  await takePicture(page, 'python-replay');

  await replaceText(page, 'request_id=', 'request_id=order["id"] order');
  await until(() => button(page, 'Test my solution').isVisible());
  await button(page, 'Test my solution').click(TEST_TIMEOUT);
  await column(page)
    .getByText(/could not finish: in line 27, SyntaxError/)
    .waitFor(TEST_TIMEOUT);
  await replaceText(page, 'request_id=', 'request_id=order["id"],');
  await page.reload();
  await page.getByLabel('Code of billing.py').waitFor();
  await button(page, 'Test my solution').click();
  await column(page).getByText('All 20 runs kept all guarantees').waitFor(TEST_TIMEOUT);
  await column(page).getByText('The reference solution').click();
  await column(page).getByText('from confluent_kafka import Consumer').waitFor();
  await press(page, 'JavaScript');
  await editor(page).getByText('amount: total,').waitFor();
});

test('a Python program follows the clock, and is rewound and shared', { tag: '@long' }, async ({ page, context }) => {
  await openCode(page, EMPTY_CLUSTER);
  await add(page, 'Empty Python program');
  await run(page, COUNTER);
  await hasOutput(page, 'sent 10 ');
  await card(page, 'Producer mine').waitFor();
  await pause(page);
  const [count] = await highWatermarks(page);
  const knob = page.getByRole('region', { name: 'Time', exact: true }).getByRole('slider');
  await until(async () => {
    await knob.press('ArrowLeft');
    return (await highWatermarks(page))[0] < count - 2;
  });
  await resume(page);
  await waitForOutput(page, `sent ${count + 3} to offset ${count + 3}`);

  await pause(page);
  await page.getByRole('button', { name: 'Share' }).click();
  const shared = await open(context, await page.getByLabel('Link to this run').inputValue());
  await page.keyboard.press('Escape');
  await rows(shared)
    .filter({ hasText: `count ${count + 2}` })
    .waitFor();
  await shared.close();

  await resume(page);
  await setSpeed(page, 100);
  const before = await clockSeconds(page);
  const source = 'import time, datetime\nstart = datetime.datetime.now()\ntime.sleep(600)\n';
  await run(page, `${source}print("slept", round((datetime.datetime.now() - start).seconds / 60), "minutes")`);
  await hasOutput(page, 'slept 10 minutes');
  assert.ok((await clockSeconds(page)) >= before + 600);
});

test('a Python consumer outlasts the loss of a broker, and Stop ends any loop', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  await add(page, 'Python: consumer (kafka-python)');
  await press(page, 'Run');
  await hasOutput(page, /^\d 0 b'/);
  await broker(page, 1).getByRole('button', { name: 'Kill' }).click();
  const ends = await highWatermarks(page);
  await setSpeed(page, 10);
  await until(async () => {
    const read = (await entries(page)).map((entry) => entry.split(' ').map(Number));
    return ends.every((end, index) => read.some(([partition, offset]) => partition === index && offset > end + 5));
  });
  await run(page, 'print("looping")\nwhile True: pass');
  await hasOutput(page, 'looping');
  await waitForNewRecords(page, await highWatermarks(page));
  await press(page, 'Stop');
  await waitForOutput(page, /^Stopped$/);
});

test('an error of Python has only the lines of the user, and names what is missing', { tag: '@long' }, async ({
  page,
}) => {
  await openCode(page, EMPTY_CLUSTER);
  await add(page, 'Empty Python program');
  const consumer = 'from kafka import KafkaConsumer\nconsumer = KafkaConsumer()\n';
  const settings = '{"bootstrap.servers": "localhost:9092", "group.id": "shop"}';
  const confluent = `from confluent_kafka import *\nconsumer = Consumer(${settings})\n`;
  for (const [source, expected] of [
    [`${consumer}def read():\n  consumer.commit()\nread()`, /line 5, in <module>.*line 4, in read.*Requires group_id/s],
    [`${consumer}consumer.metrics()`, /no attribute 'metrics'.*adapter with the usual parts of kafka-python/s],
    ['import confluent_kafka.schema_registry', /schema_registry'.*adapter with the usual parts of confluent-kafka/s],
    ['import confluent_kafka as it\nit.Producer({"linger": 1})', /not have the configuration property "linger"/],
    [`${confluent}consumer.subscribe(["a"])\nconsumer.assign([TopicPartition("a", 0)])`, /assign.* after subscribe/],
    [`${confluent}consumer.close()\nconsumer.unsubscribe()`, /RuntimeError: Consumer closed/],
    ['import requests', /can import confluent_kafka, kafka and the standard library/],
    ['import asyncio\nasyncio.run(None)', /asyncio does not run in this tab/],
    ['import kafka\nkafka.KafkaProducer(client_id="x" * 40000)', /clientId has 40000 characters/],
    ['try: raise ValueError("x" * 6000)\nfinally: {}["last"]', /KeyError: 'last'/],
    ['input()', /has no standard input/],
    ['def endless(): endless()\nendless()', /RecursionError/],
    ['print(1\n', /SyntaxError: '\(' was never closed/],
  ]) {
    await run(page, source);
    const failure = output(page).locator('.failed');
    await failure.waitFor(TEST_TIMEOUT);
    const text = await failure.innerText();
    assert.match(text, expected);
    assert.doesNotMatch(text.replaceAll('File "program.py"', ''), /File "|\/lib\//);
    await failure.getByRole('button', { name: /^line \d$/ }).waitFor();
  }
  await takePicture(page, 'python-traceback');
});

test('Python reaches nothing but the cluster', { tag: '@long' }, async ({ page, baseURL, allowErrors }) => {
  // The browser logs each blocked request as a console error.
  allowErrors();
  await openCode(page, EMPTY_CLUSTER);
  await add(page, 'Empty Python program');
  await run(
    page,
    `import js
from pyodide.ffi import run_sync
evaluate = js.queueMicrotask.constructor
print("origin", evaluate("return origin")())
for code in ["fetch('${baseURL}')", "caches.open('kafka-shore python')", "indexedDB.databases()"]:
    try:
        run_sync(evaluate("return " + code)())
        print("works")
    except Exception:
        print("fails")`,
  );
  await hasOutput(page, 'Finished');
  assert.deepEqual(await output(page).locator('.info').allInnerTexts(), ['origin null', 'fails', 'fails', 'fails']);
});

test('the terminal runs a Python file with its arguments', { tag: '@long' }, async ({ page }) => {
  await openCode(page, EMPTY_CLUSTER);
  await add(page, 'Empty Python program');
  await write(page, 'import sys\nprint(sys.argv)\nsys.exit(3)');
  await showTab(page, 'Terminal');
  await page.getByRole('textbox', { name: /in terminal 1$/ }).fill('python3 ./program.py "a b" c || echo failed');
  await page.keyboard.press('Enter');
  const log = page.getByRole('log', { name: 'Output of terminal 1' });
  await log.getByText("['program.py', 'a b', 'c']").waitFor(TEST_TIMEOUT);
  await log.getByText('failed', { exact: true }).waitFor();
});

test('a failed download of Python is repeated, and later ones use the cache', { tag: '@long' }, async ({
  page,
  context,
  allowErrors,
}) => {
  allowErrors();
  await context.route(PYTHON_WASM, (route) => route.abort(), { times: 1 });
  await openCode(page);
  await add(page, 'Empty Python program');
  await waitForOutput(page, 'Python could not be downloaded');
  await press(page, 'Try again');
  await waitForOutput(page, 'are adapters');

  await context.route('**/python/**', (route) => route.abort());
  await page.reload();
  await openCode(page);
  await press(page, 'program.py');
  await run(page, 'print(6 * 7)');
  await hasOutput(page, '42');
});

test('a browser without JSPI gets the versions that have it, and JavaScript', { tag: '@long' }, async ({ page }) => {
  await page.addInitScript(() => delete WebAssembly.Suspending);
  await page.goto('#/learn/charge-exactly-once');
  await press(page, 'Python');
  await press(page, 'Run');
  await waitForOutput(page, 'Chrome or Edge 137, Firefox 153, Safari 27');
  await takePicture(page, 'python-without-jspi');
  await press(page, 'Open it in JavaScript');
  await untilEqual(() => pane(page).getByRole('heading', { level: 2 }).innerText(), 'billing.ts');
});
