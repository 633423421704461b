// Actions and rules from outside the process, with `shore serve` and with `npx kafka-shore`.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

import kafkajs from 'kafkajs';

import { HOSTS } from './serve.mjs';

test('both programs have the same options', () => {
  const [native, npx] = Object.values(HOSTS).map(({ program: [program, ...first], serve }) => {
    const help = execFileSync(program, [...first, ...serve, '--help'], { encoding: 'utf8' });
    return [...help.matchAll(/^ {2,6}(?:-\w, )?(--[\w-]+)/gm)]
      .map(([, option]) => option)
      .filter((option) => option !== '--version')
      .sort();
  });
  assert.ok(npx.length > 10);
  assert.deepEqual(native, npx);
});

for (const [
  host,
  {
    program: [program, ...first],
    serve,
  },
] of Object.entries(HOSTS)) {
  test(`${host}: --actions, POST /actions and GET /rules`, async (context) => {
    const options = '--port 0 --brokers 3 --topic t --actions - --http 0 --http-auth a:b'.split(' ');
    const child = spawn(program, [...first, ...serve, ...options], { stdio: ['pipe', 'pipe', 'ignore'] });
    context.after(() => child.kill('SIGKILL'));
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const [, brokers, url] = /ready: (\S+) .* http=(\S+)/.exec((await lines.next()).value);
    const call = async (path, body, password = 'b') => {
      const response = await fetch(url + path, {
        method: body ? 'POST' : 'GET',
        body,
        headers: { Authorization: `Basic ${btoa(`a:${password}`)}` },
      });
      return [response.status, await response.json()];
    };
    assert.equal(brokers.split(',').length, 3);

    child.stdin.write('fail-request api=Produce error=NOT_ENOUGH_REPLICAS name=first\nkill-node node=9\n');
    assert.deepEqual([(await lines.next()).value, (await lines.next()).value], ['ok', 'error: there is no node 9']);
    assert.equal((await call('/actions', 'fail-request api=Produce error=INVALID_RECORD name=second'))[0], 200);
    const producer = new kafkajs.Kafka({ brokers: brokers.split(','), logLevel: 0 }).producer();
    await producer.connect();
    await assert.rejects(producer.send({ topic: 't', messages: [{ value: 'a' }] }), { type: 'INVALID_RECORD' });
    await producer.disconnect();
    assert.deepEqual(await call('/rules'), [
      200,
      ['first', 'second'].map((name) => ({ name, hits: 1, active: false })),
    ]);

    const statuses = [
      ['stop-node node=2', 200],
      ['stop-node node=2', 400],
      ['fly', 400],
      ['a\nb', 400],
      [undefined, 405],
      ['kill-node node=1', 401, 'wrong'],
    ];
    for (const [action, status, password] of statuses) {
      assert.equal((await call('/actions', action, password))[0], status, action);
    }
  });
}
