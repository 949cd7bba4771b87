// The size of the dashboard's first view, from the built files.

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { mainFile } from '../e2e/program.ts';

/** The gzipped bytes of index.html and of every file that it names; vite names all static imports there. */
export function firstView(): { readonly files: readonly string[]; readonly bytes: number } {
  const read = (file: string): Buffer => readFileSync(join(dirname(mainFile), '..', 'web', file));
  const files = [
    'index.html',
    ...(read('index.html')
      .toString()
      .match(/(?<=(?:src|href)=")\/[^"]+/g) ?? []),
  ];
  return { files, bytes: files.reduce((sum, file) => sum + gzipSync(read(file)).length, 0) };
}
