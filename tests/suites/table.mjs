// Reads and writes docs/project/suites.md, which has a section for each suite and a row for each test.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const FILE = fileURLToPath(new URL('../../docs/project/suites.md', import.meta.url));
const HEAD = `# Test suites of other projects

These tests belong to Kafka clients and tools. They run against Apache Kafka 4.3.1 and against \`shore serve\`, with one
broker unless the name says something else.
Every test that Apache Kafka passes must pass here too; the last column explains all other results. \`cargo xtask suites\`
writes this page, and \`cargo xtask test --long\` checks \`shore serve\` against it. See
[tests/suites](../../tests/suites/README.md).
`;

/** Returns the results of Apache Kafka by the names of the tests. Empty if the page has no section for the suite. */
export function readTable(suite) {
  const rows = section(suite).matchAll(/^\| ([^|]+?) \| (passes|fails|skipped) \| \w+ \| (.*) \|$/gm);
  return new Map([...rows].map(([, test, verdict, why]) => [test, { verdict, why }]));
}

/** Writes the section of a suite. Tests without new results (`rows`) keep their old ones. */
export function writeTable(suite, tests, rows) {
  const lines = new Map(
    section(suite.name)
      .split('\n')
      .map((line) => [line.match(/^\| ([^|]+?) \|/)?.[1], line]),
  );
  for (const row of rows) {
    lines.set(row.name, `| ${row.name} | ${row.kafka.verdict} | ${row.ours.verdict} | ${remark(row)} |`);
  }
  const table = tests.map(({ name }) => lines.get(name)).filter(Boolean);
  const count = (column, verdict) => table.filter((line) => line.split(' | ')[column] === verdict).length;
  const counts = (column) =>
    `passes ${count(column, 'passes')}, fails ${count(column, 'fails')}, skips ${count(column, 'skipped')}`;
  const text = [
    `## ${suite.name}`,
    '',
    `${suite.about}. \`cargo xtask suites ${suite.name}\`: of ${table.length} tests Apache Kafka ${counts(1)}; ours ${counts(2)}.`,
    '',
    '| test | Apache Kafka | ours | |',
    '|---|---|---|---|',
    ...table,
    '',
  ].join('\n');
  const others = sections().filter((other) => !other.startsWith(`## ${suite.name}\n`));
  writeFileSync(FILE, [HEAD, ...[...others, text].sort()].join('\n'));
}

/** Explains a result: with the suite's own text, or with the reason that a skipped test printed. */
function remark(row) {
  const text = row.explained ?? row.note ?? (row.kafka.verdict === 'skipped' ? row.kafka.why : undefined) ?? '';
  return text.replaceAll('|', '/').replace(/\s+/g, ' ').trim();
}

function sections() {
  if (!existsSync(FILE)) return [];
  return readFileSync(FILE, 'utf8')
    .split(/^(?=## )/m)
    .slice(1)
    .map((text) => `${text.trimEnd()}\n`);
}

function section(suite) {
  return sections().find((text) => text.startsWith(`## ${suite}\n`)) ?? '';
}
