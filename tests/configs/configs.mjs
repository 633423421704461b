#!/usr/bin/env node
// Writes tests/configs/configs.txt: the errors of Apache Kafka for static broker configs. Most values are tested alone
// (at the limits, beyond them, of the wrong type); together.txt has combinations (see Configs.java):
//
//     node tests/configs/configs.mjs
//
// Needs Java 25 and Maven.
import { fileURLToPath } from 'node:url';
import { runWithKafka } from '../oracle/brokers.mjs';

const file = (name) => fileURLToPath(new URL(name, import.meta.url));
runWithKafka('4.3.1', file('Configs.java'), [file('configs.txt'), file('together.txt')]);
