// Takes the pictures of the README from the built page: node picture.mjs DIST
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { EXECUTABLE, FLAGS } from './chromium.mjs';
import { broker, highWatermarks, setSpeed, speedUpShop, until, waitForNewRecords, waitUntilCaughtUp } from './page.mjs';
import { serve } from './server.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const server = await serve(resolve(process.argv[2]));
const browser = await chromium.launch({ executablePath: EXECUTABLE, args: FLAGS });
for (const colorScheme of ['light', 'dark']) {
  const page = await browser.newPage({ viewport: { width: 1180, height: 900 }, deviceScaleFactor: 1.5, colorScheme });
  await page.goto(server.url);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  await speedUpShop(page, 2);
  await setSpeed(page, 5);
  await until(async () => (await highWatermarks(page)).every((offset) => offset > 12));
  // One broker is down, and the others have taken over.
  await page.getByRole('button', { name: 'Kill broker 2' }).click();
  await until(async () => (await broker(page, 2).getByRole('toolbar').count()) === 0);
  await setSpeed(page, 1);
  await page.waitForTimeout(1500);
  await page.locator('.stage').screenshot({ path: join(root, `docs/images/cluster-${colorScheme}.png`) });
  await page.close();
}
await browser.close();
await server.close();
