// The module behind 'kafka-node': the classes that tutorials use, on top of our clients.
import { KafkaClient } from './client.js';
import { Consumer } from './consumer.js';
import { HighLevelProducer, KeyedMessage, Producer } from './producer.js';

const MISSING = [
  'ConsumerGroup',
  'ConsumerGroupStream',
  'ConsumerStream',
  'ProducerStream',
  'Offset',
  'Admin',
  'Client',
];

function missing(name: string) {
  const available = 'KafkaClient, Producer, HighLevelProducer and Consumer';
  // Programs call it with `new`, so it cannot be an arrow function.
  return function MissingClass() {
    throw new Error(`kafka-node in the editor has no ${name}, only ${available}. Use kafkajs.`);
  };
}

export const kafkaNode = {
  KafkaClient,
  Producer,
  HighLevelProducer,
  KeyedMessage,
  Consumer,
  ...Object.fromEntries(MISSING.map((name) => [name, missing(name)])),
};
