// README.md says how to run the tests.
import { join } from 'node:path';
import { defineConfig } from '@playwright/test';
import { TARGET } from '../oracle/brokers.mjs';
import { EXECUTABLE, FLAGS } from './chromium.mjs';

const TRUNK = 'trunk-serve.spec.mjs';
const DOCS = 'docs.spec.mjs';
const BROWSERS = 'browsers.spec.mjs';
const ON_REQUEST = [TRUNK, DOCS, BROWSERS];
const hasPictures = Boolean(process.env.SHORE_PICTURES);

export default defineConfig({
  projects: [
    // Without a GPU, animations double the CPU time of an open page.
    { name: 'gate', testIgnore: ON_REQUEST, grepInvert: /@long/, use: { reducedMotion: 'reduce' } },
    { name: 'long', testIgnore: ON_REQUEST, grep: /@long/ },
    { name: 'trunk', testMatch: TRUNK, default: false },
    { name: 'docs', testMatch: DOCS, default: false },
    { name: 'browsers', testMatch: BROWSERS, default: false, workers: 1 },
  ],
  outputDir: join(TARGET, 'web-tests'),
  reporter: 'list',
  fullyParallel: true,
  workers: 2,
  retries: 0,
  // The limits only end a test that hangs. They must hold on a slow and busy machine.
  timeout: 600_000,
  use: {
    actionTimeout: 60_000,
    // Tabs share compiled wasm only within a process.
    launchOptions: { executablePath: EXECUTABLE, args: [...FLAGS, '--process-per-site'] },
    viewport: { width: 1280, height: 800 },
    screenshot: 'only-on-failure',
    // DOM snapshots and a screencast would slow down each test that passes.
    trace: { mode: 'retain-on-failure', screenshots: hasPictures, snapshots: hasPictures },
  },
});
