// `kafka-shore/register`: makes everything in this process that loads kafkajs get this package instead.
const { registerHooks } = require('node:module');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

/** kafkajs and its errors, by name or by path. Vitest resolves imports before Node sees them. */
const KAFKAJS = /(^|[\\/]node_modules[\\/])kafkajs([\\/](index|src[\\/]errors)(\.js)?)?$/;

if (typeof jest === 'object') {
  for (const name of ['kafkajs', 'kafkajs/src/errors']) {
    jest.doMock(name, () => require('./node.cjs'), { virtual: !isInstalled(name) });
  }
} else {
  try {
    registerHooks({ resolve });
  } catch (cause) {
    const problem =
      "kafka-shore/register cannot replace kafkajs here, for example in Vitest's pools vmForks and vmThreads";
    throw new Error(`${problem}. Use another pool, or the setting alias: { kafkajs: 'kafka-shore' } instead.`, {
      cause,
    });
  }
}

function resolve(specifier, context, next) {
  if (!KAFKAJS.test(specifier)) return next(specifier, context);
  const entry = context.conditions.includes('require') ? 'node.cjs' : 'node.js';
  return { url: pathToFileURL(join(__dirname, entry)).href, shortCircuit: true };
}

function isInstalled(name) {
  try {
    return Boolean(require.resolve(name));
  } catch {
    return false;
  }
}
