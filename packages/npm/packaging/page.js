// The test that every bundled page runs: a cluster in memory, and one in IndexedDB that survives closing and refuses
// to open if its files are incompatible.

import { order } from './order.mjs';

export async function tour({ KafkaShore, StoreLockedError }) {
  const memory = await KafkaShore.create('memory://');
  expect((await apiVersions(memory)).has(0), 'Produce is advertised');
  await memory.createTopic('orders', { partitions: 3 });
  await memory.reset();
  await memory.createTopic('orders', { partitions: 3 });
  await memory.close();

  const first = await KafkaShore.create('idb://shop');
  await first.createTopic('orders', { partitions: 3 });
  const refused = await KafkaShore.create('idb://shop').catch((error) => error);
  expect(refused instanceof StoreLockedError, 'a second opener is refused');
  expect(refused.message.includes(location.href), `the holder is named: ${refused.message}`);
  await first.close();
  const second = await KafkaShore.create('idb://shop');
  expect(second.clusterId === first.clusterId, 'it is the same cluster');
  const again = await second.createTopic('orders').catch((error) => error);
  expect(again.errorCode === 36, 'the topic is still there');
  await second.reset();
  await second.createTopic('orders');
  await second.close();

  const badConfig = await KafkaShore.create('idb://shop', { config: { 'num.partitions': 0 } }).catch((error) => error);
  expect(
    badConfig.code === 'INVALID_OPTION' && badConfig.message.includes('num.partitions'),
    `a bad config is named: ${badConfig}`,
  );
  await changeMeta('shop', 'note:cluster id', new TextEncoder().encode('A'.repeat(22)));
  const foreign = await KafkaShore.create('idb://shop').catch((error) => error);
  expect(
    foreign.code === 'STORE_FAILED' && foreign.message.includes(`has cluster.id=${first.clusterId}`),
    `foreign files are refused: ${foreign}`,
  );
  await changeMeta('shop', 'format', 99);
  const newer = await KafkaShore.create('idb://shop').catch((error) => error);
  expect(newer.code === 'STORE_VERSION' && newer.message.includes('format 99'), `a newer format is refused: ${newer}`);

  const noPort = await memory.listen().catch((error) => error);
  expect(noPort.code === 'CLOSED', 'a closed cluster says so');
  const noFile = await KafkaShore.create('file://./data').catch((error) => error);
  expect(noFile.code === 'UNSUPPORTED', 'a browser has no files');
}

/** A browser cannot follow code across an `await`, and services must not depend on that. */
async function crashService({ explore, logLevel }) {
  const events = [];
  const test = async (shore) => {
    const shop = shore.kafka({ logLevel: logLevel.NOTHING }).producer();
    await shop.connect();
    await shop.send({ topic: 'orders', messages: [{ value: 'tea' }] });
    await shore.service('billing', async ({ kafka, sleep, signal }) => {
      signal.addEventListener('abort', () => events.push('aborted'));
      await sleep(1);
      const client = kafka({ logLevel: logLevel.NOTHING, requestTimeout: 20_000 });
      const producer = client.producer();
      await producer.connect();
      const consumer = client.consumer({ groupId: 'billing' });
      await consumer.subscribe({ topic: 'orders', fromBeginning: true });
      const eachMessage = async ({ message }) => {
        await sleep(10);
        events.push('sending');
        await producer.send({ topic: 'invoices', messages: [message] }).finally(() => events.push('sent'));
      };
      await consumer.run({ eachMessage });
    });
    await shore.waitUntilConsumed('billing');
  };
  // The second send waits 20 seconds for its timeout, which the clock has to skip.
  await explore({ replay: 'seed=1 crash-sending@service-send:1 time-out@send:3' }, test);
  expect(events.join() === 'sending,aborted,sending,sent,aborted', `the crash ends the first handler: ${events}`);
}

/** Changes an entry of a closed store. */
function changeMeta(store, key, value) {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open(store);
    opening.onerror = reject;
    opening.onsuccess = () => {
      const transaction = opening.result.transaction('meta', 'readwrite');
      transaction.objectStore('meta').put(value, key);
      transaction.oncomplete = resolve;
      opening.result.close();
    };
  });
}

/** The API keys that the broker supports. Sends a hand-made ApiVersions request. */
function apiVersions(shore) {
  const request = new Uint8Array([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 255, 255]);
  return new Promise((resolve, reject) => {
    const socket = shore.socketFactory()({ host: 'any', port: 1, onConnect: () => socket.write(request) });
    socket.on('end', () => reject(new Error('the connection ended')));
    socket.on('data', (frame) => {
      const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
      const keys = new Set();
      for (let i = 0; i < view.getInt32(10); i++) keys.add(view.getInt16(14 + 6 * i));
      resolve(keys);
    });
  });
}

function expect(condition, what) {
  if (!condition) throw new Error(`failed: ${what}`);
}

export async function run(api, report = (result) => (document.title = result)) {
  try {
    await tour(api);
    await order(api);
    await crashService(api);
    report('ok');
  } catch (error) {
    report(String(error?.stack ?? error));
  }
}
