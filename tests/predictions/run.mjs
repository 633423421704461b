#!/usr/bin/env node
// Compares the predictions of the simulator with measurements of Apache Kafka. See README.md.
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { kafkaMissing } from '../oracle/brokers.mjs';
import { withCluster } from './cluster.mjs';
import { SCENARIOS } from './scenarios.mjs';

const USAGE = 'usage: node tests/predictions/run.mjs OURS.json [--record | --only NAME]';
const TOLERANCE_PERCENT = 25;
/** In a noisy variant, the phase of the heartbeats alone can move one run by most of the tolerance. */
const NOISY_RUNS = 3;
const DOCUMENT = fileURLToPath(new URL('../../docs/start/compare.md', import.meta.url));
const RECORDED_TABLE = /(?<=^<!-- predictions -->\n).*?(?=^<!-- end -->$)/ms;

async function main() {
  const options = { record: { type: 'boolean' }, only: { type: 'string' } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  if (positionals.length !== 1) throw new Error(USAGE);
  if (values.record && values.only) throw new Error('--record writes the table of all scenarios; leave out --only');
  const scenarios = values.only === undefined ? SCENARIOS : [findScenario(values.only)];
  const missing = kafkaMissing();
  if (missing) throw new Error(missing);
  // The measurements take minutes, so check the inputs first.
  const predictions = readPredictions(positionals[0], scenarios);
  if (values.record) readDocument();

  const results = [];
  for (const scenario of scenarios) results.push(await measureScenario(scenario, predictions[scenario.name]));

  const table = formatTable(results.flat());
  process.stdout.write(table);
  if (values.record) writeFileSync(DOCUMENT, readDocument().replace(RECORDED_TABLE, table));
  const problems = results.flatMap(findProblems);
  for (const problem of problems) console.error(problem);
  process.exitCode = problems.length > 0 ? 1 : 0;
}

function findScenario(name) {
  const scenario = SCENARIOS.find((scenario) => scenario.name === name);
  if (scenario) return scenario;
  throw new Error(`there is no scenario "${name}"; choose one of ${SCENARIOS.map(({ name }) => name).join(', ')}`);
}

function readPredictions(file, scenarios) {
  const predictions = JSON.parse(readFileSync(file, 'utf8'));
  for (const { name, variants } of scenarios) {
    for (const variant of variants) {
      if (!Number.isFinite(predictions[name]?.[variant])) {
        throw new Error(`${file} has no number for "${variant}" in "${name}"; see tests/predictions/README.md`);
      }
    }
  }
  return predictions;
}

function readDocument() {
  const text = readFileSync(DOCUMENT, 'utf8');
  if (RECORDED_TABLE.test(text)) return text;
  throw new Error(`${DOCUMENT} has no markers for the table; add the lines <!-- predictions --> and <!-- end -->`);
}

/** Returns one row of the table for each variant. */
async function measureScenario(scenario, predictions) {
  const rows = [];
  for (const variant of scenario.variants) {
    const kafka = await measureVariant(scenario, variant);
    const ours = predictions[variant];
    rows.push({ scenario, variant, kafka, ours, differencePercent: ((ours - kafka) / kafka) * 100 });
  }
  return rows;
}

/** Returns the median of the runs on Apache Kafka. */
async function measureVariant(scenario, variant) {
  const [setting, value] = variant.split('=');
  const brokerConfigs = scenario.isBrokerConfig ? { [setting]: value } : {};
  const runs = scenario.noisyVariants?.includes(variant) ? NOISY_RUNS : 1;
  const figures = [];
  for (let run = 0; run < runs; run += 1) {
    const figure = await withCluster(brokerConfigs, (cluster) => scenario.measure(cluster, { setting, value }));
    console.error(`measured ${scenario.name} with ${variant}: ${figure}`);
    figures.push(figure);
  }
  return figures.sort((a, b) => a - b)[figures.length >> 1];
}

/** Checks the rows of one scenario. */
function findProblems(rows) {
  const { name } = rows[0].scenario;
  const problems = rows
    .filter((row) => Math.abs(row.differencePercent) > TOLERANCE_PERCENT)
    .map((row) => `${name}: the prediction for ${row.variant} is off by more than ${TOLERANCE_PERCENT} %`);
  const hasSameOrder = (a, b) => Math.sign(a.kafka - b.kafka) === Math.sign(a.ours - b.ours);
  const hasSameRanking = rows.every((a) => rows.every((b) => hasSameOrder(a, b)));
  if (!hasSameRanking) problems.push(`${name}: the variants rank differently than on Apache Kafka`);
  return problems;
}

function formatTable(rows) {
  const lines = [
    '| scenario and figure | variant | Apache Kafka | kafka-shore | difference |',
    '|---|---|--:|--:|--:|',
  ];
  for (const { scenario, variant, kafka, ours, differencePercent } of rows) {
    const cells = [
      `\`${scenario.name}\`: ${scenario.figure}`,
      `\`${variant}\``,
      formatNumber(kafka),
      formatNumber(ours),
      `${formatNumber(differencePercent, 'exceptZero')} %`,
    ];
    lines.push(`| ${cells.join(' | ')} |`);
  }
  return `${lines.join('\n')}\n`;
}

function formatNumber(number, signDisplay = 'auto') {
  return number.toLocaleString('en-US', { maximumFractionDigits: 0, signDisplay });
}

await main();
