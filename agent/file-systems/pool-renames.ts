// Makes a rename on a pool atomic. mergerfs renames on one branch after the other, and ignores a failure on some of them.
//
// R1. A rename that changes several branches is recorded first, in `.branches/ID.rename` of its place.
// R2. A rename that any branch shows is finished on all, also after a power cut or the return of a branch. Any other is dropped.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { randomHex } from '../../src/lib/hash.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { fsyncDirectorySync } from '../../src/platform/fs/durable-file.ts';
import { identify, isAlive } from '../runtimes/process/process-table.ts';
import { assertNoGap, markedRootOf, marksName, partsOf, writeOnBranch } from './branch-marks.ts';
import { extendTo, fileIdOn, onBranch, type PoolPath, poolPathOf, statOn, syncOnBranches } from './pools.ts';
import { traitsOf } from './traits.ts';

const suffix = '.rename';

interface Rename {
  readonly from: PoolPath;
  readonly to: PoolPath;
  /** The files at `from`, and those at `to` on other branches (see `fileIdOn`). */
  readonly moved: readonly string[];
  readonly replaced: readonly string[];
  readonly by: ReturnType<typeof identify>;
}

export const poolPathOfEntry = (path: string | Buffer): PoolPath => {
  const bytes = Buffer.from(path).toString('latin1');
  return `${poolPathOf(Buffer.from(dirname(bytes), 'latin1'))}/${basename(bytes)}`;
};

/** Both paths are on the pool with these branches. */
export function renameInPool(
  source: string | Buffer,
  target: string | Buffer,
  branches: readonly string[],
): void {
  const [from, to] = [poolPathOfEntry(source), poolPathOfEntry(target)];
  const having = branches.filter((branch) => statOn(branch, from) !== undefined);
  const moved = having.flatMap((branch) => fileIdOn(branch, from) ?? []);
  const replaced = branches.flatMap((branch) =>
    having.includes(branch) ? [] : (fileIdOn(branch, to) ?? []),
  );
  const root = markedRootOf(dirname(target.toString()));
  assertNoGap(root);
  for (const branch of having) extendTo(branch, dirname(to), branches);
  const [part] = root === undefined || moved.length + replaced.length < 2 ? [] : partsOf(root);
  if (part === undefined) return fs.renameSync(source, target);
  const rename: Rename = { from, to, moved, replaced, by: identify(process.pid) };
  const record = join(part, marksName, randomHex(8) + suffix);
  writeOnBranch(record, JSON.stringify(rename)); // R1
  fs.renameSync(source, target); // Through the pool, so that the kernel learns of it.
  finish(rename, branches);
  assertNoGap(root);
  drop(record);
}

/** R2. The place at `root` has no gap. */
export function finishRenames(root: string, parts: readonly string[]): void {
  for (const directory of parts.map((part) => join(part, marksName))) {
    for (const name of namesIn(directory).filter((one) => one.endsWith(suffix))) {
      const record = join(directory, name);
      const text = fs.existsSync(record) ? fs.readFileSync(record, 'utf8') : undefined;
      const rename = text === undefined ? undefined : (JSON.parse(text) as Rename);
      const by = rename?.by;
      if (rename === undefined || (by !== undefined && by.pid !== process.pid && isAlive(by))) continue;
      finish(rename, traitsOf(root).branches ?? []);
      assertNoGap(root);
      drop(record);
    }
  }
}

function finish({ from, to, moved, replaced }: Rename, branches: readonly string[]): void {
  const having = (path: PoolPath, ids: readonly string[]): string[] =>
    branches.filter((branch) => ids.includes(fileIdOn(branch, path) ?? ''));
  if (having(to, moved).length === 0 && having(to, replaced).length === replaced.length) return;
  for (const branch of having(from, moved)) {
    extendTo(branch, dirname(to), branches);
    fs.renameSync(onBranch(branch, from), onBranch(branch, to));
  }
  for (const branch of having(to, replaced))
    if (statOn(branch, to)?.isDirectory() === false) fs.unlinkSync(onBranch(branch, to));
  for (const directory of new Set([dirname(to), dirname(from)])) syncOnBranches(branches, directory);
}

function drop(record: string): void {
  fs.rmSync(record, { force: true });
  fsyncDirectorySync(dirname(record));
}
