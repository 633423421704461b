// The schema registry in the package and in both command-line programs, with the unmodified client for kafkajs.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { SchemaRegistry } from '@kafkajs/confluent-schema-registry';
import { KafkaShore, explore } from 'kafka-shore';

import { HOSTS } from './serve.mjs';

const ORDER = { item: 'tea', total: 1.5, counts: [1, -2], tags: { size: 'large' } };
const AVRO_FIELDS = [
  { name: 'item', type: ['null', 'string'] },
  { name: 'total', type: 'float' },
  { name: 'counts', type: { type: 'array', items: 'long' } },
  { name: 'tags', type: { type: 'map', values: 'string' } },
];
const SCHEMAS = {
  AVRO: JSON.stringify({ type: 'record', name: 'Order', fields: AVRO_FIELDS }),
  JSON: JSON.stringify({ type: 'object', properties: { item: { type: 'string' } } }),
  PROTOBUF: `syntax = "proto3"; package shop;
    message Order { string item = 1; float total = 2; repeated sint32 counts = 3; map<string, string> tags = 4; }`,
};

async function open(t, options) {
  const shore = await KafkaShore.create(options);
  t.after(() => shore.close());
  return { shore, host: await shore.schemaRegistry() };
}

async function register(host, type, schema = SCHEMAS[type]) {
  const { id } = await new SchemaRegistry({ host }).register({ type, schema }, { subject: type });
  return id;
}

async function send(shore, messages) {
  const producer = shore.kafka().producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages });
  await producer.disconnect();
}

const subjectsOf = async (host) => (await fetch(`${host}/subjects`)).json();

for (const type of Object.keys(SCHEMAS)) {
  test(`${type}: another client and records() decode what a client has encoded`, async (t) => {
    const { shore, host } = await open(t, { brokers: 3, clock: 'auto' });
    const schemaId = await register(host, type);
    await send(shore, [{ value: await new SchemaRegistry({ host }).encode(schemaId, ORDER) }]);
    const [record] = await shore.waitForRecords('orders', { decode: true });
    assert.deepEqual({ ...(await new SchemaRegistry({ host }).decode(record.value)) }, ORDER);
    assert.deepEqual([record.decodedKey, record.decodedValue], [null, { schemaId, data: ORDER }]);
  });
}

test('records() follows message indexes, and says why it cannot decode a value', async (t) => {
  const { shore, host } = await open(t);
  const cases = [
    ['00 00000001 04 02 00 0805', /"data":{"n":5}/],
    ['00 00000001 04 02 00 08ffffffffffffffff7f', /"data":{"n":"9223372036854775807"}/],
    ['00 00000001 00 ff', /does not match schema 1/],
    ['00 00000001 0805', /no valid message indexes/],
    ['00 00000009 00', /no schema with the id 9/],
    ['7b7d', /magic byte/],
  ];
  await send(
    shore,
    cases.map(([hex]) => ({ value: Buffer.from(hex.replaceAll(' ', ''), 'hex') })),
  );
  const [first] = await shore.records('orders', { decode: true });
  assert.match(first.decodedValue.error, /no schema with the id 1/);
  await register(host, 'PROTOBUF', 'syntax = "proto3"; message A {} message B { message C { int64 n = 1; } }');
  shore.pause();
  const records = await shore.records('orders', { decode: true });
  for (const [index, [, expected]] of cases.entries())
    assert.match(JSON.stringify(records[index].decodedValue), expected);
});

test('reset() and snapshots include the registry, and close() closes its port', async (t) => {
  const { shore, host } = await open(t);
  await register(host, 'AVRO');
  const snapshot = await shore.snapshot();
  await shore.reset();
  assert.deepEqual(await subjectsOf(host), []);
  await shore.restore(snapshot);
  assert.deepEqual(await subjectsOf(host), ['AVRO']);
  assert.equal(await shore.schemaRegistry(), host);
  assert.deepEqual(await (await shore.fetch(`${host}/subjects`)).json(), ['AVRO']);
  await shore.close();
  await assert.rejects(subjectsOf(host));
});

const REGISTRATION = { method: 'POST', body: JSON.stringify({ schema: '"int"' }) };
const VERSIONS_URL = 'http://localhost:8081/subjects/a/versions';

test('shore.fetch reaches the registry in explore, on the clock of the cluster', async () => {
  await explore({ runs: 2, faults: [] }, async (shore) => {
    await assert.rejects(shore.schemaRegistry(), /shore\.fetch/);
    const { id } = await (await shore.fetch(VERSIONS_URL, REGISTRATION)).json();
    await send(shore, [{ value: Buffer.from([0, 0, 0, 0, id, 6]) }]);
    const [record] = await shore.records('orders', { decode: true });
    assert.equal(record.decodedValue.data, 3);
  });
});

test('an HTTP rule counts its hits, also for the URL of a production registry', async (t) => {
  const { shore } = await open(t, { clock: 'auto' });
  const statusOf = async (path) => (await shore.fetch(`https://registry.example${path}`)).status;
  const outage = shore.failHttp({ service: 'schema-registry', path: '/sub', status: 503, times: Infinity });
  assert.deepEqual([await statusOf('/subjects'), await statusOf('/config'), outage.hits], [503, 200, 1]);
  outage.remove();
  assert.equal(await statusOf('/subjects'), 200);
});

test('shore.fetch can be aborted, and fails after close()', async (t) => {
  const { shore } = await open(t);
  shore.pause();
  const controller = new AbortController();
  setImmediate(() => controller.abort());
  await assert.rejects(shore.fetch(VERSIONS_URL, { ...REGISTRATION, signal: controller.signal }), /aborted/);
  await shore.close();
  await assert.rejects(shore.fetch(VERSIONS_URL), /closed/);
});

test('shore.fetch reaches Kafka Connect, whose responses can be empty', async (t) => {
  const { shore } = await open(t, { clock: 'auto' });
  shore.act('add-connect-worker');
  const url = 'http://localhost:8083/connectors/a';
  const body = JSON.stringify({ 'connector.class': 'FileStreamSource', file: 'in.txt', topic: 'lines' });
  assert.equal((await shore.fetch(`${url}/config`, { method: 'PUT', body })).status, 201);
  assert.equal((await shore.fetch(url, { method: 'DELETE' })).status, 204);
});

test('no depth of nesting overflows the stack of the WebAssembly', async (t) => {
  const { shore, host } = await open(t);
  const wrappers = [
    ['AVRO', '"int"', '"long"', (inner) => `{"type":"array","items":${inner}}`],
    ['JSON', '{"type":"integer"}', '{"type":"number"}', (inner) => `{"additionalProperties":${inner}}`],
    ['PROTOBUF', '', 'optional int32 a = 1;', (inner) => `message M { ${inner} }`],
  ];
  for (const [schemaType, first, second, wrap] of wrappers) {
    for (const depth of [30, 60, 126]) {
      for (const leaf of [first, second]) {
        const body = JSON.stringify({ schemaType, schema: Array.from({ length: depth }).reduce(wrap, leaf) });
        const response = await fetch(`${host}/subjects/${schemaType}${depth}/versions`, { method: 'POST', body });
        assert.ok([200, 422].includes(response.status), `${schemaType}, ${depth}: ${await response.text()}`);
      }
    }
  }
  const id = await register(host, 'AVRO', '{"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]}]}');
  await send(shore, [{ value: Buffer.from([0, 0, 0, 0, id, ...Buffer.alloc(10_000, 2)]) }]);
  const [record] = await shore.records('orders', { decode: true });
  assert.match(record.decodedValue.error, /recursion/i);
});

for (const [name, { program, serve }] of Object.entries(HOSTS)) {
  const start = async (t, ...options) => {
    const words = [...program.slice(1), ...serve, '--port', '0', '--schema-registry', '0', ...options];
    const child = spawn(program[0], words, { stdio: ['ignore', 'pipe', 'ignore'] });
    const exited = once(child, 'exit');
    const kill = async () => {
      child.kill('SIGKILL');
      await exited;
    };
    t.after(kill);
    const [, host] = /schema-registry=(\S+)/.exec(await once(child.stdout, 'data'));
    return { host, kill };
  };

  test(`${name}: schemas survive a killed process`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'kafka-shore-registry-'));
    for (const [index, type] of ['AVRO', 'JSON'].entries()) {
      const { host, kill } = await start(t, '--data', directory);
      assert.equal(await register(host, type), index + 1);
      assert.equal((await subjectsOf(host)).length, index + 1);
      await kill();
    }
    rmSync(directory, { recursive: true });
  });

  test(`${name}: the port refuses web sites, and leads only to the registry`, async (t) => {
    const { host } = await start(t, '--http', '0');
    const cases = [
      ['/subjects', {}, 200],
      ['/subjects', { Origin: 'https://example.com' }, 403],
      ['/subjects', { Host: 'example.com' }, 403],
      ['/rules', {}, 404],
      ['/rules', { Host: 'localhost:8082' }, 404],
      ['/topics', { Host: 'localhost:8082' }, 404],
    ];
    for (const [path, headers, status] of cases) {
      const [response] = await once(http.get(host + path, { headers, agent: false }), 'response');
      assert.equal(response.resume().statusCode, status, `${path} ${JSON.stringify(headers)}`);
    }
  });
}

test('the port limits how many large requests it buffers', async (t) => {
  const { host } = await open(t);
  const body = ' '.repeat(1 << 20);
  const post = async () => (await fetch(host, { method: 'POST', body })).status;
  const unfinished = [];
  for (let count = 0; count < 32; count += 1) {
    const headers = { 'Content-Length': body.length, Expect: '100-continue' };
    const request = http.request(host, { method: 'POST', headers }).on('error', () => {});
    await once(request, 'continue');
    unfinished.push(request);
  }
  assert.equal(await post(), 503);
  assert.deepEqual(await subjectsOf(host), []);

  await once(unfinished[0].end(body), 'response');
  assert.equal(await post(), 200);
});
