// Build step: deletes compiled files whose source is gone. tsc leaves them behind, where they would hide a wrong path.

import { existsSync, readdirSync, rmSync } from 'node:fs';
import { builtPath } from '../platform/helper-programs.ts';

for (const directory of ['agent', 'bench', 'raft', 'src', 'test', 'tui', 'vscode']) {
  if (!existsSync(builtPath(directory))) continue;
  for (const name of readdirSync(builtPath(directory), { recursive: true, encoding: 'utf8' })) {
    const path = `${directory}/${name}`;
    const source = path.replace(/\.(?:d\.ts|(c?)js)$/, '.$1ts');
    if (source !== path && !existsSync(builtPath(`../${source}`))) {
      rmSync(builtPath(path));
    }
  }
}
