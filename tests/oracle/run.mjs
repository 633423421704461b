#!/usr/bin/env node
// Sends transcripts to Apache Kafka and to `shore serve`, and compares the responses.
//
//   node run.mjs [TRANSCRIPT]...              compare with a live Apache Kafka, and check its recorded responses
//   node run.mjs --record [TRANSCRIPT]...     the same, and record the responses of Apache Kafka
//   node run.mjs --committed [TRANSCRIPT]...  compare with the recorded responses, without Java
//   node run.mjs --show TRANSCRIPT            print the responses of `shore serve`
//   node run.mjs --text TRANSCRIPT            print the transcript
//
// A TRANSCRIPT is a file in transcripts/ (path or name) or a generated one (generate.mjs): g-001 and so on.
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as responses from './responses.mjs';
import {
  COMMON,
  kafkaMissing,
  startCluster,
  startKafka,
  startKafkaCluster,
  startSecureKafka,
  startSecureShore,
  startShore,
} from './brokers.mjs';
import { compare, format } from './compare.mjs';
import { uncovered } from './coverage.mjs';
import { atOnce } from '../programs.mjs';
import { EXPLAINED } from './explained.mjs';
import { generate, generated } from './generate.mjs';
import { block } from './notation.mjs';
import { play } from './play.mjs';
import { loadApis } from './schema.mjs';
import { warmUp } from './settle.mjs';
import { parseTranscript, REFERENCE } from './transcript.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const CONCURRENCY = 12;
const CHEAP_GROUPS_AT_ONCE = 6;
/** In a cluster, leaders change only as the transcripts demand. */
const CLUSTER = { ...COMMON, 'auto.leader.rebalance.enable': false };
const WITH_SELECTOR = {
  ...CLUSTER,
  'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
};
const RACKS = ['east', 'west', 'west'];
/** How each side starts the brokers for each `setup` of a transcript. */
const SHORE = {
  single: () => startShore(COMMON, ['--controller-port', 0]),
  secure: () => startSecureShore(),
  cluster: () => startCluster(CLUSTER),
  racks: () => startCluster(WITH_SELECTOR, RACKS),
};
const KAFKA = {
  single: startKafka,
  secure: (version) => startSecureKafka(version),
  cluster: (version) => startKafkaCluster(version, CLUSTER),
  racks: (version) => startKafkaCluster(version, WITH_SELECTOR, RACKS),
};

function load(names) {
  const files = readdirSync(`${HERE}transcripts`)
    .filter((file) => file.endsWith('.txt'))
    .map((file) => basename(file, '.txt'))
    .sort();
  const all = [...files, ...generated];
  const wanted = names.map((name) => basename(name, '.txt'));
  const unknown = wanted.find((name) => !all.includes(name));
  if (unknown) {
    throw new Error(
      `unknown transcript ${unknown}; the transcripts are ${files.join(', ')}, and ${generated[0]} to ${generated.at(-1)}`,
    );
  }
  return (wanted.length > 0 ? wanted : all).map((name) => {
    const text = generated.includes(name) ? generate(name) : readFileSync(`${HERE}transcripts/${name}.txt`, 'utf8');
    return parseTranscript(name, text);
  });
}

/** Plays all transcripts, several at a time. Those marked `alone` run last, one by one. */
async function playAll(transcripts, broker) {
  await warmUp(broker, loadApis(transcripts[0].kafkaVersion));
  const results = new Map();
  const one = async (transcript) => {
    try {
      results.set(
        transcript.name,
        responses.roundTrip(await play(transcript, broker, loadApis(transcript.kafkaVersion))),
      );
    } catch (error) {
      results.set(transcript.name, error);
    }
  };
  const queue = transcripts.filter((transcript) => !transcript.alone);
  await Promise.all(
    Array.from({ length: CONCURRENCY }, async () => {
      while (queue.length > 0) await one(queue.shift());
    }),
  );
  for (const transcript of transcripts.filter((transcript) => transcript.alone)) await one(transcript);
  for (const { side } of broker.nodes ?? [broker]) side?.end();
  return results;
}

/** @returns {Promise<{results: Map<string, object[] | Error>, versions: Record<number, [number, number]>}>} */
async function withBroker(start, transcripts) {
  const broker = await start();
  try {
    const results = await playAll(transcripts, broker);
    const panic = broker.log().match(/^.*panicked[\s\S]{0,2000}/m);
    if (panic) results.set('the broker itself', new Error(`${broker.name} panicked: ${panic[0]}`));
    return { results, versions: broker.versions };
  } finally {
    await broker.stop();
  }
}

/**
 * Groups the transcripts by Apache Kafka version and setup, and plays each group to new brokers. If brokers are cheap,
 * the groups run at the same time, and each `alone` transcript is a group. A `secure` one always is, because it would
 * see the ACLs of the others.
 *
 * @returns {Promise<{results: Map<string, object[] | Error>, versions: Record<number, [number, number]>}>}
 */
async function playByKafkaVersion(transcripts, start, { areBrokersCheap = false } = {}) {
  const groups = new Map();
  for (const transcript of transcripts) {
    const { kafkaVersion, setup, alone, name } = transcript;
    const hasOwnBroker = alone && (areBrokersCheap || setup === 'secure');
    const key = [kafkaVersion, setup, hasOwnBroker ? name : ''].join();
    groups.set(key, [...(groups.get(key) ?? []), transcript]);
  }
  const all = { results: new Map(), versions: {} };
  await atOnce(areBrokersCheap ? CHEAP_GROUPS_AT_ONCE : 1, [...groups.values()], async (group) => {
    const [{ kafkaVersion, setup }] = group;
    const { results, versions } = await withBroker(() => start[setup](kafkaVersion), group);
    for (const [name, result] of results) all.results.set(name, result);
    all.versions = versions;
  });
  return all;
}

class Report {
  constructor() {
    this.requests = 0;
    this.unexplained = 0;
    this.failures = 0;
    this.explained = new Map();
  }

  transcript(name, kafka, ours) {
    for (const side of [kafka, ours]) {
      if (side instanceof Error) return this.fail(name, side.message);
    }
    this.requests += ours.length;
    const found = compare(kafka, ours);
    const unexplained = found.filter((difference) => !difference.explained);
    for (const { explained } of found) {
      if (explained) this.explained.set(explained, (this.explained.get(explained) ?? 0) + 1);
    }
    this.unexplained += unexplained.length;
    if (unexplained.length > 0) {
      console.log(
        `\n${name}: ${ours.length} responses, ${unexplained.length} unexplained differences\n${unexplained.map(format).join('\n')}`,
      );
    }
  }

  /** Checks the recorded responses of Apache Kafka against its live responses. */
  checkRecorded(name, recorded, live) {
    if (live instanceof Error) return;
    if (recorded instanceof Error) return this.fail(name, recorded.message);
    const changed = compare(recorded, live);
    if (changed.length > 0) {
      this.fail(name, `Apache Kafka responds differently than recorded:\n${changed.map(format).join('\n')}`);
    }
  }

  fail(name, why) {
    this.failures += 1;
    console.log(`\n${name}: ${why}`);
  }

  end() {
    console.log();
    for (const [name, count] of [...this.explained].sort()) {
      console.log(`explained: ${String(count).padStart(5)} x ${name}`);
    }
    console.log(
      `${this.requests} responses compared, ${this.unexplained} unexplained differences${this.failures ? `, ${this.failures} other failures` : ''}`,
    );
    return this.unexplained + this.failures === 0;
  }
}

const recordedResponses = (transcript) => {
  try {
    return responses.read(transcript);
  } catch (error) {
    return error;
  }
};

async function main(args) {
  const flags = args.filter((arg) => arg.startsWith('--'));
  const unknown = flags.find((flag) => !['--record', '--committed', '--show', '--text'].includes(flag));
  if (unknown) throw new Error(`unknown option ${unknown}`);
  const names = args.filter((arg) => !arg.startsWith('--'));
  const transcripts = load(names);
  if (flags.includes('--text')) {
    for (const { name, text } of transcripts) console.log(`# ${name}\n${text}`);
    return true;
  }
  const { results: ours, versions } = await playByKafkaVersion(transcripts, SHORE, { areBrokersCheap: true });
  if (flags.includes('--show')) return show(ours);
  const report = new Report();
  if (ours.has('the broker itself')) report.fail('shore', ours.get('the broker itself').message);
  const live = !flags.includes('--committed');
  if (live && kafkaMissing()) throw new Error(`${kafkaMissing()}; \`--committed\` compares with recorded responses`);
  const kafka = live
    ? (await playByKafkaVersion(transcripts, KAFKA)).results
    : new Map(transcripts.map((transcript) => [transcript.name, recordedResponses(transcript)]));
  for (const transcript of transcripts) {
    report.transcript(transcript.name, kafka.get(transcript.name), ours.get(transcript.name));
  }
  if (flags.includes('--record')) {
    responses.write(
      transcripts
        .map((transcript) => [transcript, kafka.get(transcript.name)])
        .filter(([, recorded]) => !(recorded instanceof Error)),
    );
  } else if (live) {
    for (const transcript of transcripts) {
      report.checkRecorded(transcript.name, recordedResponses(transcript), kafka.get(transcript.name));
    }
  }
  if (names.length === 0) {
    const missing = uncovered(versions, loadApis(REFERENCE), ours.values());
    const unused = EXPLAINED.filter(({ name }) => !report.explained.has(name)).map(({ name }) => name);
    if (unused.length > 0) report.fail('explained.mjs', `no difference needs these explanations: ${unused.join('; ')}`);
    if (missing.length > 0) {
      report.fail('coverage', `advertised, but not covered by a transcript: ${missing.join(', ')}`);
    }
  }
  return report.end();
}

function show(results) {
  for (const [name, result] of results) {
    console.log(`# ${name}`);
    if (result instanceof Error) console.log(result.message);
    else {
      for (const [index, { label, response }] of result.entries()) {
        console.log(
          `\n${index + 1} ${label}${typeof response === 'string' ? `: ${response}` : `\n${block(response)}`}`,
        );
      }
    }
  }
  return true;
}

try {
  process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1;
} catch (error) {
  console.error(`oracle: ${error.message}`);
  process.exitCode = 2;
}
