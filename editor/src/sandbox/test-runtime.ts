// Runs a test in the worker of a sandbox: a `.test.ts` file, or the test of a challenge. A test has no link to the
// cluster on the stage. It starts clusters of its own, and its timers are real.

import { Buffer } from 'buffer';

import { browser } from '#npm/browser.js';
import * as api from '#npm/entry/api.js';
import { providePlatform, provideWasm } from '#npm/platform.js';
import { describeError, inJavaScript, inPython } from '../challenge/program.js';
import { testProgram } from '../challenge/test.js';
import { Python } from '../python/python.js';
import { assert } from './assert.js';
import { compile } from './compile.js';
import type { Start } from './messages.js';
import { end, fail, failOnUncaughtErrors, post, replaceConsole } from './output.js';
import { provideRest } from './rest.js';

/** Each decides whether an unhandled rejection crashes a service instead of failing the test. Oldest first. */
const claims = new Set<(reason: unknown) => boolean>();

/** The calls of `explore` and `KafkaShore.create` that have not returned yet. */
let pendingCalls = 0;

addEventListener('message', ({ data }) => start(data), { once: true });
failOnUncaughtErrors((reason) => [...claims].some((claim) => claim(reason)));

function start({ wasm, rest, python, file, challenge, runs = [] }: Start): void {
  providePlatform({ ...browser, catchRejections });
  provideRest(rest);
  provideWasm(async () => wasm);
  Object.assign(globalThis, { Buffer });
  if (challenge) {
    // The program could otherwise send reports of its own.
    Reflect.deleteProperty(globalThis, 'postMessage');
    const report = (run: object) => post({ kind: 'report', text: '', payload: JSON.stringify(run) });
    // A syntax error of JavaScript has its line only if it is thrown from here.
    const loading = python ? Python.start(python).then((it) => inPython(it, file)) : inJavaScript(file);
    Promise.resolve(loading)
      .then((program) => testProgram(challenge, program, runs, report))
      .then(pass, failTest);
    return;
  }
  const program = compile(file[1]);
  replaceConsole();
  const shore = { ...api, explore: track(api.explore), KafkaShore: { create: track(api.KafkaShore.create) } };
  const imports = { 'kafka-shore': shore, kafkajs: api, assert, 'assert/strict': assert, buffer: { Buffer } };
  program(imports).then(pass, failWithRun);
}

function catchRejections(claim: (reason: unknown) => boolean): () => void {
  claims.add(claim);
  return () => claims.delete(claim);
}

function track<Values extends unknown[]>(call: (...values: Values) => Promise<unknown>) {
  return async (...values: Values) => {
    pendingCalls += 1;
    try {
      return await call(...values);
    } finally {
      pendingCalls -= 1;
    }
  };
}

function pass(): void {
  if (pendingCalls > 0) end({ kind: 'failed', text: 'The file has ended before its test. Add the missing await.' });
  else end({ kind: 'finished', text: 'Passed' });
}

function failTest(error: unknown): void {
  const { summary, line } = describeError(error);
  end({ kind: 'failed', text: summary, line });
}

/** The page offers a link to the failed run of `explore`, so the instructions for its file are left out. */
function failWithRun(error: unknown): void {
  if (!(error instanceof api.ExploreError)) {
    fail(error);
    return;
  }
  const base64 = Buffer.from(error.recording).toString('base64');
  const payload = base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  end({ kind: 'failed', text: error.summary, payload });
}
