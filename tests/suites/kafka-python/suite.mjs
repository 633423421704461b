// The tests in test/integration of kafka-python. The others need no broker.
import { join } from 'node:path';
import { OPEN_AUTHORIZER } from '../../oracle/brokers.mjs';
import { run } from '../../programs.mjs';

export { install } from './install.mjs';

const VERSION = '4.3.1';
const FOLDER = 'test/integration';

export const about = "kafka-python's own integration tests (3.0.13)";
export const needs = ['python3'];
export const locks = ['install.mjs', 'requirements.txt', 'source.txt', 'service.py', 'running_broker.py'];
export const atOnce = 3;
/** Tests that also run on three brokers. The others expect broker 0, all replicas on one broker, or the records of
 * several brokers in one response. */
export const three =
  /^admin::(?!.*(acls|alter_replica|create_partitions|delete_records$))|^consumer::test_(consumer|group|heartbeat|kafka_consumer_offsets(?!.*old)|kafka_consumer__)|^producer::.*(None|idempotent|transactional)/;

/** Some tests use session timeouts of three seconds. */
const CONFIGS = { 'num.partitions': 4, 'group.min.session.timeout.ms': 1000 };
export const settings = { default: CONFIGS, authorizer: { ...CONFIGS, ...OPEN_AUTHORIZER } };

const pytest = (dir) => [
  join(dir, 'venv/bin/python'),
  ['-m', 'pytest', '-p', 'no:cacheprovider', '-o', 'addopts=', '-o', 'log_level=INFO'],
];

const env = (dir) => ({ KAFKA_VERSION: VERSION, KAFKA_ROOT: dir, PYTHONPATH: join(dir, 'source') });

/** Names consist of file and function: `admin::test_delete_records`. */
export function tests(dir) {
  const [python, args] = pytest(dir);
  const lines = run(join(dir, 'source'), python, [...args, '--collect-only', '-q', FOLDER], env(dir)).split('\n');
  return lines
    .filter((line) => line.includes('::'))
    .map((id) => {
      const name = id.replace(`${FOLDER}/test_`, '').replace('_integration.py', '');
      const setting = name.includes('acls') ? 'authorizer' : 'default';
      // The tests of transactions share a transactional id and a topic, so they pass only one after the other.
      const alone = name.includes('transactional');
      return { name, id, setting, alone, secured: /^(sasl|ssl)::/.test(name) };
    });
}

export function command(test, bootstrap, dir, broker) {
  const [python, args] = pytest(dir);
  const { ports = { PLAINTEXT: Number(bootstrap.split(',')[0].split(':')[1]) }, certificates } = broker;
  const { protocol = 'PLAINTEXT', mechanism } = test;
  return {
    command: python,
    args: [...args, '-p', 'running_broker', '-rs', '-q', test.id],
    env: { ...env(dir), BROKER: JSON.stringify({ ports, certificates, protocol, mechanism }) },
    cwd: join(dir, 'source'),
  };
}

export function verdict(_, { code, signal, out }) {
  const skipped = out.match(/^SKIPPED \[\d+\] \S+ (.*)$/m);
  if (code === 0) return skipped ? { verdict: 'skipped', why: skipped[1] } : { verdict: 'passes' };
  return {
    verdict: 'fails',
    why: out.match(/^E +(?!\s*\[)(.*)$/m)?.[1].slice(0, 200) ?? `exited with ${signal ?? code}`,
  };
}

/** Why tests fail or are skipped with both brokers. */
export const notes = {
  'admin::test_create_partitions': 'uses broker 0, but the broker has id 1',
};

/** Why tests fail that pass with Apache Kafka. */
export const explained = {};
