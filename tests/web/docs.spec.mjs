// The documentation that `cargo xtask build-docs` has built, in a subfolder of a static host.
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect as baseExpect, test } from '@playwright/test';
import { assertAccessible } from './appearance.mjs';
import { serve } from './server.mjs';

const expect = baseExpect.configure({ timeout: 60_000 });
const DIST = fileURLToPath(new URL('../../dist', import.meta.url));

let server;
test.beforeAll(async () => {
  server = await serve(DIST);
});
test.afterAll(() => server.close());

test('the search finds guides, actions, options and methods', async ({ page }) => {
  for (const [query, title] of [
    ['experiment', 'Experiment'],
    ['vitest', 'Replace kafkajs'],
    ['kill-node', 'Actions'],
    ['--memory-ceiling', 'Command-line options'],
    ["clock: 'auto'", 'Control time'],
    ['waitForRecords', 'waitForRecords'],
  ]) {
    await page.goto(`${server.url}docs/documents/Learn_Kafka.html`);
    await page.getByRole('button', { name: 'Search' }).click();
    await page.keyboard.insertText(query);
    await page
      .getByRole('dialog')
      .getByRole('link', { name: new RegExp(`^(# ?)?${title}$`) })
      .first()
      .click();
    await expect(page.getByRole('heading', { name: title }).first()).toBeInViewport();
    await expect(page.getByRole('dialog')).toBeHidden();
  }
});

test('a start page follows the theme of the page, and links to lessons that exist', async ({ page }) => {
  await page.addInitScript(() => localStorage.setItem('kafka-shore theme', 'dark'));
  await page.goto(`${server.url}docs/`);
  await page.locator('.site-menu').getByText('Start', { exact: true }).click();
  await page.locator('.site-menu').getByRole('link', { name: 'Learn Kafka' }).click();
  await expect(page.getByRole('link', { name: 'the course' })).toHaveJSProperty('href', `${server.url}#/learn`);
  await expect(page.locator('html')).toHaveCSS('color-scheme', 'dark');
  const lessons = readdirSync(`${DIST}/../lessons`, { recursive: true }).map((path) => basename(path, '.md'));
  for (const link of await page.locator('a[href*="#/learn/"]').all()) {
    expect(lessons).toContain(basename(await link.getAttribute('href')));
  }
});

test('each document fits a phone', async ({ page }) => {
  await page.setViewportSize({ width: 360, height: 800 });
  for (const name of readdirSync(`${DIST}/docs/documents`)) {
    await page.goto(`${server.url}docs/documents/${name}`);
    await expect(page.getByRole('heading', { level: 1 })).toBeVisible();
    await expect(page.locator('html'), name).toHaveJSProperty('scrollWidth', 360);
  }
});

test('each document passes axe in both themes', async ({ page }) => {
  const documents = readdirSync(`${DIST}/docs/documents`).map((name) => `documents/${name}`);
  const [firstClass] = readdirSync(`${DIST}/docs/classes`);
  for (const path of ['', ...documents, `classes/${firstClass}`]) {
    await page.goto(`${server.url}docs/${path}`);
    await expect(page.getByRole('heading', { level: 1 }).first()).toBeVisible();
    await assertAccessible(page, path);
  }
});

test('the page and the documentation link to each other', async ({ page, request }) => {
  for (const path of ['use-in-tests/', 'docs/', 'docs/documents/Learn_Kafka.html']) {
    await page.goto(server.url + path);
    const links = await page.locator('header a, main a').evaluateAll((all) => all.map((link) => link.href));
    expect(links, path).toContain(`${server.url}learn/`);
    for (const link of new Set(links.filter((it) => it.startsWith(server.url)))) {
      expect((await request.get(link)).status(), link).toBe(200);
    }
  }
});
