// Parses transcripts. README.md describes their notation.
import { parseFields } from './notation.mjs';
import { errorCode } from './errors.mjs';
import { matrixUsers } from './permissions.mjs';

/**
 * @typedef {object} Step
 * @property {'request'|'awaitResponse'|'close'|'wait'|'kill'|'start'|'raw'|'read'} kind
 * @property {string} label  the name of the step in the file of responses
 */

/** The version of Apache Kafka for transcripts without `referee`. */
export const REFERENCE = '4.3.1';

/**
 * @returns {{name: string, text: string, alone: boolean, setup: 'single'|'secure'|'cluster'|'racks',
 * kafkaVersion: string,
 * steps: Step[]}}
 */
export function parseTranscript(name, text) {
  const transcript = { name, text, alone: false, setup: 'single', kafkaVersion: REFERENCE, steps: [] };
  for (const { head, body, at, skipsMissingFields } of stanzas(repeat(text))) {
    try {
      const [first, ...words] = head.split(/\s+/);
      if (first === 'alone') transcript.alone = true;
      else if (['cluster', 'racks', 'secure'].includes(first)) transcript.setup = first;
      else if (first === 'referee') transcript.kafkaVersion = words[0];
      else transcript.steps.push(...steps(first, words, body, skipsMissingFields));
    } catch (error) {
      throw new Error(`${name}.txt, line ${at} (${head}): ${error.message}`);
    }
  }
  return transcript;
}

/** Repeats the lines between `each 0-3` and `end` for every number, which replaces `%v`. As with a range of versions, fields
 * that a version does not have are left out. */
function repeat(text) {
  const out = [];
  let block;
  for (const [index, line] of text.split('\n').entries()) {
    const each = line.match(/^each (\d+)-(\d+)\s*$/);
    if (each) block = { from: Number(each[1]), to: Number(each[2]), lines: [] };
    else if (line.trim() === 'end' && block) {
      for (let v = block.from; v <= block.to; v += 1) {
        for (const [line, at] of block.lines) out.push([line.replaceAll('%v', v), at, true]);
      }
      block = undefined;
    } else (block?.lines ?? out).push([line, index + 1, false]);
  }
  if (block) throw new Error('`each` without `end`');
  return out;
}

function stanzas(lines) {
  const all = [];
  for (const [line, at, skipsMissingFields] of lines) {
    if (/^\s*(#|$)/.test(line)) continue;
    if (/^\s/.test(line)) {
      if (all.length === 0) throw new Error(`line ${at} does not belong to a request`);
      all.at(-1).body += `${line}\n`;
    } else all.push({ head: line.trim(), body: '', at, skipsMissingFields });
  }
  return all;
}

const DIRECTIVES = {
  answer: (name) => ({ kind: 'awaitResponse', name }),
  close: (conn) => ({ conn }),
  wait: (ms) => ({ ms: Number(ms) }),
  kill: (node) => ({ node: Number(node) }),
  start: (node) => ({ node: Number(node) }),
};

/** The kinds of steps with frames that are not requests. A `token` has its own label for explained.mjs. */
const FRAME_STEPS = { raw: 'raw', token: 'raw', read: 'read' };

function steps(first, words, body, skipsMissingFields) {
  if (first in DIRECTIVES) return [{ kind: first, label: [first, ...words].join(' '), ...DIRECTIVES[first](words[0]) }];
  const kind = FRAME_STEPS[first];
  const { users = [undefined], ...options } = readOptions(kind ? words : words.slice(1));
  if (kind) return users.map((user) => ({ kind, label: first, user, ...options, body: parseFields(body) }));
  const versions = words[0].split(',').flatMap(readRange);
  return versions.flatMap((version) =>
    users.map((user) => ({
      kind: 'request',
      label: `${first} ${version}${user ? ` by ${user}` : ''}`,
      api: first,
      version,
      user,
      skipsMissingFields: skipsMissingFields || versions.length > 1,
      ...options,
      body: parseFields(body.replaceAll('%v', version)),
    })),
  );
}

function readRange(text) {
  const [from, to = from] = text.split('-').map(Number);
  if (!(to >= from)) throw new Error('an API needs a version or a range of versions: 0-5');
  return Array.from({ length: to - from + 1 }, (_, index) => from + index);
}

/**
 * `@conn`, `on NODE`, `on LISTENER`, `forwarded`, `by USER,...`, `needs PERMISSIONS`, `as NAME`, `later`, `client ID`,
 * `again ERROR...`.
 */
function readOptions(words) {
  const options = { conn: '@main', again: [] };
  const rest = [...words];
  while (rest.length > 0) {
    const word = rest.shift();
    if (word.startsWith('@')) options.conn = word;
    else if (word === 'on') options.node = /^\d/.test(rest[0]) ? Number(rest.shift()) : rest.shift();
    else if (word === 'by') options.users = rest.shift().split(',');
    else if (word === 'needs') options.users = matrixUsers(rest.shift());
    else if (word === 'forwarded') Object.assign(options, { node: 'controller', isForwarded: true });
    else if (word === 'as') options.as = rest.shift();
    else if (word === 'later') options.later = true;
    else if (word === 'client') {
      options.client = rest[0] === 'null' ? rest.shift() && null : rest.shift().replace(/^"(.*)"$/, '$1');
    } else if (word === 'again') options.again = rest.splice(0).map(errorCode);
    else throw new Error(`unknown option ${word}`);
  }
  if (options.later && !options.as) throw new Error('`later` needs a name for the response (as NAME)');
  return options;
}
