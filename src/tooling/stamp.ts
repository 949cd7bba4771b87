// Build step: records a digest of the program's files, so that two builds of one version differ (src/platform/build.ts).

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stampFile } from '../platform/build.ts';

const root = join(import.meta.dirname, '../..');
const hash = createHash('sha256');
for (const directory of ['agent', 'raft', 'src', 'tui']) {
  const names = readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' });
  for (const name of names.filter((one) => /\.c?js$/.test(one)).toSorted()) {
    hash.update(`${directory}/${name}\n`).update(readFileSync(join(root, directory, name)));
  }
}
writeFileSync(stampFile, hash.digest('hex').slice(0, 8));
