// Plays tests/applications.txt in `shore serve`, in `npx kafka-shore` and in the package.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { Kafka } from 'kafkajs';

import { KafkaShore } from '../dist/node.js';
import { HOSTS } from './serve.mjs';
import { until } from './until.mjs';

const LOOP = String.raw`add-streams-app name=loop config.linger.ms=0 source="builder.stream(\"x\").to(\"x\");"`;
const KINDS = readTable();
const directory = mkdtempSync(join(tmpdir(), 'shore-applications-'));
after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));

for (const host of Object.keys(HOSTS)) {
  test(`${host}: applications continue after a restart, and log their failures`, async (context) => {
    const options = ['--data', join(directory, host)];
    let cluster = await startProcess(context, host, options);
    await addAll(cluster);
    await cluster.stop();
    assert.doesNotMatch(cluster.log.join(), /could not stop/);
    cluster = await startProcess(context, host, options);
    // A start script can run again.
    await act(cluster, KINDS.find(({ id }) => id === 'streams').add[0]);
    await checkInput(cluster, 2);
    assert.deepEqual(await (await cluster.request('/query', 'SELECT count(*) FROM t')).json(), [{ count: 2 }]);
    assert.deepEqual(await (await cluster.request('/files')).json(), { 'f.txt': 'v1\nv2\n' });
    await checkFailures(cluster, cluster.log);

    const oldMembers = await listMembers(cluster);
    assert.match(oldMembers.join(), /files-sink/);
    await cluster.kill();
    const newMembers = await listMembers(await startProcess(context, host, options));
    const survivors = newMembers.filter((member) => oldMembers.includes(member));
    assert.deepEqual(survivors, [], 'the members of a killed process would block their groups');
  });

  test(`${host}: an application that reads its own output stops no other client`, async (context) => {
    await checkLoop(await startProcess(context, host, []));
  });

  test(`${host}: the HTTP ports serve Connect, chunked bodies and allowed host names`, async (context) => {
    const options = '--connect 0 --schema-registry 0 --http-listen 0.0.0.0 --allow-host kafka'.split(' ');
    const { urls, request } = await startProcess(context, host, options);
    const put = (url, Host, json) =>
      new Promise((resolve) => {
        const sent = http.request(url, { method: 'PUT', headers: { Host } }, (response) =>
          resolve(response.resume().statusCode),
        );
        for (const character of JSON.stringify(json)) sent.write(character);
        sent.end();
      });
    assert.equal(await put(`${urls['schema-registry']}/config`, 'kafka:8081', { compatibility: 'FULL' }), 200);
    assert.equal(await put(`${urls['schema-registry']}/config`, 'other:8081', {}), 403);
    const config = {
      'connector.class': 'FileStreamSource',
      file: 'f',
      topic: 't',
      'value.converter': 'AvroConverter',
      'value.converter.schema.registry.url': urls['schema-registry'],
    };
    assert.equal(await put(`${urls.connect}/connectors/lines/config`, 'kafka', config), 201);
    assert.deepEqual(await (await request('/connectors')).json(), ['lines']);
    await act({ request }, 'append-line file=f line=a');
    await until(async () => (await fetch(`${urls['schema-registry']}/subjects/t-value/versions`)).ok);
    await act({ request }, 'vanish actor=worker-1');
    const action = await fetch(`${urls.connect}/actions`, { method: 'POST', body: 'kill-node node=1' });
    assert.equal(action.status, 503, 'a port without a password takes no actions');
  });
}

test('the package: applications continue after close(), and report their failures', async (context) => {
  const uri = `file://${join(directory, 'package')}`;
  let cluster = await startPackage(context, uri);
  await addAll(cluster);
  await cluster.shore.close();
  cluster = await startPackage(context, uri);
  const failures = [];
  cluster.shore.on('applicationFailed', (failure) => failures.push(JSON.stringify(failure)));
  await checkInput(cluster, 2);
  await checkFailures(cluster, failures);
  const source = 'builder.stream("typo").to("out");';
  await assert.rejects(cluster.shore.actions.addStreamsApp({ source }), /has failed.*Missing source topics/);
});

test('the package: applications continue after restore() and listen(), and end with reset()', async (context) => {
  const cluster = await startPackage(context, 'memory://');
  const { shore } = cluster;
  await addAll(cluster);
  await shore.restore(await shore.snapshot());
  await checkInput(cluster, 2);
  await shore.listen();
  await checkInput(cluster, 3);
  assert.deepEqual(await shore.query("SELECT * FROM t WHERE id = 'v3';"), [{ id: 'v3' }]);
  assert.deepEqual(await shore.files(), { 'f.txt': 'v1\nv2\nv3\n' });
  await assert.rejects(shore.query('DELETE FROM t'), { code: 'INVALID_OPTION', message: /must be a SELECT/ });
  await shore.reset();
  await assert.rejects(shore.actions.stop({ actor: 'streams' }), /no client called streams/);
  await assert.rejects(shore.actions.sql({ text: 'DROP TABLE t' }), /does not exist/);
});

test('the package: time passes beside an application that reads its own output', async (context) => {
  const cluster = await startPackage(context, 'memory://', { seed: 1 });
  await checkLoop(cluster);
  await cluster.shore.fastForward(50);
});

async function addAll(cluster) {
  for (const { id, add = [] } of KINDS) {
    for (const action of [`create-topic name=${id}-in partitions=1`, ...add]) await act(cluster, action);
  }
  await checkInput(cluster, 1);
}

/** Each application must have exactly one output for each input so far. */
async function checkInput(cluster, number) {
  for (const { input } of KINDS) await act(cluster, input[0].replaceAll('$n', number));
  for (const { id, output: [topic] = [`${id}-out`], value: [expected] = [`v${number}`] } of KINDS) {
    const values = await until(async () => {
      const found = await read(cluster, topic);
      return found.length >= number && found;
    });
    assert.ok(values.length === number && values.at(-1).includes(expected), `${id}: ${values}`);
  }
}

async function checkFailures(cluster, reports) {
  await Promise.all(KINDS.map(({ fail }) => cluster.request('/actions', fail[0])));
  for (const { id, failure } of KINDS) {
    await until(() => reports.some((line) => line.includes(`${id}-bad`) && line.includes(failure[0])));
  }
}

async function checkLoop(cluster) {
  for (const action of ['create-topic name=x partitions=1', 'send topic=x value=1', LOOP]) await act(cluster, action);
  await until(async () => (await read(cluster, 'x')).length > 1);
  for (let sent = 0; sent < 10; sent += 1) await act(cluster, 'send topic=other value=1');
}

async function listMembers({ broker }) {
  const admin = new Kafka({ brokers: [broker] }).admin();
  await admin.connect();
  const ids = (await admin.listGroups()).groups.map(({ groupId }) => groupId);
  const { groups } = await admin.describeGroups(ids);
  await admin.disconnect();
  return groups.flatMap(({ members }) => members.map(({ memberId }) => memberId));
}

async function act({ request }, action) {
  const response = await request('/actions', action);
  assert.equal(response.status, 200, `${action}: ${await response.text()}`);
}

async function read({ request }, topic) {
  const response = await request('/fetch', JSON.stringify({ topic, partition: 0, offset: 0, timeout: 100 }));
  return response.ok ? (await response.json()).map(({ value }) => value) : [];
}

async function startProcess(context, host, options) {
  const [program, ...args] = [...HOSTS[host].program, ...HOSTS[host].serve, ...options];
  const child = spawn(program, [...args, '--port', '0', '--http', '0', '--http-auth', 'a:b']);
  context.after(() => child.kill('SIGKILL'));
  const log = [];
  createInterface(child.stderr).on('line', (line) => log.push(line));
  const [readyLine] = await once(createInterface(child.stdout), 'line');
  const urls = Object.fromEntries(readyLine.split(' ').map((word) => word.split('=')));
  const headers = { Authorization: `Basic ${btoa('a:b')}` };
  return {
    log,
    urls,
    broker: readyLine.match(/ready: (\S+)/)[1],
    request: (path, body) => fetch(urls.http + path, { method: body ? 'POST' : 'GET', headers, body }),
    async kill() {
      child.kill('SIGKILL');
      await once(child, 'close');
    },
    async stop() {
      child.kill('SIGTERM');
      assert.deepEqual(await once(child, 'close'), [0, null]);
    },
  };
}

async function startPackage(context, uri, options) {
  const shore = await KafkaShore.create(uri, { clock: 'auto', ...options });
  context.after(() => shore.close());
  return { shore, request: (path, body) => shore.fetch(`http://localhost:8082${path}`, { method: 'POST', body }) };
}

/** Each section has its id, and a list of values for each key. */
function readTable() {
  const sections = readFileSync(new URL('../../../tests/applications.txt', import.meta.url), 'utf8').split('\n[');
  return sections.slice(1).map((section) => {
    const kind = { id: section.split(']')[0] };
    for (const [, key, value] of section.replaceAll('$id', kind.id).matchAll(/^(\w+): (.*)/gm)) {
      kind[key] = [...(kind[key] ?? []), value];
    }
    return kind;
  });
}
