// The unmodified @upstash/kafka against the REST proxy of `shore serve --http` and `npx kafka-shore --http`.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { after, test } from 'node:test';

import { Kafka } from '@upstash/kafka';

import { HOSTS } from './serve.mjs';
import { until } from './until.mjs';

const clusters = [];
for (const [host, { program, serve }] of Object.entries(HOSTS)) {
  const child = spawn(program[0], [...program.slice(1), ...serve, '--port', '0', '--http', '0'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  clusters.push({ host, program, child, readyLine: String(await once(child.stdout, 'data')) });
}
after(() => {
  for (const { child } of clusters) child.kill('SIGKILL');
});

for (const { host, program, readyLine } of clusters) {
  const [, broker, url, username, password] = /ready: (\S+) .* http=(\S+) http-auth=(\w+):(\w+)/.exec(readyLine);
  const kafka = new Kafka({ url, username, password });
  const authorization = `Basic ${btoa(`${username}:${password}`)}`;

  test(`${host}: each function of @upstash/kafka works`, async () => {
    const producer = kafka.producer();
    const consumer = kafka.consumer();
    const admin = kafka.admin();
    execFileSync(program[0], [
      ...program.slice(1),
      'topics',
      '--bootstrap-server',
      broker,
      '--create',
      '--topic',
      'books',
    ]);
    const at = { topic: 'books', partition: 0 };
    const timestamp = Date.now() - 60_000;
    const headers = [{ key: 'by', value: 'Joyce' }];
    assert.deepEqual(await producer.produce('books', 'Stately', { key: 'k', timestamp, headers }), {
      ...at,
      offset: 0,
      timestamp,
    });
    const sent = await producer.produceMany([
      { topic: 'books', value: { plump: true } },
      { ...at, value: 'Buck ü' },
    ]);
    assert.deepEqual(
      sent.map(({ offset }) => offset),
      [1, 2],
    );
    assert.deepEqual(await admin.topics(), { books: 1 });

    const fetched = await consumer.fetch({ ...at, offset: 0 });
    assert.deepEqual(fetched[0], { ...at, offset: 0, timestamp, key: 'k', value: 'Stately', headers });
    assert.deepEqual(
      fetched.slice(1).map(({ value }) => value),
      ['{"plump":true}', 'Buck ü'],
    );
    assert.deepEqual(
      await consumer.fetch({ topicPartitionOffsets: [{ ...at, offset: 3 }], timeout: 50 }, { parallel: false }),
      [],
    );
    for (const [time, offset] of [
      ['earliest', 0],
      ['latest', 3],
      [timestamp + 1, 1],
    ]) {
      assert.deepEqual(await admin.topicPartitionOffsets({ timestamp: time, topicPartition: at }), [{ ...at, offset }]);
    }

    const instance = { consumerGroupId: 'readers', instanceId: 'one' };
    const consumed = [];
    await until(
      async () =>
        consumed.push(
          ...(await consumer.consume({
            ...instance,
            topics: ['books'],
            autoOffsetReset: 'earliest',
            autoCommit: false,
          })),
        ) === 3,
    );
    assert.deepEqual(consumed, fetched);
    assert.deepEqual(await admin.consumers(), [
      { name: 'readers', instances: [{ name: 'one', topics: [{ topic: 'books', partitions: [0] }] }] },
    ]);
    await consumer.commit({ ...instance, offset: { ...at, offset: 1 } });
    assert.deepEqual(await consumer.committed({ ...instance, topicPartitions: [at] }), [{ ...at, offset: 1 }]);
    await consumer.commit(instance);
    assert.deepEqual(await admin.committedOffsets({ ...instance, topicPartition: at }), [{ ...at, offset: 3 }]);
    await admin.removeConsumerInstance('readers', 'one');
    assert.deepEqual(await admin.consumers(), []);
  });

  test(`${host}: a consume whose client has gone takes no records, and a waiting fetch blocks nobody`, async () => {
    const consumer = kafka.consumer();
    const request = { consumerGroupId: 'impatient', instanceId: 'one', topics: ['books'], autoOffsetReset: 'earliest' };
    await until(async () => (await consumer.consume(request)).length > 0);
    const body = JSON.stringify({ topic: 'books', timeout: 20_000 });
    await assert.rejects(
      fetch(`${url}/consume/impatient/one`, {
        method: 'POST',
        body,
        headers: { authorization },
        signal: AbortSignal.timeout(300),
      }),
    );
    const waiting = consumer.fetch({ topic: 'books', partition: 0, offset: 3, timeout: 20_000 });
    await kafka.producer().produce('books', 'precious');
    assert.equal((await waiting)[0]?.value, 'precious');
    assert.equal((await consumer.consume({ ...request, timeout: 10_000 }))[0]?.value, 'precious');
  });

  const statusOf = async (path, headers) => {
    const request = http.get(url + path, { agent: false, headers: { authorization, ...headers } });
    const [response] = await once(request, 'response');
    return response.resume().statusCode;
  };

  test(`${host}: requests from web sites are refused, also with the credentials`, async () => {
    const cases = [
      [200, {}],
      [200, { host: 'localhost:1' }],
      [200, { host: '[::1]' }],
      [200, { 'sec-fetch-site': 'none' }],
      [200, { origin: url, referer: `${url}/topics`, 'sec-fetch-site': 'same-origin' }],
      [403, { origin: 'https://evil.example' }],
      [403, { origin: 'null' }],
      [403, { origin: 'http://127.0.0.1:1' }],
      [403, { referer: `${url}.evil.example/` }],
      [403, { 'sec-fetch-site': 'cross-site' }],
      [403, { 'sec-fetch-site': 'same-site' }],
      [403, { 'sec-fetch-site': 'cross-site', authorization: 'Basic eDp5' }],
      [403, { host: 'evil.example', origin: 'http://evil.example' }],
      [403, { host: '127.0.0.1.evil.example' }],
    ];
    for (const [status, headers] of cases) {
      for (const path of ['/rules', '/topics']) {
        assert.equal(await statusOf(path, headers), status, `${path} ${JSON.stringify(headers)}`);
      }
    }
  });

  test(`${host}: idle connections without credentials do not block the port`, async (context) => {
    for (let count = 0; count < 300; count += 1) {
      const socket = net.connect(new URL(url).port, '127.0.0.1').on('error', () => undefined);
      context.after(() => socket.destroy());
      await once(socket, 'connect');
    }
    assert.equal(await statusOf('/topics'), 200);
  });

  test(`${host}: errors are JSON with their status`, async () => {
    const cases = [
      [401, '/topics', undefined, { authorization: 'Basic eDp5' }],
      [401, '/topics', undefined, {}],
      [404, '/nothing'],
      [400, '/produce', '{'],
      [400, '/produce', '{"value":"no topic"}'],
      [404, '/produce', '{"topic":"nowhere","value":""}'],
      [400, '/fetch', '{"topic":"books","partition":"x","offset":0}'],
      [400, '/commit/impatient/one', '{"topic":"books","partition":0,"offset":-7}'],
      [400, '/commit/impatient/one', '[]'],
      [413, '/produce', JSON.stringify(['small', 'x'.repeat(2e6)].map((value) => ({ topic: 'books', value })))],
      [404, '/delete-consumer/nobody/nothing', ''],
    ];
    for (const [status, path, body, headers = { authorization }] of cases) {
      const response = await fetch(url + path, { method: body === undefined ? 'GET' : 'POST', body, headers });
      const json = await response.json();
      assert.deepEqual(
        [response.status, json.status, typeof json.error],
        [status, status, 'string'],
        `${path} ${body}: ${json.error}`,
      );
    }
    assert.equal(
      (await kafka.producer().produce('books', 'next')).offset,
      4,
      'the failed requests have stored nothing',
    );
    const socket = net.connect(new URL(url).port, '127.0.0.1');
    socket.write('POST /produce HTTP/1.1\r\nHost: localhost\r\n');
    socket.write(`Authorization: ${authorization}\r\nContent-Length: 999999999\r\n\r\n`);
    assert.match(String((await once(socket, 'data'))[0]), /^HTTP\/1.1 413/);
    socket.destroy();
  });
}
