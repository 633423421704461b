// Runs with the real kafka-node (program.mjs) and in the editor (tests/web/terminal.spec.mjs). Both must print
// program.txt. The topics `one` and `three` have that many partitions.
const { KafkaClient, Producer, HighLevelProducer, KeyedMessage, Consumer } = require('kafka-node');

const connect = () => new KafkaClient({ kafkaHost: process.env.BOOTSTRAP });
const once = (emitter, event) => new Promise((resolve) => emitter.once(event, resolve));
const call = (object, method, ...values) =>
  new Promise((resolve) => object[method](...values, (error, result) => resolve(error ? error.name : result)));
const print = (what, value) => console.log(what, JSON.stringify(value));

async function read(what, count, payloads, options) {
  const consumer = new Consumer(connect(), payloads, options);
  const messages = [];
  await new Promise((resolve) => {
    consumer.on('message', (message) => messages.push(message) === count && resolve());
    consumer.on('error', (error) => resolve(messages.push(`${error.name}: ${error.message}`)));
  });
  for (const message of messages.slice(0, Math.max(count, 1))) print(what, message);
  await call(consumer, 'close');
}

async function main() {
  const client = connect();
  const producer = new Producer(client);
  const early = call(producer, 'send', [{ topic: 'one', messages: 'early' }]);
  await once(producer, 'ready');
  print('before ready', await early);
  print(
    'default',
    await call(producer, 'send', [
      { topic: 'one', messages: 'hi', partition: 0 },
      { topic: 'one', messages: ['hello', new KeyedMessage('k', 'world')] },
    ]),
  );
  print('first partition', await call(producer, 'send', [{ topic: 'three', key: 'user1', messages: 'a' }]));
  const keyed = new Producer(client, { partitionerType: 3 });
  for (const key of ['user1', 'user2', 'a much longer key', undefined]) {
    print(`keyed ${key}`, await call(keyed, 'send', [{ topic: 'three', key, messages: 'b' }]));
  }
  const cyclic = new HighLevelProducer(client);
  for (let count = 0; count < 4; count += 1) {
    print('cyclic', await call(cyclic, 'send', [{ topic: 'three', messages: 'c' }]));
  }
  const custom = new Producer(client, { partitionerType: 4 }, (partitions) => partitions.at(-1));
  print('custom', await call(custom, 'send', [{ topic: 'three', messages: 'd' }]));

  await read('all', 4, [{ topic: 'one', partition: 0 }], { autoCommit: false });
  await read('from offset', 1, [{ topic: 'one', offset: 2 }], { autoCommit: false, fromOffset: true });
  await read('no topic', 0, [{ topic: 'nowhere' }], { autoCommit: false });
  await read(
    'no partition',
    0,
    [
      { topic: 'one', partition: 0 },
      { topic: 'one', partition: 1 },
    ],
    { autoCommit: false, groupId: 'other' },
  );
  await call(client, 'close');
}
main();
