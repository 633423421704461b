// The Chromium for all browser tests, and its flags.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const onPath = process.env.PATH.split(delimiter)
  .map((folder) => join(folder, 'chromium'))
  .find((file) => existsSync(file));

export const EXECUTABLE = process.env.CHROMIUM ?? onPath;

export const FLAGS = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
