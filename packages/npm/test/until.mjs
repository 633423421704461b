import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

/** Waits until `check` returns a truthy value, and returns that. */
export async function until(check) {
  for (let tries = 0; ; tries += 1) {
    const value = await check();
    if (value) return value;
    assert.ok(tries < 3_000, `still false: ${check}`);
    await sleep(10);
  }
}
