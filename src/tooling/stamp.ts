// Build step: records a digest of the program's files, so that two builds of one version differ (src/platform/build.ts).

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stampFile } from '../platform/build.ts';

const root = join(import.meta.dirname, '../..');
const hash = createHash('sha256');
for (const directory of ['agent', 'raft', 'src', 'tui', 'vscode']) {
  const names = readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' });
  for (const name of names.filter((one) => /\.c?js$/.test(one)).toSorted()) {
    hash.update(`${directory}/${name}\n`).update(readFileSync(join(root, directory, name)));
  }
}
// Machines tell releases apart by the digest, so it also covers the dependencies, the extension's other files, and the dashboard, whose
// page names its files by hash.
for (const path of [
  '../package-lock.json',
  '../vscode/package.json',
  '../vscode/icon.svg',
  'web/index.html',
]) {
  const file = join(root, path);
  if (existsSync(file)) hash.update(readFileSync(file));
}
writeFileSync(stampFile, hash.digest('hex').slice(0, 8));
