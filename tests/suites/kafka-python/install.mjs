// Downloads the source of kafka-python and installs what its tests need.
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../programs.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));

export function install(dir) {
  const python = join(dir, 'venv/bin/python');
  const source = join(dir, 'source');
  run(dir, 'python3', ['-m', 'venv', 'venv']);
  const pip = (...args) => run(dir, python, ['-m', 'pip', '--quiet', '--disable-pip-version-check', ...args]);
  pip('install', '-r', join(HERE, 'requirements.txt'));
  pip(
    'download',
    '--no-deps',
    '--no-binary',
    ':all:',
    '--require-hashes',
    '-d',
    'archive',
    '-r',
    join(HERE, 'source.txt'),
  );
  mkdirSync(source);
  const archive = readdirSync(join(dir, 'archive')).find((file) => file.endsWith('.tar.gz'));
  run(dir, 'tar', ['xzf', join('archive', archive), '-C', source, '--strip-components=1']);
  // The archive lacks two files of the tests. Without the first, `import test` finds a package of Python itself.
  writeFileSync(join(source, 'test/__init__.py'), '');
  cpSync(join(HERE, 'service.py'), join(source, 'test/service.py'));
  cpSync(join(HERE, 'running_broker.py'), join(source, 'running_broker.py'));
}
