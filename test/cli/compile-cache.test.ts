import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CompileCache, prepareCacheDirectory } from '../../src/platform/bundle/compile-cache.ts';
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
  for (const shared of [HOME, join(HOME, '.cache'), directory]) {
    fs.chmodSync(shared, 0o770);
    expect(prepareCacheDirectory(['get'], { HOME })).toBeUndefined();
    fs.chmodSync(shared, 0o700);
  }
  fs.renameSync(directory, join(HOME, '.ssh'));
  fs.symlinkSync(join(HOME, '.ssh'), directory);
  expect(prepareCacheDirectory(['get'], { HOME })).toBeUndefined();
});

test.runIf(process.getuid?.() === 0)('root leaves the home of the user who typed sudo -E alone', async () => {
  const HOME = await tempDirectory();
  fs.chownSync(HOME, 1000, 1000);
  expect(prepareCacheDirectory(['get'], { HOME })).toBeUndefined();
  expect(fs.readdirSync(HOME)).toEqual([]);
});

/** Runs `source` as a command would, and says whether its code came from the cache. */
function run(directory: string, source: string, build = 'new') {
  const cache = new CompileCache(directory, build);
  const script = cache.compile(source, '/bundle/part.cjs');
  const result: unknown = script.runInThisContext();
  cache.save();
  return { result, isCached: script.cachedDataRejected === false };
}

test('it never runs the code of another source, or damaged code', async () => {
  const directory = await tempDirectory();
  expect(run(directory, '6 * 7')).toEqual({ result: 42, isCached: false });
  expect(run(directory, '6 * 7')).toEqual({ result: 42, isCached: true });
  // V8 itself compares only the lengths of the sources.
  expect(run(directory, '6 + 7')).toEqual({ result: 13, isCached: false });
  const file = join(directory, 'new-part.cjs');
  for (const damaged of [Buffer.alloc(0), fs.readFileSync(file).fill(0, 64)]) {
    fs.writeFileSync(file, damaged);
    expect(run(directory, '6 + 7')).toEqual({ result: 13, isCached: false });
    expect(run(directory, '6 + 7')).toEqual({ result: 13, isCached: true });
  }
});

test('a script gains the functions of a later command that uses it with other scripts', async () => {
  const directory = await tempDirectory();
  const source = `(function (isUsed) { function sum() { return ${'Date.now() + '.repeat(200)}0; } return isUsed && sum(); })`;
  const sizeAfter = (isUsed: boolean, others: readonly string[]): number => {
    const cache = new CompileCache(directory, 'new');
    for (const name of others) cache.compile('1', name);
    cache.compile(source, 'shared.cjs').runInThisContext()(isUsed);
    cache.save();
    return fs.statSync(join(directory, 'new-shared.cjs')).size;
  };
  const afterHelp = sizeAfter(false, ['get.cjs', 'start.cjs']);
  expect(sizeAfter(true, ['get.cjs'])).toBeGreaterThan(afterHelp);
});

test('a new build removes the cache of the last one', async () => {
  const directory = await tempDirectory();
  fs.writeFileSync(join(directory, 'notes'), '');
  for (const build of ['old', 'new']) run(directory, '1', build);
  expect(fs.readdirSync(directory).filter((name) => !name.startsWith('new-'))).toEqual(['notes']);
});
