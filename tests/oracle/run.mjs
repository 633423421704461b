#!/usr/bin/env node
// Sends transcripts to Apache Kafka and to `shore serve`, and compares the answers.
//
//   node run.mjs [TRANSCRIPT]...              compare with a live Apache Kafka, and check its recorded answers
//   node run.mjs --record [TRANSCRIPT]...     the same, and record the answers of Apache Kafka
//   node run.mjs --committed [TRANSCRIPT]...  compare with the recorded answers, without Java
//   node run.mjs --show TRANSCRIPT            print the answers of `shore serve`
//   node run.mjs --text TRANSCRIPT            print the transcript
//
// A TRANSCRIPT is a file in transcripts/ (path or name) or a generated one (generate.mjs): g-001 and so on.
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { fileURLToPath } from 'node:url'
import * as answers from './answers.mjs'
import { COMMON, kafkaMissing, startCluster, startKafka, startKafkaCluster, startShore } from './brokers.mjs'
import { checkExplanations, compare, format } from './compare.mjs'
import { uncovered } from './coverage.mjs'
import { EXPLAINED } from './explained.mjs'
import { generate, generated } from './generate.mjs'
import { block } from './notation.mjs'
import { play } from './play.mjs'
import { loadApis } from './schema.mjs'
import { warm } from './settle.mjs'
import { parseTranscript, REFERENCE } from './transcript.mjs'

const HERE = fileURLToPath(new URL('.', import.meta.url))
const AT_ONCE = 12
/** In a cluster, leaders change only as the transcripts demand. */
const CLUSTER = { ...COMMON, 'auto.leader.rebalance.enable': false }

function load(names) {
  const files = readdirSync(`${HERE}transcripts`).filter(file => file.endsWith('.txt')).map(file => basename(file, '.txt')).sort()
  const all = [...files, ...generated]
  const wanted = names.map(name => basename(name, '.txt'))
  const unknown = wanted.find(name => !all.includes(name))
  if (unknown) throw new Error(`unknown transcript ${unknown}; the transcripts are ${files.join(', ')}, and ${generated[0]} to ${generated.at(-1)}`)
  return (wanted.length > 0 ? wanted : all).map(name => {
    const text = generated.includes(name) ? generate(name) : readFileSync(`${HERE}transcripts/${name}.txt`, 'utf8')
    return parseTranscript(name, text)
  })
}

/** Plays all transcripts, several at a time. Those marked `alone` run last, one by one. */
async function playAll(transcripts, broker) {
  await warm(broker, loadApis(transcripts[0].referee))
  const results = new Map()
  const one = async transcript => {
    try {
      results.set(transcript.name, answers.plain(await play(transcript, broker, loadApis(transcript.referee))))
    } catch (error) {
      results.set(transcript.name, error)
    }
  }
  const queue = transcripts.filter(transcript => !transcript.alone)
  await Promise.all(Array.from({ length: AT_ONCE }, async () => {
    while (queue.length > 0) await one(queue.shift())
  }))
  for (const transcript of transcripts.filter(transcript => transcript.alone)) await one(transcript)
  for (const { side } of broker.nodes ?? [broker]) side?.end()
  return results
}

/** @returns {Promise<{results: Map<string, object[] | Error>, versions: Record<number, [number, number]>}>} */
async function withBroker(start, transcripts) {
  const broker = await start()
  try {
    const results = await playAll(transcripts, broker)
    const broken = broker.log().match(/^.*panicked[^]{0,2000}/m)
    if (broken) results.set('the broker itself', new Error(`${broker.name} panicked: ${broken[0]}`))
    return { results, versions: broker.versions }
  } finally {
    await broker.stop()
  }
}

/**
 * Plays the transcripts of each version of Apache Kafka to a broker of their own, and those for a cluster to three brokers.
 *
 * @returns {Promise<{results: Map<string, object[] | Error>, versions: Record<number, [number, number]>}>}
 */
async function playByReferee(transcripts, start, startThree) {
  const all = { results: new Map(), versions: {} }
  const play = async (start, selected) => {
    if (selected.length === 0) return
    const { results, versions } = await withBroker(start, selected)
    for (const [name, result] of results) all.results.set(name, result)
    all.versions = versions
  }
  for (const version of new Set(transcripts.map(transcript => transcript.referee))) {
    const selected = transcripts.filter(transcript => transcript.referee === version)
    await play(() => start(version), selected.filter(transcript => !transcript.isCluster))
    await play(() => startThree(version), selected.filter(transcript => transcript.isCluster))
  }
  return all
}

class Report {
  constructor() {
    this.requests = 0
    this.unexplained = 0
    this.failures = 0
    this.explained = new Map()
  }

  transcript(name, kafka, ours) {
    for (const side of [kafka, ours]) {
      if (side instanceof Error) return this.fail(name, side.message)
    }
    this.requests += ours.length
    const found = compare(kafka, ours)
    const open = found.filter(difference => !difference.explained)
    for (const { explained } of found) if (explained) this.explained.set(explained, (this.explained.get(explained) ?? 0) + 1)
    this.unexplained += open.length
    if (open.length > 0) console.log(`\n${name}: ${ours.length} answers, ${open.length} unexplained differences\n${open.map(format).join('\n')}`)
  }

  /** Checks the recorded answers of Apache Kafka against its live answers. */
  checkRecorded(name, recorded, live) {
    if (live instanceof Error) return
    if (recorded instanceof Error) return this.fail(name, recorded.message)
    const changed = compare(recorded, live)
    if (changed.length > 0) this.fail(name, `Apache Kafka answers differently than recorded:\n${changed.map(format).join('\n')}`)
  }

  fail(name, why) {
    this.failures += 1
    console.log(`\n${name}: ${why}`)
  }

  end() {
    console.log()
    for (const [name, count] of [...this.explained].sort()) console.log(`explained: ${String(count).padStart(5)} x ${name}`)
    console.log(`${this.requests} answers compared, ${this.unexplained} unexplained differences${this.failures ? `, ${this.failures} other failures` : ''}`)
    return this.unexplained + this.failures === 0
  }
}

const recordedAnswers = transcript => {
  try {
    return answers.read(transcript)
  } catch (error) {
    return error
  }
}

async function main(args) {
  const flags = args.filter(arg => arg.startsWith('--'))
  const unknown = flags.find(flag => !['--record', '--committed', '--show', '--text'].includes(flag))
  if (unknown) throw new Error(`unknown option ${unknown}`)
  checkExplanations()
  const names = args.filter(arg => !arg.startsWith('--'))
  const transcripts = load(names)
  if (flags.includes('--text')) {
    for (const { name, text } of transcripts) console.log(`# ${name}\n${text}`)
    return true
  }
  const { results: ours, versions } = await playByReferee(transcripts, () => startShore(COMMON, ['--controller-port', 0]), () => startCluster(CLUSTER))
  if (flags.includes('--show')) return show(ours)
  const report = new Report()
  if (ours.has('the broker itself')) report.fail('shore', ours.get('the broker itself').message)
  const live = !flags.includes('--committed')
  if (live && kafkaMissing()) throw new Error(`${kafkaMissing()}; \`--committed\` compares with recorded answers`)
  const kafka = live ? (await playByReferee(transcripts, version => startKafka(version), version => startKafkaCluster(version, CLUSTER))).results : new Map(transcripts.map(transcript => [transcript.name, recordedAnswers(transcript)]))
  for (const transcript of transcripts) report.transcript(transcript.name, kafka.get(transcript.name), ours.get(transcript.name))
  if (flags.includes('--record')) {
    answers.write(transcripts.map(transcript => [transcript, kafka.get(transcript.name)]).filter(([, recorded]) => !(recorded instanceof Error)))
  } else if (live) {
    for (const transcript of transcripts) report.checkRecorded(transcript.name, recordedAnswers(transcript), kafka.get(transcript.name))
  }
  if (names.length === 0) {
    const missing = uncovered(versions, loadApis(REFERENCE), ours.values())
    const idle = EXPLAINED.filter(({ name }) => !report.explained.has(name)).map(({ name }) => name)
    if (idle.length > 0) report.fail('explained.mjs', `no difference needs these explanations: ${idle.join('; ')}`)
    if (missing.length > 0) report.fail('coverage', `advertised, but not covered by a transcript: ${missing.join(', ')}`)
  }
  return report.end()
}

function show(results) {
  for (const [name, result] of results) {
    console.log(`# ${name}`)
    if (result instanceof Error) console.log(result.message)
    else result.forEach(({ label, answer }, index) => console.log(`\n${index + 1} ${label}${typeof answer === 'string' ? `: ${answer}` : `\n${block(answer)}`}`))
  }
  return true
}

try {
  process.exitCode = (await main(process.argv.slice(2))) ? 0 : 1
} catch (error) {
  console.error(`oracle: ${error.message}`)
  process.exitCode = 2
}
