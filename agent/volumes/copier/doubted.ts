// Checks a copy whose pool has lost a branch (places/lost-branches.ts). A branch takes whole files with it, so none needs to be read.

import { IndexReader } from './index-file.ts';
import { Tree } from './tree.ts';
import { isDamage, type Work } from './work.ts';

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
