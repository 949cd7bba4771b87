// Child processes of tests run the build, as the product's own do: transpiling the sources takes longer than most tests.

import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { assert } from '../../src/lib/assert.ts';
import { projectRoot } from '../e2e/program.ts';

/** The built form of the source file `path`, which is named from the sources or from the build. */
export function builtFile(path: string): string {
  const inProject = relative(projectRoot, path).replace(/^dist\//, '');
  const built = join(projectRoot, 'dist', inProject).replace(/\.ts$/, '.js');
  assert(existsSync(built), `${built} is there: run \`npm run build\` first`);
  return built;
}
