// The tests of librdkafka that need a broker.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { kafkaJars, OPEN_AUTHORIZER } from '../../oracle/brokers.mjs';
import { KEYSTORE_PASSWORD, USER } from '../secured.mjs';

export { install } from './install.mjs';

export const about = "librdkafka's own tests (2.16.0) that need a broker";
export const needs = ['cargo', 'cmake', 'make', 'cc', 'c++', 'openssl'];
export const locks = ['install.mjs', '../../../bench/Cargo.lock'];
export const atOnce = 4;
export const limit = 180;

/** The configs of librdkafka's own test clusters. */
const CLUSTER = { 'num.partitions': 4, 'group.initial.rebalance.delay.ms': 3000 };
export const settings = {
  default: CLUSTER,
  noautocreate: { ...CLUSTER, 'auto.create.topics.enable': false },
  authorizer: { ...CLUSTER, ...OPEN_AUTHORIZER },
  'client-certificates': { ...CLUSTER, 'ssl.client.auth': 'required' },
  // If one connection fails during the delay of another, the client closes that one, with an error that the test rejects.
  reauthentication: { ...CLUSTER, 'connections.max.reauth.ms': 10_000, 'connection.failed.authentication.delay.ms': 0 },
};
const NEEDS_AUTHORIZER = /^(0081.*Acls|0109|0115|0119)/;
/** The tests that need TLS or SASL. They run over SASL_SSL. */
const SECURED = [
  { names: /_with_authorized_ops$/, mechanisms: ['SCRAM-SHA-256'] },
  { names: /^0097/, setting: 'client-certificates', mechanisms: ['PLAIN'] },
  { names: /^0135/, mechanisms: ['PLAIN', 'SCRAM-SHA-512'] },
  { names: /^0142/, setting: 'reauthentication', mechanisms: ['SCRAM-SHA-256'], limit: 400 },
  // The subtest with a share consumer lets its token expire, and fails with Apache Kafka too.
  { names: /^0142/, setting: 'reauthentication', mechanisms: ['OAUTHBEARER'], part: 'do_test_oauthbearer' },
];

/** Tests that also run on three brokers: quick ones about brokers, groups, offsets and transactions. */
export const three =
  /^00(0[578]|1[125]|29|3[014]|4[24]|5[469]|69|81_admin: (?!.*Acls|.*Scram|.*ops$|unclean|ListConsumerGroup|DescribeConsumerGroups|DeleteGroups)|86|90|99)|^01(02(?!.*member_consumer)|03|12|18|30)/;

/** Functions that call several tests. Each called test is a test here. */
const CALLERS = {
  '0081': 'do_test_apis',
  '0102': 'main_0102_static_group_rebalance',
  '0103': 'main_0103_transactions',
  '0113': 'main_0113_cooperative_rebalance',
};

/** Tests that call shell tools of Apache Kafka. */
const CALL_TOOLS = ['0045', '0052', '0077', '0109', '0115', '0119'];

/** Share groups are in the suite librdkafka-groups. */
export const tests = (dir) => allTests(dir).filter((test) => !isShareTest(test));

export const isShareTest = ({ name }) => name.includes('_share_');

/**
 * librdkafka selects tests by number and scenario, so all functions with the same number are one test here. Leaves out
 * tests that need no broker, manual tests, and tests that are known to fail.
 */
export function allTests(dir) {
  const declared = readFileSync(join(dir, 'source/tests/test.c'), 'utf8').matchAll(
    /^ +_TEST\((\w+),\s*([^,)]+)([^;]*?)\)(?=,\s*(?:_TEST|#|\/\*|\{NULL))/gm,
  );
  const found = new Map();
  for (const [, name, flags, rest] of declared) {
    if (/LOCAL|MANUAL|KNOWN_ISSUE\b/.test(flags) || name.endsWith('_mock')) continue;
    const setting = /\.scenario = "noautocreate"/.test(rest) ? 'noautocreate' : 'default';
    const key = `${name.split('_')[0]} ${setting}`;
    if (!found.has(key)) {
      found.set(key, {
        name: setting === 'default' ? name : `${name} (noautocreate)`,
        number: name.split('_')[0],
        setting,
      });
    }
  }
  const all = [...found.values()].flatMap((test) => splitIntoSubtests(test, dir));
  return all.flatMap(withSecurity);
}

/** Gives a test the security that it needs. Returns one test for each of its mechanisms. */
function withSecurity(test) {
  // These tests start several JVMs for kafka-acls.
  if (NEEDS_AUTHORIZER.test(test.name)) return [{ ...test, setting: 'authorizer', timeoutFactor: 3 }];
  const variants = SECURED.filter(({ names }) => names.test(test.name)).flatMap(({ names: _, mechanisms, ...fields }) =>
    mechanisms.map((mechanism) => ({
      ...test,
      ...fields,
      name: `${test.name} with ${mechanism}`,
      secured: true,
      mechanism,
    })),
  );
  return variants.length > 0 ? variants : [test];
}

/** Returns the subtests of a test that calls others, or the test itself. */
function splitIntoSubtests(test, dir) {
  const caller = CALLERS[test.number];
  if (!caller) return [test];
  const body = readSource(test, dir)
    .split(new RegExp(`^[\\w ]+ ${caller}\\([^;]*?\\{$`, 'm'))[1]
    .split('\n}')[0];
  const called = [...body.matchAll(/^ +((?:do_test|[a-z])_\w+)\(/gm)].map(([, name]) => name);
  return [...new Set(called)].map((part) => ({
    ...test,
    name: `${test.name}: ${part.replace('do_test_', '')}`,
    part,
    limit: LIMITS[part],
  }));
}

export function readSource(test, dir) {
  const file = readdirSync(join(dir, 'source/tests')).find((file) => file.startsWith(`${test.number}-`));
  return readFileSync(join(dir, 'source/tests', file), 'utf8');
}

export function command(test, bootstrap, dir, broker) {
  const run = join(dir, 'run', `${bootstrap.split(':').at(-1)}-${test.name.replace(/\W+/g, '-')}`);
  mkdirSync(run, { recursive: true });
  const connection = test.secured ? securedConnection(test, broker) : [`bootstrap.servers=${bootstrap}`];
  const configs = [...connection, 'test.topic.random=true'];
  if (test.secured) cpSync(join(dir, 'source/tests/fixtures'), join(run, 'fixtures'), { recursive: true });
  if (test.timeoutFactor) configs.push(`test.timeout.multiplier=${test.timeoutFactor}`);
  writeFileSync(join(run, 'test.conf'), `${configs.join('\n')}\n`);
  const part = test.part && { SUBTESTS: test.part === 'a_assign_tests' ? 'assign_test' : `${test.part}:` };
  const tools = CALL_TOOLS.includes(test.number) && {
    KAFKA_PATH: join(dir, 'kafka'),
    KAFKA_LIB: kafkaJars('4.3.1'),
    BROKERS: bootstrap,
  };
  const env = {
    TESTS: test.number,
    ...part,
    ...tools,
    ...(test.secured && certificateVariables(broker)),
    ...test.env,
    TEST_SCENARIO: test.setting === 'noautocreate' ? test.setting : 'default',
    TEST_KAFKA_VERSION: '4.3.1',
    CI: '',
  };
  return { command: join(dir, 'build/tests/test-runner'), args: ['-L', '-p1', '-K'], env, cwd: run };
}

/** The lines of `test.conf` for a test with TLS. */
function securedConnection({ mechanism }, { ports, certificates }) {
  const tls = [
    `bootstrap.servers=127.0.0.1:${ports.SASL_SSL}`,
    'security.protocol=SASL_SSL',
    `ssl.ca.location=${certificates}/ca.pem`,
    `ssl.certificate.location=${certificates}/client.pem`,
    `ssl.key.location=${certificates}/client.key`,
    `ssl.key.password=${KEYSTORE_PASSWORD}`,
  ];
  const login =
    mechanism === 'OAUTHBEARER'
      ? ['enable.sasl.oauthbearer.unsecure.jwt=true', `sasl.oauthbearer.config=principal=${USER.name}`]
      : [`sasl.username=${USER.name}`, `sasl.password=${USER.password}`];
  return [...tls, `sasl.mechanism=${mechanism}`, ...login];
}

const certificateVariables = ({ certificates }) => ({
  SSL_password: KEYSTORE_PASSWORD,
  SSL_pkcs: `${certificates}/client.p12`,
  SSL_pub_pem: `${certificates}/client.pem`,
  SSL_pub_der: `${certificates}/client.der`,
  SSL_priv_pem: `${certificates}/client.key`,
  SSL_priv_der: `${certificates}/client-key.der`,
  SSL_ca_der: `${certificates}/ca.der`,
  SSL_all_cas_pem: `${certificates}/ca.pem`,
});

/** A skipped test exits with code 0 and prints the reason. */
export function verdict(test, { code, signal, out }) {
  const text = stripVTControlCharacters(out);
  if (code === 0) {
    if (/Test \w+ PASSED/.test(text) && (!test.part || /\[ \w+:\d+.*\]/.test(text))) {
      const skipped = test.part && text.match(/: SKIP: (.*?)(?: \])?$/m);
      return skipped ? { verdict: 'skipped', why: skipped[1] } : { verdict: 'passes' };
    }
    // The next log line may follow without a line break.
    const reasons = [...text.matchAll(/SKIPPING TEST: (.*?) *(?:\[\w+ +\/|$)/gm)]
      .map(([, why]) => why)
      .filter((why) => !why.startsWith('Filtered'));
    return { verdict: 'skipped', why: reasons[0] ?? 'did nothing' };
  }
  const failed = text.match(/^### Test .* failed at .*\/(\S+:\d+).*\n(.*)/m);
  return {
    verdict: 'fails',
    why: failed ? `${failed[1]} ${failed[2]}`.slice(0, 200) : `exited with ${signal ?? code}`,
  };
}

/** Time limits in seconds for tests that repeat themselves with many options. */
const LIMITS = { u_multiple_subscription_changes: 600 };

/** Why tests fail or are skipped with both brokers. */
export const notes = {
  '0005_order on three brokers': 'the producer is not idempotent, so a retry can change the order',
  '0126_oauthbearer_oidc': 'needs an OIDC provider, which signs tokens',
};

/** Why tests fail that pass with Apache Kafka. */
export const explained = {};
