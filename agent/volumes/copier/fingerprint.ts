// Hashes the metadata of a tree. A caller takes this fingerprint before and after another program has read
// the tree; if both are equal, nothing has changed meanwhile.

import { createHash } from 'node:crypto';
import { encodeEntry, pathFrom } from './entry.ts';
import { copierLimits } from './limits.ts';
import { Tree } from './tree.ts';
import { Work } from './work.ts';

/** A hash of all stamps. Undefined if one proves nothing (S1 and S2 of scan.ts). */
export function fingerprintOf(
  { data, exclude }: { readonly data: string; readonly exclude: readonly string[] },
  mapped: ReadonlySet<bigint>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const [hash, work] = [createHash('sha256'), new Work(data, { signal })];
  const settledNs = BigInt(Date.now() - copierLimits.settleMs) * 1_000_000n;
  return Tree.with(data, async (tree) => {
    for (const entry of tree.walk(new Set(exclude.map(pathFrom)), work)) {
      if (entry.ctimeNs >= settledNs || (entry.kind === 'file' && mapped.has(entry.inode))) return undefined;
      hash.update(encodeEntry(entry));
      if (work.isDue) await work.yield();
    }
    return hash.digest('hex');
  });
}
