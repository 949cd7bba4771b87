// Build step: keeps the helper programs reachable at the paths that they had in earlier releases.
// During an upgrade in place, a peer or agent of the old build still starts helpers by these paths, and running replicas load them.
// For the same reason, the arguments and messages of a helper must stay compatible.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { builtPath, helperPath, releasedPaths } from '../platform/helper-programs.ts';

for (const [path, name] of Object.entries(releasedPaths)) {
  const file = builtPath(path);
  const target = relative(dirname(file), helperPath(name)).replace(/^(?!\.)/, './');
  // An agent copies a recorder elsewhere, so it must be self-contained.
  const text = path.endsWith('.cjs')
    ? readFileSync(helperPath(name), 'utf8')
    : `import * as program from '${target}';\nexport default program.default;\n`;
  if (existsSync(file) && readFileSync(file, 'utf8') === text) continue; // it may be in use
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}
