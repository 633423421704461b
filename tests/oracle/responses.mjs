// The recorded responses of Apache Kafka: a file for each written transcript, and one for all generated transcripts.
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { block, line, parseFields } from './notation.mjs';

const pathOf = (name) => fileURLToPath(new URL(`responses/${name}.txt`, import.meta.url));
/** Ignores comments, so that editing one does not invalidate the recording. */
const hash = (text) =>
  createHash('sha256')
    .update(text.replace(/^#.*\n/gm, ''))
    .digest('hex')
    .slice(0, 32);
const isGenerated = (transcript) => /^g-\d+$/.test(transcript.name);
const fileOf = (transcript) => (isGenerated(transcript) ? `generated-${transcript.kafkaVersion}` : transcript.name);

/** Writes responses to the files of their transcripts. */
export function write(recorded) {
  const header = (kafkaVersion) =>
    `# What Apache Kafka ${kafkaVersion} responded; written by \`cargo xtask oracle --record\`.\n`;
  const generated = {};
  for (const [transcript, responses] of recorded) {
    const { name, kafkaVersion, text } = transcript;
    if (!isGenerated(transcript)) {
      writeFileSync(
        pathOf(name),
        `${header(kafkaVersion)}\n# ${name} ${hash(text)}\n${responses.map(formatMultiline).join('')}`,
      );
    } else {
      generated[kafkaVersion] ??= sections(fileOf(transcript));
      generated[kafkaVersion].set(name, { transcriptHash: hash(text), body: responses.map(formatCompact).join('') });
    }
  }
  for (const [kafkaVersion, all] of Object.entries(generated)) {
    const text = [...all].sort().map(([name, { transcriptHash, body }]) => `\n# ${name} ${transcriptHash}\n${body}`);
    writeFileSync(pathOf(`generated-${kafkaVersion}`), header(kafkaVersion) + text.join(''));
  }
}

function formatMultiline({ label, response }, index) {
  return typeof response === 'string'
    ? `\n${index + 1} ${label}: ${response}\n`
    : `\n${index + 1} ${label}\n${block(response)}`;
}

function formatCompact({ label, response }, index) {
  if (typeof response === 'string') return `${index + 1} ${label}: ${response}\n`;
  return `${index + 1} ${label}\n  ${Object.entries(response)
    .map(([key, value]) => `${key}: ${line(value)}`)
    .join(', ')}\n`;
}

/** Splits a file of responses into one section per transcript. */
function sections(file) {
  if (!existsSync(pathOf(file))) return new Map();
  const parts = readFileSync(pathOf(file), 'utf8').split(/\n# ([\w.-]+) ([0-9a-f]{32})\n/);
  const all = new Map();
  for (let at = 1; at < parts.length; at += 3) {
    all.set(parts[at], { transcriptHash: parts[at + 1], body: `${parts[at + 2].trimEnd()}\n` });
  }
  return all;
}

const files = {};
/** Returns the recorded responses to a transcript. */
export function read(transcript) {
  const { name, text } = transcript;
  const solution = `run \`cargo xtask oracle --record ${name}\``;
  const file = fileOf(transcript);
  files[file] ??= sections(file);
  const found = files[file].get(name);
  if (!found) throw new Error(`there are no recorded responses for ${name}; ${solution}`);
  if (found.transcriptHash !== hash(text)) {
    throw new Error(`${name} has changed since its responses were recorded; ${solution}`);
  }
  return found.body
    .split(/\n(?=\d+ )/)
    .filter((text) => text.trim())
    .map((stanza) => {
      const [, header, fields] = stanza.match(/^\s*\d+ ([^\n]*)\n?([\s\S]*)$/);
      const noResponse = header.match(/^(.*): (closed|nothing)$/);
      return noResponse
        ? { label: noResponse[1], response: noResponse[2] }
        : { label: header, response: parseFields(fields) };
    });
}

/** Returns responses as they would be read from a file, where printable bytes become text. */
export function roundTrip(responses) {
  return responses.map(({ label, response }) => ({
    label,
    response: typeof response === 'string' ? response : parseFields(block(response)),
  }));
}
