// Preloaded before a TypeScript program if Node cannot strip types itself (entries.ts).

import * as fs from 'node:fs';
import { createRequire, register } from 'node:module';
import { strip } from './strip.ts';

register('./hooks.js', import.meta.url);

interface Compiling {
  _compile(code: string, file: string): void;
}

const { extensions } = createRequire(import.meta.url);
const compile = (module: unknown, file: string): void =>
  (module as Compiling)._compile(strip(fs.readFileSync(file, 'utf8'), file), file);
for (const extension of ['.ts', '.cts']) extensions[extension] = compile;
