// The Chromium for all browser tests, and its flags.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

export const findOnPath = (program) =>
  process.env.PATH.split(delimiter)
    .map((folder) => join(folder, program))
    .find((file) => existsSync(file));

export const EXECUTABLE = process.env.CHROMIUM ?? findOnPath('chromium');

export const FLAGS = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
