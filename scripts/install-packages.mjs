// Installs the npm packages of a folder, unless they are up to date: node install-packages.mjs FOLDER
import { execSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export function installPackages(folder) {
  const modified = (file) => statSync(join(folder, file), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  if (modified('node_modules/.package-lock.json') >= modified('package-lock.json')) return;
  console.error(`Installing the npm packages in ${basename(folder)}/ (10 seconds, once)`);
  // On Windows, npm is a batch file and needs a shell.
  execSync('npm ci --no-audit --no-fund --loglevel error', { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) installPackages(process.argv[2]);
