// Tests the course index, search, glossary, reviews and practice, and embedded and shared lessons.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { PATH } from './course.mjs';
import { takePicture, test } from './fixtures.mjs';
import { dialog, download, lesson, open, practiceAfter, tape, until, untilEqual, waitForNewRecords } from './page.mjs';

test('the index searches titles, terms and configs', async ({ page }) => {
  await page.goto('#/learn');
  await page
    .getByTitle(/\d\smin$/)
    .getByRole('link', { name: 'Log or queue?' })
    .waitFor();
  await assertAccessible(page, 'the index');
  await takePicture(page, 'index', { fullPage: true });
  const results = page.getByRole('region', { name: 'Results' });
  for (const [search, link] of [
    ['compaction', /^Log compaction and tombstones/],
    ['zookeeper', /^Tutorials from the time of ZooKeeper/],
    ['confluent-kafka', /^At-most-once delivery/],
    ['linger.ms', /^linger\.ms Batching and compression/],
  ]) {
    await page.getByRole('searchbox').fill(search);
    await results.getByRole('link', { name: link }).waitFor();
  }
  await assertAccessible(page, 'the results');
  await page.getByRole('searchbox').fill('giraffe');
  await results.getByText('0 lessons').waitFor();
});

test('terms in a lesson and on the stage open the glossary', async ({ page }) => {
  const loaded = [];
  page.on('request', (request) => request.url().includes('/lessons-') && loaded.push(request.url()));
  await page.goto('#/');
  await waitForNewRecords(page);
  assert.deepEqual(loaded, [], 'the texts load when they are needed');
  await page
    .locator('.stage-region')
    .getByRole('button', { name: /^Producers$/i })
    .click();
  await page.getByRole('note').getByRole('link', { name: 'Lesson: Records and offsets' }).click();
  await lesson(page).getByRole('button', { name: 'topic', exact: true }).click();
  await page.getByRole('note').getByText('Topic', { exact: true }).waitFor();
  await takePicture(page, 'term');
  await assertAccessible(page, 'a definition');
  for (const name of ['Learn', 'Glossary']) await page.getByRole('link', { name, exact: true }).click();
  await until(async () => (await page.getByRole('term').count()) >= 60);
  await assertAccessible(page, 'the glossary');
  await takePicture(page, 'glossary');
  assert.equal(loaded.length, 1);
});

test('a review explains each answer', async ({ page }) => {
  await page.goto('#/learn');
  // In a low window, the links to the reviews are far down.
  await page.setViewportSize({ width: 1280, height: 400 });
  await page
    .getByRole('link', { name: /^Review/ })
    .first()
    .click();
  await page.getByRole('heading', { name: 'Review' }).waitFor();
  await untilEqual(() => page.evaluate(() => scrollY), 0);
  await page.setViewportSize({ width: 1280, height: 800 });
  await page.getByRole('button', { name: 'The broker deletes it' }).click();
  await page.getByText('Not correct. That is how a queue works.').waitFor();
  await assertAccessible(page, 'a review');
  for (const name of ['It sends a new record', 'It stays in the log', '42', 'Nothing'])
    await page.getByRole('button', { name }).click();
  await page.getByText('4 of 4 correct').waitFor();
  await takePicture(page, 'review');
  await page.getByRole('link', { name: 'All lessons' }).click();
  await page.getByRole('link', { name: /^Review.*done$/ }).waitFor();
});

test('the path skips lessons that a chapter has, and a wrong prediction comes back', { tag: '@long' }, async ({
  page,
}) => {
  const link = (name, within = page) => within.getByRole('link', { name });
  const press = (name) => lesson(page).getByRole('button', { name, exact: true }).click();
  await page.goto('#/learn');
  await link(/^Consumers/, page.getByRole('region', { name: 'Kafka in one hour' })).click();
  await lesson(page).getByText('Kafka in one hour: 2 of 13').waitFor();
  await press('Show me');
  await press('Next');
  await lesson(page).getByRole('radio', { name: 'None' }).check();
  await press('Show me');
  await press('Next');
  assert.match(await link('Next lesson').getAttribute('href'), /committed-offsets\/$/);
  await lesson(page).getByLabel('Client library').selectOption('kafkajs');
  await link('Learn').click();
  await link(/^Consumers/, page.getByRole('region', { name: 'Basics' })).click();
  assert.match(await link('Next lesson').getAttribute('href'), /asynchronous-services\/$/);
  // The choice of the library is kept too.
  await lesson(page)
    .getByRole('row', { name: /^fromBeginning for auto\.offset\.reset.*false$/ })
    .waitFor();

  // The review question of the lesson waits at once, and the prediction comes back on the next day.
  assert.match(await practiceAfter(page, 0), /1 question\s+From Consumers/);
  await link('Answer the questions').click();
  await page.getByRole('button', { name: 'It stays in the log' }).click();
  assert.equal(await practiceAfter(page, 0), '');
  assert.match(await practiceAfter(page, 1), /1 question\s+From Consumers/);
  await link('Answer the questions').click();
  await page.getByText('A topic has three orders, and the group').waitFor();
  await page.getByRole('button', { name: 'All three' }).click();
  await page.getByText('1 of 1 answered').waitFor();
  await assertAccessible(page, 'practice');
  assert.match(await practiceAfter(page, 3), /1 question/);
  assert.match(await practiceAfter(page, 4), /2 questions/);
});

test('the index always leads to practice, which offers many questions in sets', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn');
  await page.getByRole('link', { name: 'Practice', exact: true }).click();
  await page.getByText('No question is waiting.').waitFor();
  await page.getByRole('link', { name: 'All lessons' }).click();
  const finished = [...PATH, 'retention'].join('\n');
  const file = { name: 'lessons.txt', mimeType: 'text/plain', buffer: Buffer.from(finished) };
  await page.getByLabel('Open a file').setInputFiles(file);
  await page.getByRole('link', { name: 'Answer the questions' }).click();
  await page.getByText('0 of 12 answered').waitFor();
  for (const question of await page.getByRole('group').all()) await question.getByRole('button').first().click();
  await page.getByRole('button', { name: 'Next questions (2 left)' }).click();
  await page.getByText('0 of 2 answered').waitFor();
});

test('only the first answer of a review counts for practice, which a file keeps', { tag: '@long' }, async ({
  page,
}) => {
  await page.goto('#/review/1');
  for (const name of ['The broker deletes it', 'It stays in the log', '42'])
    await page.getByRole('button', { name }).click();
  assert.match(await practiceAfter(page, 1), /1 question/);
  const file = await download(page, page.getByRole('button', { name: 'Save as a file' }));
  await page.evaluate(() => localStorage.clear());
  assert.equal(await practiceAfter(page, 3), '');
  await page.getByLabel('Open a file').setInputFiles(file);
  await page.getByRole('region', { name: 'Practice' }).getByText('2 questions').waitFor();
  await assertAccessible(page, 'the index with practice');
});

test('embedded pages wait for a click, run side by side, and store nothing', async ({ page, baseURL }) => {
  await page.goto('#/learn/records-and-offsets');
  await page.getByRole('textbox', { name: 'Value' }).fill('tea');
  await page.keyboard.press('Enter');
  await tape(page, 'orders-0').getByRole('button').waitFor();
  await page.getByRole('button', { name: 'Share' }).click();
  const frames = [];
  for (const what of ['lesson', 'run']) {
    frames.push(await dialog(page).getByLabel(`HTML that embeds this ${what}`).inputValue());
  }

  // The article has the same origin, so its frames could reach the visitor's storage.
  await page.route(`${baseURL}article`, (route) => route.fulfill({ contentType: 'text/html', body: frames.join('') }));
  await page.goto(`${baseURL}article`);
  const stored = () => page.evaluate(async () => [{ ...localStorage }, await indexedDB.databases()]);
  const before = await stored();
  const wasm = [];
  page.on('request', (request) => request.url().endsWith('.wasm') && wasm.push(request.url()));
  await page.reload();
  await page.locator('iframe').evaluateAll((all) => {
    for (const frame of all) Object.assign(frame.style, { width: '720px', height: '480px' });
  });
  const [embeddedLesson, embeddedRun] = [0, 1].map((index) => page.frameLocator('iframe').nth(index));
  await embeddedRun.getByRole('button').waitFor();
  assert.deepEqual(wasm, []);
  for (const frame of [embeddedLesson, embeddedRun])
    await frame.getByRole('button', { name: 'Start the Kafka cluster' }).click();
  await tape(embeddedRun, 'orders-0').getByRole('button', { name: /tea/ }).waitFor();
  await lesson(embeddedLesson).getByText('Step 1 of 2').waitFor();
  await embeddedLesson.getByRole('textbox', { name: 'Value' }).fill('tea');
  await page.keyboard.press('Enter');
  await lesson(embeddedLesson).getByRole('button', { name: 'Next' }).click();
  await lesson(embeddedLesson).getByText('Step 2 of 2').waitFor();
  await takePicture(page, 'embedded', { fullPage: true });
  assert.equal(await embeddedLesson.getByRole('navigation', { name: 'Main' }).count(), 0);
  assert.deepEqual(await stored(), before);
});

test('a teacher checks a lesson and shares it, and its text is not trusted', async ({ page, context }) => {
  await page.goto('#/learn');
  await page.getByRole('link', { name: 'Write your own lesson' }).click();
  const file = page.getByLabel('Lesson file');
  const example = await file.inputValue();
  await file.fill(example.replace('partitions=2', 'partitions=two'));
  await page.getByRole('button', { name: 'Check' }).click();
  await page
    .getByRole('alert')
    .getByText(/line 7, column/)
    .waitFor();
  await assertAccessible(page, 'the editor');
  await takePicture(page, 'editor');

  const hostile =
    '<img src=x onerror="document.title=1"> ![image](https://example.com/x.png) [link](javascript:alert(1))';
  const program = '\n## Program main.ts\n```\nconsole.log("it has", "run")\n```\n';
  await file.fill(example.replace('This text is CommonMark.', `${hostile}\ntab: code\n`) + program);
  await page.getByRole('button', { name: 'Check' }).click();
  const shared = await open(context, await page.getByLabel('Link to your lesson').inputValue());
  await lesson(shared).getByText('<img src=x').waitFor();
  assert.equal(await lesson(shared).locator('img, a[href^="javascript"]').count(), 0);
  await shared.getByLabel('Code of main.ts').getByText('console').waitFor();
  assert.equal(await shared.getByText('it has run').count(), 0);
  await shared.getByRole('button', { name: 'Run', exact: true }).click();
  await shared.getByText('it has run').waitFor();
});
