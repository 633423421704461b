// Kafka's tools as Unix programs: `shore topics …` and `npx kafka-shore topics …`. tests/suites compares their output.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { after, test } from 'node:test';

import { HOSTS, serve } from './serve.mjs';

const cluster = await serve({ config: { 'group.initial.rebalance.delay.ms': 0 } });
after(() => cluster.close());

for (const [host, { program }] of Object.entries(HOSTS)) {
  const options = `--bootstrap-server ${cluster.brokers[0]} --topic ${host}`;
  const shell = (line) => {
    const script = `shore() { ${program.map((word) => `'${word}'`).join(' ')} "$@"; }; ${line.replaceAll('OPTIONS', options)}`;
    return spawnSync('bash', ['-c', script], { encoding: 'utf8', timeout: 60_000 }).stdout;
  };

  test(`${host}: pipes, exit codes and a closed output`, () => {
    const cases = [
      ['shore topics OPTIONS --create', `Created topic ${host}.\n`],
      ['shore kafka-topics.sh OPTIONS --create > /dev/null; echo $?', '1\n'],
      ['seq 50000 | shore console-producer OPTIONS; echo $?', '0\n'],
      ['printf "no line break" | shore console-producer OPTIONS; shore get-offsets OPTIONS', `${host}:0:50001\n`],
      ['shore console-consumer OPTIONS --from-beginning --max-messages 50000 | cmp - <(seq 50000); echo $?', '0\n'],
      ['shore console-consumer OPTIONS --from-beginning | head -n 2', '1\n2\n'],
      [
        `G="--from-beginning --group full-${host}"; shore console-consumer OPTIONS $G > /dev/full; shore console-consumer OPTIONS $G --max-messages 1`,
        '1\n',
      ],
      [
        `G="--from-beginning --group long-${host}"; shore console-consumer OPTIONS $G --value-deserializer org.apache.kafka.common.serialization.LongDeserializer; shore console-consumer OPTIONS $G --max-messages 1 --timeout-ms 20000`,
        '1\n',
      ],
      [
        'echo hello | shore console-producer OPTIONS/invalid --max-block-ms 600000 2>&1 | grep -c InvalidTopicException',
        '1\n',
      ],
      ['shore topics OPTIONS --list > /dev/full; echo $?', '1\n'],
    ];
    for (const [line, expected] of cases) assert.equal(shell(line), expected, line);
  });

  test(`${host}: Ctrl-C makes a consumer commit and leave`, async () => {
    const child = spawn(program[0], [
      ...program.slice(1),
      'console-consumer',
      ...options.split(' '),
      '--from-beginning',
      '--group',
      host,
    ]);
    let stdout = '';
    let stderr = '';
    child.stderr.on('data', (text) => (stderr += text));
    child.stdout.on('data', (text) => {
      stdout += text;
      if (stdout.endsWith('no line break\n')) child.kill('SIGINT');
    });
    assert.deepEqual(await once(child, 'close'), [130, null]);
    assert.match(stderr, /Processed a total of 50001 messages/);
    const described = shell(
      `shore consumer-groups --bootstrap-server ${cluster.brokers[0]} --describe --group ${host} 2>&1`,
    );
    assert.match(described, /has no active members.*50001 +50001 +0 /s);
  });
}

test('native: one Ctrl-C ends a tool whose output nobody reads', async () => {
  const [program, ...first] = HOSTS.native.program;
  const options = ['--bootstrap-server', cluster.brokers[0], '--topic', 'large'];
  spawnSync(program, [...first, 'console-producer', ...options], { input: `${'x'.repeat(900_000)}\n` });
  const child = spawn(program, [...first, 'console-consumer', ...options, '--from-beginning'], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  await once(child.stdout, 'readable');
  child.kill('SIGINT');
  assert.deepEqual(await once(child, 'exit'), [130, null]);
  child.stdout.destroy();
});
