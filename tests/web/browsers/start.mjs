// Starts the system's Firefox and WebKit; Playwright needs its own builds of them. Each function returns `{ tab, close }`,
// and a tab has Puppeteer's `goto`, `reload`, `evaluate` and `click`.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import puppeteer from 'puppeteer-core';
import { freePort } from '../../oracle/brokers.mjs';
import { findOnPath } from '../chromium.mjs';
import { until } from '../page.mjs';

export async function startFirefox() {
  const executablePath = findOnPath('firefox-esr') ?? findOnPath('firefox');
  const browser = await puppeteer.launch({ browser: 'firefox', executablePath, defaultViewport: null });
  return { tab: await browser.newPage(), close: () => browser.close() };
}

/** Drives WebKitGTK through WebDriver. It has no headless mode, so it gets a virtual display. */
export async function startWebKit() {
  const port = await freePort();
  const options = { detached: true, stdio: 'ignore' };
  const driver = spawn('xvfb-run', ['--auto-servernum', 'WebKitWebDriver', `--port=${port}`], options);
  const close = () => process.kill(-driver.pid);
  const post = async (path, body = {}) => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, { method: 'POST', body: JSON.stringify(body) });
    const { value } = await response.json();
    assert.ok(response.ok, `${path}: ${JSON.stringify(value)}`);
    return value;
  };
  try {
    await until(() => fetch(`http://127.0.0.1:${port}/status`).catch(() => false));
    const { sessionId } = await post('session', { capabilities: {} });
    return { tab: createTab((path, body) => post(`session/${sessionId}/${path}`, body)), close };
  } catch (error) {
    close();
    throw error;
  }
}

function createTab(command) {
  return {
    goto: (url) => command('url', { url }),
    reload: () => command('refresh'),
    evaluate: (run, argument) => command('execute/sync', { script: `return (${run})(arguments[0])`, args: [argument] }),
    click: async (selector) => {
      const [id] = Object.values(await command('element', { using: 'css selector', value: selector }));
      await command(`element/${id}/click`);
    },
  };
}
