// `kafka-shore/register`: makes everything in this process that loads kafkajs get this package instead.
const Module = require('node:module');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');

/** kafkajs and its errors, by name or by path. Vitest resolves imports before Node sees them. */
const KAFKAJS = String.raw`(^|[\\/]node_modules[\\/])kafkajs([\\/](index|src[\\/]errors)(\.js)?)?$`;

if (typeof jest === 'object') {
  for (const name of ['kafkajs', 'kafkajs/src/errors']) {
    jest.doMock(name, () => require('./node.cjs'), { virtual: !isInstalled(name) });
  }
} else {
  const resolve = Module._resolveFilename;
  const pattern = new RegExp(KAFKAJS);
  Module._resolveFilename = function (request, ...rest) {
    return pattern.test(request) ? join(__dirname, 'node.cjs') : resolve.call(this, request, ...rest);
  };
  // Node has had hooks for `import` since 18.19 and 20.6.
  const url = JSON.stringify(pathToFileURL(join(__dirname, 'node.js')).href);
  const hook = `export const resolve = (name, context, next) => next(${pattern}.test(name) ? ${url} : name, context);`;
  try {
    Module.register?.(`data:text/javascript,${encodeURIComponent(hook)}`);
  } catch (cause) {
    const problem =
      "kafka-shore/register cannot replace kafkajs here, for example in Vitest's pools vmForks and vmThreads";
    throw new Error(`${problem}. Use another pool, or the setting alias: { kafkajs: 'kafka-shore' } instead.`, {
      cause,
    });
  }
}

function isInstalled(name) {
  try {
    return Boolean(require.resolve(name));
  } catch {
    return false;
  }
}
