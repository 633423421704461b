// Prints docs/reference/options.md, from the help of `shore serve`.
import { execFileSync } from 'node:child_process';
import { SHORE } from '../tests/oracle/brokers.mjs';

const help = execFileSync(SHORE, ['serve', '--help'], { encoding: 'utf8' });
const [, options, notes, exitCodes] = /\nOptions:\n(.*?)\n\n(.*?)\n\nExit codes:\n(.*)/s.exec(help);

/** Turns two columns of the help into table rows. A deeply indented line continues the previous one. */
function formatRows(columns) {
  const lines = columns.trimEnd().replace(/\n {10,}/g, ' ');
  return lines.replace(/^ +(.+?) {2,}(.+)$/gm, '| `$1` | $2 |').replace(/(?<= )--[a-z-]+(?=[ ,\]])/g, '`$&`');
}

console.log(`# Command-line options

Generated from \`crates/cli\` by \`cargo xtask docs\`; do not edit.

These are the options of \`shore serve\` and \`npx kafka-shore\`.

| option | meaning |
|---|---|
${formatRows(options)}

${notes}

## Exit codes

| code | meaning |
|---|---|
${formatRows(exitCodes)}`);
