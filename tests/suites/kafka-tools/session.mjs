// Reads and compares sessions with Kafka's shell tools. README.md describes the notation.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export const SESSIONS = fileURLToPath(new URL('sessions/', import.meta.url));

export function file(name) {
  return `${SESSIONS}${name}.txt`;
}

const OUR_TOOLS = `acls topics console-producer console-consumer consumer-groups configs get-offsets groups
  delete-records leader-election reassign-partitions metadata-quorum features cluster log-dirs transactions broker-api-versions
  dump-log producer-perf-test consumer-perf-test console-share-consumer share-groups
  streams-application-reset`.split(/\s+/);

export function isOurTool(command) {
  return OUR_TOOLS.includes(command.split(' ')[0].replace('kafka-', ''));
}

/** Output that differs between any two runs, and what replaces it. Everything else is compared. */
const PLACEHOLDERS = [
  [/(127\.0\.0\.1|localhost)(:| +)\d+/g, 'HOST$2PORT'],
  [/\/[^\s"]*\/(kafka-oracle-\w+\/logs|shore-oracle-\w+\/n\d\/d0)|(?<=")n\d\/d0(?=")/g, 'LOGS'],
  [/\/[^\s"]*\/input-\d+\.txt/g, 'INPUT'],
  [/[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g, 'UUID'],
  [/((?:TopicId|Cluster ID|ClusterId|directoryId|topicId|DirectoryId)["]?:?\s*"?)[\w-]{22}\b/g, '$1ID'],
  [/\b20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z?/g, 'TIME'],
  [/\b20\d\d[-/]\d\d[-/]\d\d \d\d:\d\d:\d\d([:.,]\d+)?/g, 'TIME'],
  [/\b1[789]\d{11}\b/g, 'TIME'],
  [/\b\d+ ms ago\b/g, 'TIME'],
  // The controller of Apache Kafka writes records even if the cluster is idle.
  [/(HighWatermark: +|Epoch: )\d+$/, '$1N'],
  // Any of three controllers can be the leader.
  [/^(\| LeaderId: +)10\d$|^(\| )10\d(?=\s)/, '$1$2CONTROLLER'],
  [/^(\| \d\s+)(?!A{22})[\w-]{22}/, '$1ID'],
  [/^(\| (?:\d|CONTROLLER)\s+(?:[\w-]{22}|ID)\s+)\d+/, '$1N'],
  [/(MaxFollowerLag: +|MaxFollowerLagTimeMs: +|LeaderEpoch: +)\d+$/, '$1N'],
  [/(N\s+)\d+(\s+TIME\s+TIME\s+(Follower|Observer))/, '$1N$2'],
  [/console-consumer-\d+/g, 'console-consumer-N'],
  [/(crc: )\d+/g, '$1CRC'],
  // Measured speeds and latencies.
  [/(records sent, ).*$/, '$1RATES'],
  [/^(\| TIME, TIME, [\d.]+, )[\d.]+(, \d+, ).*$/, '$1RATE$2RATES'],
  [/("avg_throughput":)[\d.]+/, '$1RATE'],
  [/^(\| \d+\t)[\d.]+$/, '$1LATENCY'],
  [/^(\| (Avg latency|Percentiles): ).*$/, '$1LATENCIES'],
];

const sortList = (list) => list.split(', ').sort().join(', ');
const sortFields = (fields) => fields.split(',').sort().join(',');

/** Normalizes a line of output. Columns keep their width, except for the padding of values whose length varies. */
function normalizeLine(line) {
  for (const [what, name] of PLACEHOLDERS) line = line.replace(what, name);
  line = line.replace(/(?<=^\| CurrentObservers: +\[).*(?=\]$)/, (observers) =>
    observers
      .split(/, (?=\{)/)
      .sort()
      .join(', '),
  );
  // Java's sets of options and maps of quotas and credentials have another order in each run.
  if (line.startsWith('| Option ')) line = line.replace(/\[[a-z-]+\](, \[[a-z-]+\])+/g, sortList);
  if (/^\| (Quota|SCRAM credential) configs /.test(line)) line = line.replace(/(?<= are ).*/, sortList);
  if (line.startsWith('| ResourceType ')) line = line.replace(/(?<=\[).*(?=\]$)/, sortList);
  // Jackson finds these fields by reflection, whose order depends on the JVM.
  if (line.includes('"producer_send_success"')) line = line.replace(/"(offset|topic|partition)":.*(?=\}$)/, sortFields);
  return line.replace(/\b(N|TIME|CONTROLLER|ID) +\t/g, '$1\t').trimEnd();
}

/** Removes stack traces, tables of options, and the hints and log lines of our tools. */
export function normalized(session) {
  const kept = [];
  let table = false;
  for (const line of session.split('\n')) {
    if (!line.startsWith('|')) table = false;
    else if (/^\| Option( \(\* = required\))? +Description$/.test(line)) table = true;
    const text = line.startsWith('|') ? normalizeLine(line) : line;
    // The number of progress messages depends on the speed.
    const isRepeated = text === kept.at(-1) && text.includes('"stage":"ProcessLoop"');
    if (!table && !isRepeated && !/^\| (\t(at |\.\.\. )|Hint: |\[TIME\] (WARN|ERROR) )/.test(text)) kept.push(text);
  }
  // Apache Kafka lists observers in the order of a hash map.
  const observers = kept.filter((line) => line.endsWith('Observer')).sort();
  return sortAcls(kept.map((line) => (line.endsWith('Observer') ? observers.shift() : line)).join('\n'));
}

/** `kafka-acls` prints resources and their entries in the order of hash maps. */
function sortAcls(session) {
  const entry = /\(principal=.*/g;
  const resource = /\| (?:Adding|Current) ACLs .*\n(?:\| +\t.*\n)+\|\n/g;
  const sortMatches = (text, pattern) => {
    const sorted = text.match(pattern).sort();
    return text.replace(pattern, () => sorted.shift());
  };
  return session
    .replace(resource, (text) => sortMatches(text, entry))
    .replace(new RegExp(`(?:${resource.source})+`, 'g'), (text) => sortMatches(text, resource));
}

/** Returns the commands of a session with their input and output, and the reasons for expected differences. */
export function commands(session) {
  const found = [];
  for (const line of session.split('\n')) {
    const rest = line.slice(2);
    if (line.startsWith('$ ')) found.push({ command: rest, input: [], output: [] });
    else if (line.startsWith('< ')) found.at(-1).input.push(rest);
    else if (line.startsWith('~ ')) found.at(-1).brokerDiffers = rest;
    else if (line.startsWith('! ')) found.at(-1).toolDiffers = rest;
    else if (/^(\||\? )/.test(line)) found.at(-1).output.push(line);
  }
  return found;
}

/** Returns each command with its recorded and its new output, and the reason (`why`) if they are expected to differ. */
export function compare(name, played, { ourBroker, ourTools }) {
  const now = commands(normalized(played));
  return commands(readFileSync(file(name), 'utf8')).map(({ command, output, brokerDiffers, toolDiffers }, at) => ({
    command,
    expected: output,
    output: now[at]?.output ?? [],
    why: (ourBroker && brokerDiffers) || (ourTools && toolDiffers) || '',
  }));
}
