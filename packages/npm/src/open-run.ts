// `npx kafka-shore open FILE`: shows a run that `explore` has recorded, in the simulator.
import { readFileSync } from 'node:fs';

import { InvalidOptionError, messageOf } from './errors.js';
import { listenForHttp } from './http.js';
import { openPage } from './page-server.js';
import type { PageResponse } from './platform.js';

const USAGE = 'the usage is `kafka-shore open FILE`, with the file that a failed explore() has named';

/** Browsers refuse longer URLs. */
const MAX_RUN_CHARACTERS = 1_000_000;

/** Serves the simulator until the process is ended. */
export async function openRun(args: string[]): Promise<void> {
  const [file] = args;
  if (args.length !== 1 || file!.startsWith('-')) throw new InvalidOptionError(USAGE);
  const run = readRun(file!);
  const isTooLong = run.length > MAX_RUN_CHARACTERS;
  const simulator = openPage(0);
  const redirect: PageResponse = {
    headers: { 'Content-Type': 'text/html', 'Cache-Control': 'no-store', 'Referrer-Policy': 'no-referrer' },
    body: `<!doctype html><link rel="icon" href="data:,"><meta http-equiv="refresh" content="0;url=/simulator/${isTooLong ? '' : `#/run/${run}`}">`,
  };
  const respond = async (path: string) => (path.startsWith('/?') ? redirect : simulator.respond(path));
  const listener = await listenForHttp(undefined, { name: 'page', title: 'the page', page: { ...simulator, respond } });
  listener.hold();
  process.stdout.write(`Open ${listener.url}/?token=${simulator.token}\n`);
  if (isTooLong) {
    process.stdout.write(
      `The run is too long for a URL. In the menu Cluster, choose "Storage and files", and open ${file}.\n`,
    );
  }
  process.stdout.write('Press Ctrl-C when you are done.\n');
}

/** In the base64 of URLs. */
function readRun(file: string): string {
  try {
    return readFileSync(file).toString('base64url');
  } catch (error) {
    throw new InvalidOptionError(`cannot read ${file}: ${messageOf(error)}; ${USAGE}`);
  }
}
