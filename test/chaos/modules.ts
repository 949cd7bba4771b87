// Broken builds and preloads change single modules of the build. That has no effect if the binary holds a bundled copy of the module.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { mainFile, projectRoot } from '../e2e/program.ts';

let loaded: ReadonlySet<string> | undefined;

/** `file` is below dist/. Throws unless the binary imports it, directly or not. */
export function requireLoaded(file: string): void {
  loaded ??= importedBy(mainFile);
  if (!loaded.has(join(projectRoot, 'dist', file)))
    throw new Error(
      `${mainFile} does not import dist/${file}, which the chaos harness changes: update test/chaos`,
    );
}

function importedBy(entry: string): Set<string> {
  const files = new Set([entry]);
  for (const file of files) {
    for (const [, path = ''] of readFileSync(file, 'utf8').matchAll(
      /(?:from |import\(?) ?["'](\.[^"']+\.js)["']/g,
    )) {
      const imported = join(dirname(file), path);
      if (existsSync(imported)) files.add(imported);
    }
  }
  return files;
}
