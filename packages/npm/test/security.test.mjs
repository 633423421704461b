// Logins, TLS and ACLs. Tests that are about neither passwords nor certificates use tokens, which need no slow hash.

import assert from 'node:assert/strict';
import net from 'node:net';
import { test } from 'node:test';

import * as own from 'kafka-shore';
import kafkajs from 'kafkajs';

import { collect, describeError, failure } from './compared/sides.mjs';
import { connected, consume, producer } from './kafka.mjs';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, KafkaShore, ResourcePatternTypes } = own;
const TOKENS = { oauthWithoutSignatureCheck: true };
const QUIET = { logLevel: 0, connectionTimeout: 30_000, retry: { retries: 1, initialRetryTime: 1 } };
const RECORD = { topic: 't', messages: [{ value: 'v' }] };

async function create(context, security, options) {
  const shore = await KafkaShore.create({ security, ...options });
  context.after(() => shore.close());
  return shore;
}

const allow = (user, operation, resource, resourceName) => ({
  principal: `User:${user}`,
  operation: AclOperationTypes[operation],
  resourceType: AclResourceTypes[resource],
  resourceName,
  resourcePatternType: ResourcePatternTypes.LITERAL,
  permissionType: AclPermissionTypes.ALLOW,
  host: '*',
});

const ours = (shore, config) => shore.kafka({ ...QUIET, ...config });
const inProcess = (shore, config) => new kafkajs.Kafka({ ...QUIET, socketFactory: shore.socketFactory(), ...config });
const overTcp = (_, config) => new kafkajs.Kafka({ ...QUIET, ...config });
const send = (kafka) => connected(producer(kafka), (sender) => sender.send(RECORD));
const connect = (kafka) => connected(kafka.admin(), () => undefined);

/** Runs a case with this package's clients and with kafkajs. Both must return the same, which this returns. */
async function compare(shore, run) {
  const results = [];
  for (const newKafka of [ours, inProcess]) {
    results.push(await run((user, config) => newKafka(shore, { ...shore.clientSettings(user).kafkajs, ...config })));
  }
  assert.deepEqual(results[0], results[1]);
  return results[0];
}

test('each mechanism logs in over SASL_SSL: in the process, and with kafkajs over TCP', async (context) => {
  const shore = await create(context, { users: { alice: 'a"b' }, tls: true, ...TOKENS });
  await shore.listen();
  await shore.createTopic('t');
  for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer']) {
    const settings = shore.clientSettings('alice', { mechanism }).kafkajs;
    for (const newKafka of [ours, overTcp]) await send(newKafka(shore, settings));
  }
  assert.equal((await shore.records('t')).length, 8);
  assert.deepEqual((await shore.neededAcls()).acls, [allow('alice', 'WRITE', 'TOPIC', 't')]);

  const settings = shore.clientSettings('alice');
  await assert.rejects(connect(overTcp(shore, { ...settings.kafkajs, ssl: true })), /unable to verify|self.signed/);
  assert.equal(settings.librdkafka['ssl.ca.pem'], settings.kafkajs.ssl.ca);
  assert.equal(settings.java['security.protocol'], 'SASL_SSL');
  assert.match(settings.java['sasl.jaas.config'], /ScramLoginModule required username="alice" password="a\\"b";$/);
});

test('a failed login has the error of kafkajs', async (context) => {
  const shore = await create(
    context,
    { users: { alice: 'secret' }, tls: true, ...TOKENS },
    {
      config: {
        'connection.failed.authentication.delay.ms': 0,
        'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
      },
    },
  );
  const token = (oauthBearerProvider) => ({ sasl: { mechanism: 'oauthbearer', oauthBearerProvider } });
  const cases = [
    [{ sasl: { mechanism: 'plain', username: 'alice', password: 'wrong' } }, 'KafkaJSSASLAuthenticationError'],
    [{ sasl: { mechanism: 'scram-sha-256', username: 'bob', password: 'x' } }, 'KafkaJSSASLAuthenticationError'],
    [{ sasl: { mechanism: 'plain', username: 'alice' } }, 'KafkaJSSASLAuthenticationError'],
    [{ sasl: { mechanism: 'scram-sha-512', username: 'alice', password: 'secret' } }, 'KafkaJSProtocolError'],
    [token(undefined), 'KafkaJSSASLAuthenticationError'],
    [token(async () => ({})), 'KafkaJSSASLAuthenticationError'],
    [token(() => Promise.reject(new RangeError('the identity provider is down'))), 'RangeError'],
    [{ ssl: false }, 'KafkaJSNumberOfRetriesExceeded'],
  ];
  for (const [config, name] of cases) {
    const error = await compare(shore, (as) => failure(connect(as('alice', config))));
    assert.equal(error.name, name);
  }
  await assert.rejects(connect(ours(shore, { ssl: true })), /needs a login; set the option sasl/);
  const badToken = token(async () => ({ value: 'not a token' }));
  await assert.rejects(connect(ours(shore, { ssl: true, ...badToken })), { name: 'KafkaJSSASLAuthenticationError' });
});

test('a denial has the error of kafkajs, and a denied consumer does not restart', async (context) => {
  const acls = [allow('viewer', 'DESCRIBE', 'TOPIC', 't'), allow('viewer', 'READ', 'GROUP', 'g')];
  acls.push(allow('reader', 'READ', 'TOPIC', 't'), allow('reader', 'DESCRIBE', 'GROUP', 'g'));
  const shore = await create(context, { ...TOKENS, acls });
  await shore.createTopic('t');
  const crashOf = (kafka, groupId) =>
    connected(kafka.consumer({ groupId, maxWaitTimeInMs: 10 }), async (consumer) => {
      const crashed = new Promise((resolve) => consumer.on('consumer.crash', resolve));
      await consumer.subscribe({ topics: ['t'] });
      await consumer.run({ eachMessage: async () => undefined });
      const { error, restart } = (await crashed).payload;
      return { ...describeError(error), restart };
    });
  const adminError = (kafka, call) => failure(connected(kafka.admin(), call));
  const results = await compare(shore, async (as) => ({
    hiddenTopic: await failure(send(as('nobody'))),
    write: await failure(send(as('viewer'))),
    subscribe: await failure(consume(as('nobody'), 'g', 't', 1)),
    fetch: await crashOf(as('viewer'), 'g'),
    join: await crashOf(as('reader'), 'g'),
    idempotent: await failure(connected(producer(as('viewer'), { idempotent: true }), (sender) => sender.send(RECORD))),
    createTopics: await adminError(as('nobody'), (admin) => admin.createTopics({ topics: [{ topic: 'u' }] })),
    createAcls: await adminError(as('nobody'), (admin) => admin.createAcls({ acl: acls })),
    describeAcls: await adminError(as('nobody'), (admin) => admin.describeAcls(acls[0])),
    deleteAcls: await adminError(as('nobody'), (admin) => admin.deleteAcls({ filters: acls })),
  }));
  assert.equal(results.write.type, 'TOPIC_AUTHORIZATION_FAILED');
  assert.deepEqual([results.fetch.restart, results.join.restart], [false, false]);

  // kafkajs hides these errors behind KafkaJSGroupCoordinatorNotFound.
  const reader = ours(shore, shore.clientSettings('reader').kafkajs);
  const { type, restart } = await crashOf(reader, 'other');
  assert.deepEqual([type, restart], ['GROUP_AUTHORIZATION_FAILED', false]);
  const transaction = connected(reader.producer({ transactionalId: 'x' }), (sender) => sender.transaction());
  await assert.rejects(transaction, { type: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED', retriable: false });
});

test('an admin client creates, describes and deletes ACLs as in kafkajs', async (context) => {
  const shore = await create(context, { ...TOKENS, acls: true, superUsers: ['admin'] });
  const acl = [allow('a', 'READ', 'TOPIC', 't'), allow('b', 'WRITE', 'TOPIC', 't'), allow('a', 'READ', 'GROUP', 't')];
  const any = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 };
  const withoutMessage = ({ errorMessage: _, ...rest }) => rest;
  const [, ofUser, counts, deleted] = await compare(shore, (as) =>
    connected(as('admin').admin(), async (admin) => [
      await admin.createAcls({ acl }),
      (await admin.describeAcls({ ...any, principal: 'User:a' })).resources.sort(
        (a, b) => a.resourceType - b.resourceType,
      ),
      (await admin.describeAcls({ ...any, resourceType: AclResourceTypes.TOPIC })).resources.map(
        ({ acls }) => acls.length,
      ),
      (await admin.deleteAcls({ filters: acl })).filterResponses.flatMap(({ matchingAcls }) =>
        matchingAcls.map(withoutMessage),
      ),
    ]),
  );
  assert.deepEqual([ofUser.length, counts, deleted.length], [2, [2], 3]);
});

test('each re-authentication gets a new token, and the clock does not skip while the provider runs', async (context) => {
  const shore = await create(context, TOKENS, { clock: 'auto', config: { 'connections.max.reauth.ms': 5_000 } });
  await shore.createTopic('t');
  const { sasl } = shore.clientSettings('alice').kafkajs;
  let tokens = 0;
  let isDown = false;
  const oauthBearerProvider = async () => {
    await new Promise((resolve) => setTimeout(resolve, 20));
    if (isDown) throw new Error('the identity provider is down');
    tokens += 1;
    return sasl.oauthBearerProvider();
  };
  await connected(ours(shore, { sasl: { ...sasl, oauthBearerProvider } }).producer(), async (sender) => {
    await sender.send(RECORD);
    const first = tokens;
    const requests = collect(sender, 'REQUEST');
    await shore.sleep(6_000);
    await sender.send(RECORD);
    assert.ok(tokens > first);
    assert.deepEqual(
      requests.map(({ apiName }) => apiName),
      ['SaslHandshake', 'SaslAuthenticate', 'Produce'],
    );
    isDown = true;
    await shore.sleep(6_000);
    await assert.rejects(sender.send(RECORD), /the identity provider is down/);
  });
});

test('a transactional service passes with the needed ACLs, and fails if any one is missing', async () => {
  async function run(acls) {
    const shore = await KafkaShore.create({ security: { ...TOKENS, acls }, clock: 'auto' });
    try {
      for (const topic of ['in', 'out']) await shore.createTopic(topic);
      await shore.actions.send({ topic: 'in', value: 'v' });
      const kafka = ours(shore, shore.clientSettings('billing').kafkajs);
      await consume(kafka, 'g', 'in', 1);
      await connected(kafka.producer({ transactionalId: 'x' }), async (sender) => {
        const transaction = await sender.transaction();
        await transaction.send({ topic: 'out', messages: [{ value: 'v' }] });
        await transaction.commit();
      });
      await shore.waitForRecords('out');
      assert.deepEqual(await shore.neededAcls('other'), { acls: [], commands: [] });
      return await shore.neededAcls();
    } finally {
      await shore.close();
    }
  }
  const needed = await run(false);
  assert.deepEqual(
    needed.commands.map((command) => command.split('User:billing --operation ')[1]),
    ['Read --topic in', 'Write --topic out', 'Read --group g', 'Write --transactional-id x'],
  );
  assert.deepEqual(await run(needed.acls), needed);
  for (const missing of needed.acls) {
    await assert.rejects(run(needed.acls.filter((acl) => acl !== missing)), /authorization failed|not authorized/i);
  }
});

test('a transaction can be aborted after its offsets were denied', async (context) => {
  const acls = [allow('a', 'WRITE', 'TRANSACTIONAL_ID', 'x'), allow('a', 'READ', 'GROUP', 'g')];
  const shore = await create(context, { ...TOKENS, acls });
  await shore.createTopic('t');
  await connected(ours(shore, shore.clientSettings('a').kafkajs).producer({ transactionalId: 'x' }), async (sender) => {
    const transaction = await sender.transaction();
    const offsets = { consumerGroupId: 'g', topics: [{ topic: 't', partitions: [{ partition: 0, offset: '0' }] }] };
    await assert.rejects(transaction.sendOffsets(offsets), /Topic authorization failed/);
    await transaction.abort();
    await (await sender.transaction()).abort();
  });
});

test('a restart keeps the changed ACLs and the audit, and reset returns to the option', async (context) => {
  const shore = await create(context, { ...TOKENS, acls: [allow('a', 'ALL', 'TOPIC', 't')] }, { brokers: 3 });
  const sendAsA = () => send(ours(shore, shore.clientSettings('a').kafkajs));
  await shore.createTopic('t');
  await sendAsA();
  await shore.actions.removeAcl({ user: 'a', operations: ['ALL'], resource: 'TOPIC', name: 't' });
  await shore.listen();
  assert.deepEqual((await shore.neededAcls()).acls, [allow('a', 'WRITE', 'TOPIC', 't')]);
  await assert.rejects(sendAsA(), /authorization failed/);
  await shore.restore(await shore.snapshot());
  await shore.reset();
  assert.deepEqual((await shore.neededAcls()).acls, []);
  await shore.createTopic('t');
  await sendAsA();
});

test('a client certificate names the principal, and only a trusted one is accepted', async (context) => {
  const acls = [allow('CN=alice', 'WRITE', 'TOPIC', 't')];
  const shore = await create(context, { clientCertificates: ['alice', 'bob'], acls });
  const other = await create(context, { clientCertificates: ['alice'] });
  await shore.listen();
  await shore.createTopic('t');
  const settings = shore.clientSettings('alice').kafkajs;
  const { ca } = settings.ssl;
  for (const newKafka of [ours, inProcess, overTcp]) {
    await send(newKafka(shore, settings));
    await assert.rejects(send(newKafka(shore, shore.clientSettings('bob').kafkajs)), /authoriz/);
    for (const ssl of [{ ca }, { ...other.clientSettings('alice').kafkajs.ssl, ca }]) {
      await assert.rejects(connect(newKafka(shore, { ...settings, ssl })), { name: 'KafkaJSNumberOfRetriesExceeded' });
    }
  }
});

test('each listener of the configs has its own port and protocol', async (context) => {
  const config = {
    listeners: 'INSIDE://:19092,OUTSIDE://:29092',
    'listener.security.protocol.map': 'INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL',
    'listener.name.outside.sasl.enabled.mechanisms': 'OAUTHBEARER',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  };
  const shore = await create(context, undefined, { config, brokers: 2 });
  const outside = () => shore.clientSettings('alice', { listener: 'OUTSIDE' }).kafkajs;
  assert.deepEqual(outside().brokers, ['kafka-shore:29092', 'kafka-shore:29093']);
  await shore.listen({ port: 0 });
  await shore.createTopic('t');
  await send(overTcp(shore, { brokers: shore.brokers }));
  await assert.rejects(send(overTcp(shore, outside())), /authoriz/);
  const { brokers } = await connected(overTcp(shore, outside()).admin(), (admin) => admin.describeCluster());
  assert.deepEqual(brokers.map(({ host, port }) => `${host}:${port}`).sort(), outside().brokers.sort());
});

test('before its login, a client can send only small frames, which may be bare tokens', async (context) => {
  const shore = await create(context, { users: { a: 'b' } });
  const { port } = await shore.listen();
  const frame = (...parts) => {
    const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
    return Buffer.concat([Buffer.from(body.length.toString(16).padStart(8, '0'), 'hex'), body]);
  };
  const request = (apiKey, ...body) => frame([0, apiKey, 0, 0, 0, 0, 0, 7, 0, 0], ...body);

  const legacy = net.connect(port, '127.0.0.1');
  const metadataOfAllTopics = request(3, [0, 0, 0, 0]);
  legacy.write(Buffer.concat([request(17, [0, 5], 'PLAIN'), frame('\0a\0b'), metadataOfAllTopics]));
  let received = '';
  for await (const chunk of legacy) {
    received += chunk;
    if (received.includes('127.0.0.1')) break;
  }
  assert.match(received, /127\.0\.0\.1/);

  const lines = [];
  shore.on('log', (line) => lines.push(line));
  const flood = net.connect(port, '127.0.0.1').on('error', () => undefined);
  flood.write(frame(Buffer.alloc(10 << 20)).subarray(0, 600_000));
  await new Promise((resolve) => flood.on('close', resolve).resume());
  assert.match(lines.join('\n'), /before the login exceeds 524288 bytes/);
});

test('the registry is a user of its own, and its port needs credentials', async (context) => {
  const shore = await create(context, TOKENS, { clock: 'auto' });
  const body = JSON.stringify({ schema: '"string"' });
  const registered = await shore.fetch('http://localhost:8081/subjects/s/versions', { method: 'POST', body });
  assert.equal(registered.status, 200, await registered.text());
  assert.match((await shore.neededAcls('schema-registry')).commands.join('\n'), /Write --topic _schemas/);
  await assert.rejects(shore.schemaRegistry(), /a way around the logins and ACLs/);
  const url = await shore.schemaRegistry({ credentials: { user: 'a', password: 'b' } });
  assert.equal((await fetch(`${url}/subjects`)).status, 401);
  const listed = await fetch(`${url}/subjects`, { headers: { Authorization: `Basic ${btoa('a:b')}` } });
  assert.deepEqual(await listed.json(), ['s']);
});

test('explore runs on a secured cluster', async () => {
  const security = { ...TOKENS, tls: true, acls: [allow('a', 'WRITE', 'TOPIC', 't')] };
  await own.explore({ runs: 1, brokers: 1, security, timeout: 60_000 }, async (shore) => {
    await shore.createTopic('t');
    await send(ours(shore, shore.clientSettings('a').kafkajs));
    await assert.rejects(send(ours(shore, shore.clientSettings('b').kafkajs)), /authorization failed/);
    await shore.waitForRecords('t');
  });
});

test('an invalid option is refused with the way out, and without its password', async (context) => {
  const cases = [
    [{ security: { user: {} } }, /Did you mean 'users'/],
    [{ security: { users: 'alice:hunter2' } }, /users must be like/],
    [{ security: { users: { alice: ['hunter2'] } } }, /the password of the user 'alice' must be a string/],
    [{ security: { users: { 'shore-broker': 'hunter2' } } }, /is reserved/],
    [{ security: { acls: true } }, /ACLs need clients with names/],
    [{ security: { ...TOKENS, superUsers: ['a'] } }, /turn ACLs on/],
    [{ security: { ...TOKENS, acls: [{ ...allow('a', 'READ', 'TOPIC', 't'), principal: 'a' }] } }, /like 'User:alice'/],
    [{ security: { ...TOKENS, acls: [allow('a', 'ANY', 'TOPIC', 't')] } }, /cannot create the ACLs/],
    [{ security: { tls: { cert: './cert.pem', key: 'hunter2' } } }, /contents of a PEM file, not its path/],
    [{ security: { tls: true, clientCertificates: [] } }, /clientCertificates is empty/],
    [{ security: { clientCertificates: ['a,O=b'] } }, /up to 64 letters/],
    [{ security: { tls: true }, config: { listeners: 'PLAINTEXT://:1' } }, /no listener with SSL/],
    [{ config: { 'ssl.keystore.location': 'a.pem' } }, /with the option security.tls/],
    [{ config: { listeners: 'PLAINTEXT://:1,SSL://:2' }, brokers: 2 }, /at least 2 apart/],
  ];
  for (const [options, expected] of cases) {
    await assert.rejects(KafkaShore.create(options), ({ message }) => {
      assert.match(message, expected);
      return !message.includes('hunter2');
    });
  }
  const plain = await create(context);
  await assert.rejects(plain.neededAcls(), /create the cluster with security.users/);
});
