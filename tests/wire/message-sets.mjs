#!/usr/bin/env node
// Writes tests/wire/message-sets.txt: how Apache Kafka 3.9.1, the last version with message formats 0 and 1, converts
// the message sets of old clients, and batches for old clients (see MessageSets.java):
//
//     node tests/wire/message-sets.mjs
//
// Needs Java 25 and Maven.
import { fileURLToPath } from 'node:url';
import { runWithKafka } from '../oracle/brokers.mjs';

const file = (name) => fileURLToPath(new URL(name, import.meta.url));
runWithKafka('3.9.1', file('MessageSets.java'), [file('message-sets.txt')]);
