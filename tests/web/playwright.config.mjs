// README.md says how to run the tests.
import { join } from 'node:path';
import { defineConfig } from '@playwright/test';
import { TARGET } from '../oracle/brokers.mjs';
import { EXECUTABLE, FLAGS } from './chromium.mjs';

export default defineConfig({
  projects: [
    { name: 'page', testIgnore: 'trunk-serve.spec.mjs' },
    { name: 'trunk', testMatch: 'trunk-serve.spec.mjs', default: false },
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
    navigationTimeout: 60_000,
    launchOptions: { executablePath: EXECUTABLE, args: FLAGS },
    viewport: { width: 1280, height: 800 },
    screenshot: 'only-on-failure',
    trace: { mode: 'retain-on-failure', screenshots: false, snapshots: false },
  },
});
