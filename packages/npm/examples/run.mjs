// node run.mjs NAME [--fixed] [--runs COUNT]
import { parseArgs } from 'node:util';

import { explore } from '../dist/node.js';

const options = { fixed: { type: 'boolean' }, runs: { type: 'string', default: '200' } };
const {
  values,
  positionals: [name],
} = parseArgs({ options, allowPositionals: true });
const { default: test } = await import(`./${name}.mjs`);
const start = performance.now();
try {
  const { runs, faults } = await explore({ runs: Number(values.runs) }, (shore) =>
    test(shore, { isFixed: values.fixed }),
  );
  console.log(
    `${runs} runs with ${faults} faults have passed, ${((runs * 1000) / (performance.now() - start)).toFixed(1)} per second.`,
  );
} catch (error) {
  console.log(error.message);
  process.exitCode = 1;
}
