// Runs the bundle of the command line (src/tooling/bundle-programs.ts). Its files are CommonJS, so that their code can come from
// compile-cache.ts. They call `importModule` in the place of `import()`, which V8 does not connect to cached code.

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import * as errors from '../../lib/errors.ts';
import * as limits from '../../lib/limits.ts';
import { buildOf } from '../build.ts';
import { CompileCache, prepareCacheDirectory } from './compile-cache.ts';

/**
 * The modules that all bundles share, by their paths from the bundle. Tests change the limits before the program starts, and the command
 * line recognizes a daemon's errors by their class.
 */
export const sharedModules: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['../src/lib/limits.js', limits],
  ['../src/lib/errors.js', errors],
]);

/** Returns the exports of `entry`. */
export function loadBundle(entry: string): unknown {
  const directory = dirname(entry);
  const cacheDirectory = prepareCacheDirectory(process.argv.slice(2), process.env);
  const cache = cacheDirectory && new CompileCache(cacheDirectory, buildOf('build'));
  if (cache) process.once('exit', () => cache.save());

  const requireOutside = createRequire(entry);
  const loaded = new Map<string, unknown>();
  const require = (id: string): unknown =>
    id.startsWith('./') ? load(join(directory, id)) : (sharedModules.get(id) ?? requireOutside(id));
  const importModule = (id: string): Promise<unknown> =>
    import(id.startsWith('.') ? pathToFileURL(join(directory, id)).href : id);

  function load(filename: string): unknown {
    if (loaded.has(filename)) return loaded.get(filename);
    const exports = {};
    loaded.set(filename, exports);
    const text = readFileSync(filename, 'utf8');
    const source = `(function (exports, require, importModule, __filename, __dirname) {${text}\n})`;
    const script = cache ? cache.compile(source, filename) : new Script(source, { filename });
    const define = script.runInThisContext() as (...parameters: readonly unknown[]) => void;
    define(exports, require, importModule, filename, directory);
    return exports;
  }
  return load(entry);
}
