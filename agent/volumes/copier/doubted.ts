// Checks whether a copy on a mergerfs pool still has all its files. copy-store.ts does that at its start if
// the pool has lost a branch (places/lost-branches.ts), or has other branches than at the last check. A
// branch takes whole files with it, so comparing the listing with the index is enough.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { branchStampsOf } from '../../file-systems/branch-marks.ts';
import { writeFile } from '../../file-systems/operations.ts';
import { unlessUnreadable } from '../directories.ts';
import { doubtName } from '../paths.ts';
import { IndexReader } from './index-file.ts';
import { Tree } from './tree.ts';
import { isDamage, type Work } from './work.ts';

const stampsName = 'branches';

/** `home` is the copy's own directory. `isAtRest`: its files should match its index now. */
export function isDoubted(home: string, isAtRest: boolean): boolean {
  if (fs.existsSync(join(home, doubtName))) return true;
  if (!isAtRest) return false;
  const stamps = unlessUnreadable(() => branchStampsOf(home).join()) ?? '';
  return stamps !== '' && stamps !== unlessUnreadable(() => fs.readFileSync(join(home, stampsName), 'utf8'));
}

/** On a full disk, the copy is checked again at the next start. */
export function endDoubt(home: string): void {
  fs.rmSync(join(home, doubtName), { force: true });
  const stamps = branchStampsOf(home).join();
  if (stamps !== '') unlessUnreadable(() => writeFile(join(home, stampsName), stamps));
}

/** Whether the directory `data` has exactly the paths of `index`, and its files have their sizes and times. */
export async function matchesIndex(
  { data, index }: Readonly<Record<'data' | 'index', string>>,
  work: Work,
): Promise<boolean> {
  const reader = new IndexReader(index);
  try {
    return await Tree.with(data, async (tree) => {
      for (const { path, kind, size, mtimeUs } of tree.walk(new Set(), work)) {
        const known = reader.takeBefore(undefined);
        if (known?.path !== path || known.kind !== kind) return false;
        if (kind === 'file' && (known.size !== size || known.mtimeUs !== mtimeUs)) return false;
        if (work.isDue) await work.yield();
      }
      return reader.peek() === undefined;
    });
  } catch (error) {
    if (!isDamage(error)) throw error;
    return false;
  } finally {
    reader.close();
  }
}
