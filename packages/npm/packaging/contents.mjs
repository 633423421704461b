// Checks the files of the tarball and its package.json.

import assert from 'node:assert/strict';

const ALLOWED = [
  /^(package\.json|README\.md|LICENSE)$/,
  /^(docs|docs\/\w+|guides)\/[\w-]+\.md$/,
  /^dist\/(node|slim-node|core|browser|slim-browser|cli|register)\.js$/,
  /^dist\/(node|browser)-[A-Z0-9]+\.js$/,
  /^dist\/(node|slim-node|core|register)\.cjs$/,
  /^dist\/kafka-shore\.wasm$/,
  /^dist\/page\/(?!.*worker_bg)/,
  /^dist\/types(-cjs)?\/.+\.d\.ts$/,
  /^dist\/types-cjs\/package\.json$/,
];

export function checkContents(files, manifest) {
  const unexpected = files.filter((file) => !ALLOWED.some((pattern) => pattern.test(file)));
  assert.deepEqual(unexpected, [], 'unexpected files in the tarball');
  assert.ok(files.includes('guides/explore.md'), 'the tarball lacks the guides');
  assert.equal(manifest.dependencies, undefined, 'no runtime dependencies');
  assert.equal(manifest.optionalDependencies, undefined);
  assert.equal(manifest.peerDependencies, undefined);
  for (const script of ['preinstall', 'install', 'postinstall', 'prepare']) {
    assert.equal(manifest.scripts[script], undefined, `no ${script} script`);
  }
  for (const file of named(manifest.exports).concat(
    Object.values(manifest.bin),
    manifest.main,
    manifest.module,
    manifest.types,
  )) {
    assert.ok(files.includes(file.replace(/^\.\//, '')), `${file} is in package.json but not in the tarball`);
  }
}

/** All files in the exports map. Checks that `types` is the first condition, as TypeScript requires. */
function named(exports) {
  if (typeof exports === 'string') return [exports];
  const conditions = Object.keys(exports);
  if (conditions.includes('types')) assert.equal(conditions[0], 'types');
  // Jest 29 with jsdom does not leave a `browser` branch that lacks `require`.
  assert.equal(conditions.includes('require'), conditions.includes('import'));
  return Object.values(exports).flatMap(named);
}
