// A short test of the page and of the npm package in Firefox and in WebKit.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { test as base } from '@playwright/test';
import { startFirefox, startWebKit } from './browsers/start.mjs';
import { PAGE_FOLDER } from './fixtures.mjs';
import { until } from './page.mjs';
import { serve } from './server.mjs';

const PACKAGE = fileURLToPath(new URL('../../packages/npm', import.meta.url));

const readTexts = (tab, selector) =>
  // biome-ignore lint/performance/useDomNodeTextContent: only visible text counts.
  tab.evaluate((selector) => [...document.querySelectorAll(selector)].map(({ innerText }) => innerText), selector);

const waitForText = (tab, selector, pattern) =>
  until(async () => (await readTexts(tab, selector)).some((text) => pattern.test(text)));

const countAcknowledged = async (tab) => Number(/(\d+)\s+acknowledged/.exec(await readTexts(tab, 'body'))?.[1]);

async function waitForNewAcknowledgements(tab) {
  const before = await until(() => countAcknowledged(tab));
  await until(async () => (await countAcknowledged(tab)) >= before + 10);
}

/** The sum of the high watermarks on the page. */
function countRecords(tab) {
  return tab.evaluate(() =>
    [...document.querySelectorAll('[title*="high watermark"]')]
      .map(({ title }) => Number(/high watermark (\d+)/.exec(title)?.[1] ?? 0))
      .reduce((sum, offset) => sum + offset, 0),
  );
}

for (const [name, start] of Object.entries({ Firefox: startFirefox, WebKit: startWebKit })) {
  const test = base.extend({
    /** Serves a folder, and opens it in a new browser. */
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's dependencies from this pattern.
    open: async ({}, use) => {
      const { tab, close } = await start();
      let server;
      await use(async (folder) => {
        server = await serve(folder);
        await tab.goto(server.url);
        return { tab, url: server.url };
      });
      await close();
      await server?.close();
    },
  });

  test(`${name}: the cluster survives a reload and a killed broker, and a lesson opens`, async ({ open }) => {
    const { tab, url } = await open(PAGE_FOLDER);
    await waitForText(tab, '.cluster-state', /Running/);
    await waitForNewAcknowledgements(tab);

    const before = await countAcknowledged(tab);
    await tab.reload();
    // The producer counts from 0 again, so the difference is the number of older records.
    await until(async () => (await countRecords(tab)) - (await countAcknowledged(tab)) >= before);

    await tab.click('.broker .power');
    await waitForText(tab, '.broker .power', /Start/);
    await waitForNewAcknowledgements(tab);

    await tab.goto(`${url}#/learn/acks`);
    await waitForText(tab, 'body', /When a producer sends a record/);
  });

  test(`${name}: a Python consumer reads, or the editor says that it needs JSPI`, async ({ open }) => {
    const { tab } = await open(PAGE_FOLDER);
    await waitForText(tab, '.cluster-state', /Running/);
    await tab.click('.editor-toggle');
    await waitForText(tab, '.program-actions', /Run/);
    await tab.evaluate((sample) => {
      const menu = document.querySelector('.program-actions select');
      menu.value = sample;
      menu.dispatchEvent(new Event('change'));
    }, 'consumer.py');
    await tab.click('.program-actions .primary');
    const hasJspi = await tab.evaluate(() => 'Suspending' in WebAssembly);
    console.log(`${name} ${hasJspi ? 'has' : 'lacks'} JSPI`);
    await waitForText(tab, '.outputs p', hasJspi ? /^\d \d+ b'/ : /Python needs a browser with JSPI/);
  });

  test(`${name}: the sample of packages/npm/guides/browsers.md runs`, async ({ open }, testInfo) => {
    const [, sample] = /```html\n(.*?)```/s.exec(readFileSync(`${PACKAGE}/guides/browsers.md`, 'utf8'));
    cpSync(`${PACKAGE}/dist`, testInfo.outputPath('node_modules/kafka-shore/dist'), { recursive: true });
    writeFileSync(testInfo.outputPath('index.html'), sample.replace('</script>', "document.body.append('done');$&"));
    const { tab } = await open(testInfo.outputDir);
    await waitForText(tab, 'body', /^done/);
  });
}
