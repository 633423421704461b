// The edge cases of `explore`. examples.test.mjs has the usual ones.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextIteration, setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { Kafka, explore } from '../dist/node.js';

async function send(count) {
  const producer = new Kafka({ clientId: 'shop', brokers: ['kafka:9092'], retry: { retries: 20 } }).producer();
  await producer.connect();
  for (let sent = 0; sent < count; sent += 1) await producer.send({ topic: 'orders', messages: [{ value: 'a' }] });
}

test('a failure without faults is reported at once, with its cause and its file', async () => {
  const cause = new Error('wrong');
  const error = await explore(() => send(1).then(() => Promise.reject(cause))).catch((error) => error);
  assert.match(
    error.message,
    /^Run 1 of 100 has failed, without any fault from explore:\nThen the test threw: wrong\n.*replay: 'seed=1'/,
  );
  assert.ok(error.message.endsWith(`run: npx kafka-shore open ${error.file}`));
  assert.equal(error.cause, cause);
  assert.deepEqual(new Uint8Array(readFileSync(error.file)), error.recording);
});

test('only the chosen kinds of faults occur', async () => {
  const noDuplicates = async (shore) => {
    await send(5);
    assert.equal((await shore.records('orders')).length, 5);
  };
  await explore({ runs: 8, faults: ['slowLinks'] }, noDuplicates);
  await assert.rejects(explore({ runs: 8, brokers: 1, faults: ['lostResponses'] }, noDuplicates), { faults: 1 });
});

test('a test that is not deterministic is told how often its failure repeats', async () => {
  let runs = 0;
  const flaky = async () => {
    await send(1);
    await sleep(1);
    assert.ok(++runs % 2 === 0);
  };
  await assert.rejects(explore(flaky), /not deterministic.*failed in \d+ of \d+ repetition/);
});

test('time passes for a test that awaits its own promise, and one that never ends fails', async () => {
  const awaitsHandler = async (shore) => {
    await send(3);
    const consumer = shore.kafka().consumer({ groupId: 'g' });
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await new Promise((resolve) =>
      consumer.run({ eachMessage: ({ message }) => shore.sleep(5).then(() => message.offset === '2' && resolve()) }),
    );
  };
  const result = await explore({ replay: 'seed=1 crash-after@handler:1' }, awaitsHandler);
  assert.deepEqual(result, { runs: 1, faults: 1, skipped: [] });
  await assert.rejects(
    explore({ replay: 'seed=1', timeout: 50 }, () => new Promise(() => {})),
    /has not finished within 50 ms/,
  );
});

test('what cannot be recorded or explored is refused', async () => {
  for (const method of ['listen', 'socketFactory', 'reset', 'snapshot', 'pause']) {
    await assert.rejects(
      explore((shore) => shore[method]()),
      { code: 'UNSUPPORTED', message: new RegExp(`uses ${method}`) },
    );
  }
  await assert.rejects(
    explore(async () => {}),
    /neither sent nor handled a record/,
  );
  await assert.rejects(explore({ faults: ['crash'] }, send), /Did you mean 'crashes'/);
  await assert.rejects(explore({ replay: 'seed=1 crash@send:1' }, send), /'crash@send:1' is not valid in a replay/);
});

const QUIET = { logLevel: 0, retry: { retries: 20, maxRetryTime: 1_000 } };

async function runConsumer(kafka, config, { fromBeginning = true } = {}) {
  const consumer = kafka.consumer({ groupId: 'billing' });
  await consumer.subscribe({ topic: 'orders', fromBeginning });
  await consumer.run(config);
  return consumer;
}

async function consume(shore, eachMessage, config) {
  await runConsumer(shore.kafka({ clientId: 'billing', ...QUIET }), { eachMessage, ...config });
  await shore.waitUntilConsumed('billing');
}

async function connect(producer) {
  await producer.connect();
  return producer;
}

const invoiceFor = ({ value }) => ({ topic: 'invoices', messages: [{ value }] });
const reportOf = (replay, test) =>
  explore({ replay }, test).then(
    () => assert.fail('it has passed'),
    ({ message }) => message,
  );

test('a service that copies records in transactions copies each of them once', async () => {
  await explore({ runs: 8, faults: ['crashes', 'sendErrors', 'cutOffs'] }, async (shore) => {
    await send(3);
    await shore.service('billing', async ({ kafka }) => {
      const client = kafka(QUIET);
      const producer = await connect(client.producer({ transactionalId: 'billing' }));
      const eachMessage = async ({ topic, partition, message }) => {
        const transaction = await producer.transaction();
        try {
          await transaction.send(invoiceFor({ value: message.offset }));
          const topics = [{ topic, partitions: [{ partition, offset: String(Number(message.offset) + 1) }] }];
          await transaction.sendOffsets({ consumerGroupId: 'billing', topics });
          await transaction.commit();
        } catch (error) {
          await transaction.abort();
          throw error;
        }
      };
      await runConsumer(client, { eachMessage, autoCommit: false });
    });
    await shore.waitUntilConsumed('billing');
    assert.deepEqual(
      (await shore.records('invoices')).map(({ value }) => String(value)),
      ['0', '1', '2'],
    );
  });
});

test('without a service no crash leaves a lock held, and the result says what was skipped', async (context) => {
  const warn = context.mock.method(console, 'warn', () => undefined);
  const sendsUnderMutex = async (shore) => {
    await shore.createTopic('orders', { partitions: 3 });
    await send(6);
    const producer = await connect(shore.kafka(QUIET).producer());
    let released = Promise.resolve();
    const eachMessage = ({ message }) => (released = released.then(() => producer.send(invoiceFor(message))));
    await consume(shore, eachMessage, { partitionsConsumedConcurrently: 3 });
  };
  const { faults, skipped } = await explore({ runs: 6, faults: ['crashes'] }, sendsUnderMutex);
  assert.ok(faults > 0);
  assert.match(skipped.join(), /crashes that interrupt a handler.*'billing' are in no shore\.service\(\)/);
  assert.ok(warn.mock.calls[0].arguments[0].includes(skipped[0]));
  // The handlers that wait for the mutex must not hold the clock during the 30 seconds of this timeout.
  await explore({ replay: 'seed=1 time-out@send:8' }, sendsUnderMutex);
});

test('the report names the error of a handler that always throws', async () => {
  const stuck = async (shore) => {
    await send(1);
    await consume(shore, async () => {
      // Fewer attempts until the timeout make the test faster.
      await shore.sleep(2_000);
      throw new Error('no such customer');
    });
  };
  const { message } = await explore({ brokers: 1, timeout: 60_000 }, stuck).catch((error) => error);
  assert.match(message, /The handler of the group 'billing' last threw: no such customer/);
  assert.doesNotMatch(message, /not deterministic/);
});

test('a crash falls between two calls of a handler', async () => {
  const commitsAfterItsTransaction = async (shore) => {
    await send(1);
    await shore.service('billing', async ({ kafka }) => {
      const producer = await connect(kafka(QUIET).producer({ transactionalId: 'billing' }));
      const consumer = await runConsumer(kafka(QUIET), {
        autoCommit: false,
        async eachMessage({ topic, partition, message }) {
          const transaction = await producer.transaction();
          await transaction.send(invoiceFor(message));
          await transaction.commit();
          await consumer.commitOffsets([{ topic, partition, offset: '1' }]);
        },
      });
    });
    await shore.waitUntilConsumed('billing');
    assert.equal((await shore.records('invoices')).length, 1);
  };
  assert.match(await reportOf('seed=1 crash-before@service-step:8', commitsAfterItsTransaction), /2 !== 1/);
});

test('the report of a group that has skipped to the latest offset claims no commit', async () => {
  const report = await reportOf('seed=1 crash@service-step:3+5ms', async (shore) => {
    await shore.createTopic('orders', { partitions: 1 });
    let handled = 0;
    await shore.service('billing', ({ kafka, sleep }) => {
      const eachMessage = () => sleep(10).then(() => (handled += 1));
      return runConsumer(kafka(QUIET), { eachMessage }, { fromBeginning: false });
    });
    await shore.sleep(1_000);
    await send(1);
    await shore.waitUntilConsumed('billing');
    assert.equal(handled, 1);
  });
  assert.match(report, /the handler of offset 0 of orders-0 had not finished/);
  assert.match(report, /had no committed offset for orders-0, so it started at the latest offset, 1/);
  assert.doesNotMatch(report, /was committed/);
});

test('a fault that has hit nothing is neither reported nor counted, and its replay fails', async () => {
  const neverCommits = async (shore) => {
    await send(1);
    await new Promise((eachMessage) => runConsumer(shore.kafka(QUIET), { eachMessage, autoCommit: false }));
  };
  const replay = 'seed=1 lose-commit-response@handler:1 time-out@send:9';
  const message = /never fired: lose-commit-response@handler:1, time-out@send:9\./;
  await assert.rejects(explore({ replay }, neverCommits), { code: 'INVALID_OPTION', message });
  const report = await reportOf(replay, (shore) => neverCommits(shore).then(() => assert.fail('wrong')));
  assert.match(report, /without any fault from explore:\nThen the test threw: wrong/);
});

test('a send error that nothing handles crashes its service, or else fails the run', async () => {
  const forgetsSend = async (kafka) => {
    const producer = await connect(kafka({ logLevel: 0 }).producer());
    await runConsumer(kafka(QUIET), { eachMessage: async ({ message }) => void producer.send(invoiceFor(message)) });
  };
  const testOf = (start) => async (shore) => {
    await send(1);
    await start(shore);
    await shore.sleep(20_000);
    assert.fail('the end');
  };
  const inService = testOf((shore) => shore.service('billing', ({ kafka }) => forgetsSend(kafka)));
  const crash = /the service billing crashed, because nothing handled the error of a call/;
  assert.match(await reportOf('seed=1 refuse-sends@service-send:1', inService), crash);
  const sendsOnce = testOf((shore) =>
    shore.service('relay', async ({ kafka }) => {
      const producer = await connect(kafka({ logLevel: 0 }).producer());
      await producer.send(invoiceFor({ value: 'a' })).catch(() => undefined);
    }),
  );
  assert.match(await reportOf('seed=1 refuse-sends@service-send:1', sendsOnce), / s {2}relay gave up/);
  const inTest = testOf((shore) => forgetsSend((config) => shore.kafka(config)));
  const failure = /a call failed, and nothing handled its error/;
  assert.match(await reportOf('seed=1 refuse-sends@handler-send:1', inTest), failure);
});

test('a fault hits and names one client, although others have its clientId', async () => {
  const report = await reportOf('seed=1 lose-response@send:2', async (shore) => {
    await shore.createTopic('orders', { partitions: 1 });
    const producers = [await connect(new Kafka({ clientId: 'shop', ...QUIET }).producer())];
    producers.push(await connect(new Kafka({ clientId: 'shop', ...QUIET }).producer()));
    await Promise.all(producers.map((producer) => producer.send({ topic: 'orders', messages: [{ value: 'a' }] })));
    assert.fail('the end');
  });
  assert.match(report, /the connection of shop-2 broke.*\n.*the retry of shop-2 wrote/);
});

test('a service gets send errors although the test sends to its topic with the same clientId', async () => {
  const errors = [];
  await explore({ replay: 'seed=1 refuse-sends@service-send:1' }, async (shore) => {
    await send(1);
    await shore.service('worker', async ({ kafka }) => {
      const producer = await connect(kafka({ clientId: 'shop', logLevel: 0 }).producer());
      await producer.send({ topic: 'orders', messages: [{ value: 'b' }] }).catch((error) => errors.push(error));
    });
  });
  assert.equal(errors.length, 1);
});

test('send errors end when their service crashes', async () => {
  const replay = 'seed=14 refuse-sends@service-send:7 crash@service-step:8+13ms';
  const result = await explore({ replay }, async (shore) => {
    await shore.createTopic('invoices');
    await shore.service('billing', async ({ kafka }) => {
      const producer = await connect(kafka({ logLevel: 0 }).producer());
      for (const value of '01234567') await producer.send({ topic: 'invoices', messages: [{ value }] });
    });
  });
  assert.equal(result.faults, 2);
});

/** A service that waits for `work` within a transaction, while the test waits for the record. */
const transactionAround = (work) => async (shore) => {
  await shore.createTopic('invoices');
  await shore.service('relay', async (context) => {
    const config = { transactionalId: 'relay', transactionTimeout: 10_000 };
    const producer = await connect(context.kafka({ logLevel: 0 }).producer(config));
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'invoices', messages: [{ value: 'a' }] });
    void work(context).then(() => transaction.commit());
  });
  await shore.waitForRecords('invoices');
};

test('skipped time does not end a transaction whose service waits for real I/O', async () => {
  await explore(
    { replay: 'seed=1' },
    transactionAround(() => sleep(1_000)),
  );
});

test('a crash loop ends a wait, and the report mentions the transaction that causes it', async () => {
  const report = await reportOf(
    'seed=1',
    transactionAround((context) => context.sleep(25_000)),
  );
  assert.match(report, /Timed out waiting for 1 record/);
  assert.match(report, /the transaction of relay had been open for 25\.\d s, longer than its transactionTimeout/);
});

test('an unhandled error in the last task of a run does not end the process', async (context) => {
  const escaped = [];
  const listener = (error) => escaped.push(error.message);
  process.on('unhandledRejection', listener);
  context.after(() => process.off('unhandledRejection', listener));
  await explore({ replay: 'seed=1' }, async (shore) => {
    await shore.service('shop', async ({ kafka }) => {
      const producer = await connect(kafka({ logLevel: 0 }).producer());
      const refused = producer.send({ topic: 'invoices' });
      void refused.then(() => 'nothing handles the error of this promise');
      await refused.catch(() => undefined);
    });
  });
  // Node reports unhandled rejections before the next iteration of its event loop.
  await nextIteration();
  assert.deepEqual(escaped, []);
});

test('a wait outlasts the session of a crashed consumer, however long it is', async () => {
  await explore({ replay: 'seed=1 crash-after@handler:1', brokers: 1 }, async (shore) => {
    await send(1);
    const consumer = shore.kafka(QUIET).consumer({ groupId: 'g', sessionTimeout: 320_000, rebalanceTimeout: 400_000 });
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: async () => undefined });
    await shore.waitUntilConsumed('g');
  });
});

test('a wait for a lost record times out although a service keeps polling', async () => {
  const waitsInVain = async (shore) => {
    await send(1);
    void shore.service('relay', async ({ sleep }) => {
      for (;;) await sleep(1_000);
    });
    await shore.waitForRecords('orders', { count: 2 });
  };
  await assert.rejects(explore({ replay: 'seed=1', brokers: 1 }, waitsInVain), /Timed out waiting for 2 records/);
});

test('the signal aborts only after the crashed code has come to a halt', async () => {
  await explore({ replay: 'seed=1 crash-before@service-step:2' }, async (shore) => {
    let isLocked = false;
    const service = await shore.service('shop', async ({ kafka, signal }) => {
      assert.ok(!isLocked);
      signal.addEventListener('abort', () => (isLocked = false));
      const producer = await connect(kafka(QUIET).producer());
      const sent = producer.send(invoiceFor({ value: 'a' }));
      isLocked = true;
      await sent;
      isLocked = false;
    });
    assert.equal(service.starts, 2);
  });
});

test('a crash loses a pending send, and the report says so', async () => {
  const report = await reportOf('seed=1 crash-sending@service-send:1', async (shore) => {
    const outbox = ['a'];
    await shore.createTopic('invoices');
    await shore.service('relay', async ({ kafka }) => {
      const producer = await connect(kafka(QUIET).producer());
      for (const value of outbox.splice(0)) await producer.send(invoiceFor({ value }));
    });
    assert.equal((await shore.records('invoices')).length, 1);
  });
  assert.match(report, /the service relay crashed, with 1 send pending/);
  assert.match(report, /relay was closed while it sent a record to invoices-0\n/);
});

const forwards = (retries, onError) => async (shore) => {
  await shore.createTopic('invoices');
  await send(1);
  await shore.service('billing', async (service) => {
    const kafka = service.kafka({ logLevel: 0, retry: { retries } });
    const producer = await connect(kafka.producer());
    const eachMessage = ({ message }) => producer.send(invoiceFor(message)).catch((error) => onError(error, service));
    await runConsumer(kafka, { eachMessage });
  });
  await shore.waitUntilConsumed('billing');
  assert.notEqual((await shore.records('invoices')).length, 0);
};
const REFUSED_SEND = 'seed=1 refuse-sends@service-send:1';

test('a swallowed send error is found although the backoffs would outlast the session', async () => {
  for (const retries of [8, 20]) {
    const report = await reportOf(
      REFUSED_SEND,
      forwards(retries, () => undefined),
    );
    assert.match(report, /billing\S* gave up on a record for invoices-0.*NOT_ENOUGH_REPLICAS/);
    await explore(
      { replay: REFUSED_SEND },
      forwards(retries, (error) => Promise.reject(error)),
    );
  }
  await explore(
    { replay: REFUSED_SEND },
    forwards(Number.MAX_SAFE_INTEGER, () => undefined),
  );
});

test('a directory that cannot be written does not hide the failure', async () => {
  const directory = join(fileURLToPath(import.meta.url), 'runs');
  const message = /Then the test threw: wrong.*error\.recording\nThe file could not be written.*option directory/s;
  const expected = { code: 'RUN_FAILED', replay: 'seed=1', file: undefined, message };
  await assert.rejects(
    explore({ directory }, () => assert.fail('wrong')),
    expected,
  );
});

test('the report has a failed send before the crash that it has caused, and no line twice', async () => {
  const report = await reportOf(REFUSED_SEND, async (shore) => {
    await shore.createTopic('invoices', { partitions: 1 });
    await shore.service('billing', async ({ kafka, crash }) => {
      const producer = await connect(kafka(QUIET).producer());
      await producer.send({ topic: 'invoices', messages: Array(3).fill({ value: 'a' }) }).catch(crash);
    });
    assert.fail('the end');
  });
  assert.match(report, /began to fail.*\n.*gave up on a record.*\(and 2 more like this\)\n.*because it called crash/);
});

test('the report mentions a handler that has outlived its session, and names who got its record again', async () => {
  const worksFor40Seconds = (commitsMeanwhile) => async (shore) => {
    await shore.createTopic('orders', { partitions: 1 });
    await send(1);
    let handled = 0;
    await shore.service('worker', async ({ kafka, sleep }) => {
      const consumer = await runConsumer(kafka(QUIET), {
        async eachMessage({ topic, partition }) {
          if (++handled > 1) return;
          await sleep(20_000);
          if (commitsMeanwhile) await consumer.commitOffsets([{ topic, partition, offset: '0' }]);
          await sleep(20_000);
        },
      });
    });
    await shore.waitUntilConsumed('billing');
    assert.fail(`handled ${handled}`);
  };
  const report = await reportOf('seed=1', worksFor40Seconds(false));
  assert.match(
    report,
    /worker was still handling offset 0 of orders-0 after 40.\d s without a heartbeat, and lost its/,
  );
  assert.match(report, /the group billing got offset 0 of orders-0 again, in the service worker\n/);
  assert.match(await reportOf('seed=1', worksFor40Seconds(true)), /from explore:\nThen the test threw: handled 1/);
});

test('a wait that times out mentions a handler that is stuck', async () => {
  const isStuck = async (shore) => {
    await send(1);
    const kafka = shore.kafka(QUIET);
    await new Promise((started) => runConsumer(kafka, { eachMessage: () => new Promise(() => started()) }));
    await shore.waitForRecords('orders', { count: 2, timeout: 50 });
  };
  assert.match(await reportOf('seed=1', isStuck), /It has 1.*\nA handler of the group 'billing' is still running/);
});

test('a fault that is enough by itself is found, although no pair with it fails', async () => {
  const failsWithOneOrThree = async (shore) => {
    await shore.createTopic('invoices', { partitions: 1 });
    const producer = await connect(shore.kafka({ logLevel: 0, retry: { initialRetryTime: 1 } }).producer());
    let wasSlow = false;
    for (const value of 'abcde') {
      const start = shore.now();
      await producer.send(invoiceFor({ value }));
      // A lost response takes much longer than a slow link, and a broken connection much less.
      const millis = shore.now() - start;
      wasSlow ||= millis > 200 && millis < 10_000;
    }
    const duplicates = (await shore.records('invoices')).length - 5;
    assert.notEqual(duplicates, wasSlow ? 2 : 1);
  };
  const options = { runs: 2, seed: 3, faults: ['lostResponses', 'slowLinks'] };
  await assert.rejects(explore(options, failsWithOneOrThree), { faults: 1 });
});

test('a test that sleeps for ever fails after its simulated time, and is not repeated', async () => {
  let runs = 0;
  const endless = async (shore) => {
    runs += 1;
    for (;;) await shore.sleep(100);
  };
  await assert.rejects(explore({ simulatedTimeout: 20_000 }, endless), /within 20000 ms on the cluster's clock/);
  assert.equal(runs, 1);
});

test('a service crashes between two calls of a fake, and makes no call afterwards', async () => {
  class Table {
    #rows = [];
    async insert(row) {
      this.#rows.push(row);
    }
    rows() {
      return this.#rows;
    }
  }
  const report = await reportOf('seed=1 crash-at@service-external:2', async (shore) => {
    const db = shore.external('db', { steps: new Table() });
    await send(1);
    const eachMessage = () => db.steps.insert('charged').then(() => db.steps.insert('done'));
    await shore.service('billing', ({ kafka }) => runConsumer(kafka(QUIET), { eachMessage }));
    await shore.waitUntilConsumed('billing');
    assert.fail(db.steps.rows().join());
  });
  assert.match(report, /crashed while it handled offset 0 of orders-0, after db.steps.insert\("charged"\)/);
  assert.match(report, /threw: charged,charged,done\n/);
});

test("the report has the last call of a pool's connection, whose methods are mocks", async () => {
  const claimsFirst = async (shore) => {
    const steps = [];
    const insert = Object.assign((step) => Promise.resolve(steps.push(step)), { _isMockFunction: true });
    const original = { insert };
    const pool = shore.external('pool', {
      connect: async () => original,
      release: (used) => assert.equal(used, original),
    });
    const eachMessage = async () => {
      const connection = await pool.connect();
      if (steps.length === 0) await connection.insert('claimed').then(() => connection.insert('done'));
      pool.release(connection);
    };
    await send(1);
    await shore.service('billing', ({ kafka }) => runConsumer(kafka(QUIET), { eachMessage }));
    await shore.waitUntilConsumed('billing');
    assert.deepEqual(steps, ['claimed', 'done']);
  };
  for (const seed of [1, 101, 201]) {
    await assert.rejects(
      explore({ seed, faults: ['crashes'] }, claimsFirst),
      /after pool.connect\(\).insert\("claimed"\)/,
    );
  }
});

test('a transaction of a fake is atomic, and a warning names its synchronous methods', async (context) => {
  context.mock.method(console, 'warn', () => {});
  const { skipped } = await explore({ runs: 15, faults: ['crashes', 'pauses'] }, async (shore) => {
    let sum = 0;
    const add = async (amount) => {
      sum += amount;
    };
    const db = shore.external('db', { add, transaction: async (work) => work(db), audit() {} });
    const transfer = (tx) => tx.add(1).then(() => tx.add(-1));
    await send(3);
    await shore.service('billing', ({ kafka }) =>
      runConsumer(kafka(QUIET), { eachMessage: () => db.transaction(transfer).then(db.audit) }),
    );
    await shore.waitUntilConsumed('billing');
    assert.equal(sum, 0);
  });
  assert.match(skipped.join(), /they are not async: db.audit$/);
});

test('a wait with a timeout waits for a real timer', async () => {
  await explore({ runs: 1, brokers: 1, faults: ['slowLinks'], timeout: 60_000 }, async (shore) => {
    await send(1);
    await assert.rejects(shore.waitForRecords('orders', { count: 2 }), /Skipped time fires no real timers/);
  });
  await explore({ runs: 1, brokers: 1, faults: ['slowLinks'], timeout: 60_000 }, async (shore) => {
    await send(1);
    setTimeout(() => send(1), 2_000);
    await shore.waitForRecords('orders', { count: 2, timeout: 60_000 });
  });
});

test('the report says what another instance did during a pause', async () => {
  const report = await reportOf('seed=1 long-pause@external:1', async (shore) => {
    const write = shore.external('write', async () => {});
    await shore.createTopic('orders', { partitions: 1 });
    for (const name of ['a', 'b']) {
      await shore.service(name, ({ kafka }) =>
        runConsumer(kafka(QUIET), { eachMessage: ({ message }) => write('row', message.offset) }),
      );
    }
    await send(2);
    await shore.waitUntilConsumed('billing');
    assert.fail('the row is stale');
  });
  assert.match(report, /took over orders-0 from the service ., and got offsets 0 to 1/);
  assert.match(report, /meanwhile, the service . called write\("row", "0"\), write\("row", "1"\)/);
  assert.match(report, /continued with write\("row", "0"\)/);
  assert.match(report, /finished offset 0 of orders-0 after the service . had got offset 1/);
});

test('the report names a consumer that has stopped for good', async () => {
  const report = await reportOf('seed=1', async (shore) => {
    await send(1);
    await consume(shore, () => Promise.reject(Object.assign(new Error('fenced'), { retriable: false })));
  });
  assert.match(report, /billing stopped consuming for good: its consumer emitted CRASH with restart: false.*fenced/);
});

test('a handler without a fake causes one warning', async (context) => {
  const warn = context.mock.method(console, 'warn', () => {});
  const withoutFake = async (shore) => {
    await send(1);
    const consumer = shore.kafka().consumer({ groupId: 'unmarked' });
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: async () => {} });
    await shore.waitUntilConsumed('unmarked');
  };
  await explore({ runs: 1, faults: ['pauses'] }, withoutFake);
  const { skipped } = await explore({ runs: 1, faults: ['pauses'] }, withoutFake);
  assert.match(skipped.join(), /the handlers of 'unmarked' call no async method of shore.external/);
  assert.equal(warn.mock.callCount(), 1);
});
