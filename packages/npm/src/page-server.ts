// The files of the page, and the token in its URL. `http.ts` has the port.
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { UnsupportedError } from './errors.js';
import type { Page, PageResponse } from './platform.js';
import { adaptPageHtml, findPageFile } from './wasm/kafka_shore.js';

/** The package has this file only once, under its own name. */
const CORE = /^assets\/worker_bg-\w+\.wasm$/;

let coreFile: string | undefined;

/** The page is in a folder beside the core. */
export function providePage(coreUrl: string): void {
  if (coreUrl.startsWith('file:')) coreFile ??= fileURLToPath(coreUrl);
}

/** Reads no file of the page yet. */
export function openPage(port: number): Page {
  const folders = [coreFile && join(coreFile, '../page'), process.env.SHORE_PAGE];
  const folder = folders.find((candidate) => candidate && existsSync(join(candidate, 'index.html')));
  if (!folder) {
    throw new UnsupportedError(
      "The page is missing. Import 'kafka-shore' and not 'kafka-shore/slim', and do not bundle it. " +
        'For a development build of the package, set SHORE_PAGE to the folder of a built page.',
    );
  }
  const startId = randomBytes(16).toString('hex');
  return { token: tokenOf(port), startId, respond: (path) => respond(folder, path, startId) };
}

async function respond(folder: string, urlPath: string, startId: string): Promise<PageResponse | undefined> {
  const file = findPageFile(urlPath);
  if (!file) return undefined;
  const own = join(folder, file.path);
  const isSharedCore = CORE.test(file.path) && !existsSync(own);
  const bytes = await readFile(isSharedCore ? coreFile! : own).catch(() => undefined);
  if (!bytes) return undefined;
  return {
    headers: Object.fromEntries(file.headers),
    body: file.isHtml ? adaptPageHtml(bytes.toString(), startId) : bytes,
  };
}

/**
 * An open page must get in again after a restart, so the token of a fixed port is kept in the user's home. `shore serve`
 * uses the same file. Without a usable home, each start has a new token.
 */
function tokenOf(port: number): string {
  const token = randomBytes(16).toString('hex');
  if (port === 0) return token;
  try {
    const folder = join(homedir(), '.kafka-shore');
    const file = join(folder, `ui-token-${port}`);
    const stored = existsSync(file) ? readFileSync(file, 'utf8') : '';
    if (/^[0-9a-f]{32}$/.test(stored)) return stored;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    writeFileSync(file, token, { mode: 0o600 });
  } catch {}
  return token;
}
