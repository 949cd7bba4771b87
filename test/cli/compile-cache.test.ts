import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CompileCache, prepareCacheDirectory } from '../../src/cli/compile-cache.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

test('commands cache their code only in a private directory, and daemons never do', async () => {
  const HOME = await tempDirectory();
  const directory = join(HOME, '.cache/orion-compiled');
  expect(prepareCacheDirectory(['peer', 'start'], { HOME })).toBeUndefined();
  expect(prepareCacheDirectory(['agent', 'start'], { HOME })).toBeUndefined();
  expect(prepareCacheDirectory(['get'], {})).toBeUndefined();
  expect(prepareCacheDirectory(['get'], { HOME: join(HOME, 'absent') })).toBeUndefined();
  expect(fs.readdirSync(HOME)).toEqual([]);
  expect(prepareCacheDirectory(['get'], { HOME })).toBe(directory);
  expect(prepareCacheDirectory(['get'], { XDG_CACHE_HOME: join(HOME, '.cache') })).toBe(directory);
  fs.chmodSync(directory, 0o770);
  expect(prepareCacheDirectory(['get'], { HOME })).toBeUndefined();
});

test.runIf(process.getuid?.() === 0)('root leaves the home of the user who typed sudo -E alone', async () => {
  const HOME = await tempDirectory();
  fs.chownSync(HOME, 1000, 1000);
  expect(prepareCacheDirectory(['get'], { HOME })).toBeUndefined();
  expect(fs.readdirSync(HOME)).toEqual([]);
});

/** Runs `source` as a command would, and says whether its code came from the cache. */
function run(directory: string, source: string) {
  const cache = new CompileCache(directory);
  const script = cache.compile(source, '/bundle/part.cjs');
  const result: unknown = script.runInThisContext();
  cache.save();
  return { result, isCached: script.cachedDataRejected === false };
}

test('it never runs the code of another source, or damaged code', async () => {
  const directory = join(await tempDirectory(), 'build');
  expect(run(directory, '6 * 7')).toEqual({ result: 42, isCached: false });
  expect(run(directory, '6 * 7')).toEqual({ result: 42, isCached: true });
  // V8 itself compares only the lengths of the sources.
  expect(run(directory, '6 + 7')).toEqual({ result: 13, isCached: false });
  const file = join(directory, 'part.cjs');
  for (const damaged of [Buffer.alloc(0), fs.readFileSync(file).fill(0, 64)]) {
    fs.writeFileSync(file, damaged);
    expect(run(directory, '6 + 7')).toEqual({ result: 13, isCached: false });
    expect(run(directory, '6 + 7')).toEqual({ result: 13, isCached: true });
  }
});

test('a new build removes the cache of the last one', async () => {
  const parent = await tempDirectory();
  for (const build of ['old', 'new']) run(join(parent, build), '1');
  expect(fs.readdirSync(parent)).toEqual(['new']);
});
