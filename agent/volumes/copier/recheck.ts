// Compares a holder's records in memory with those on its disk, and lets the disk win. It may have been
// rolled back or emptied while the copier ran.

import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import { isDirectory, unlessUnreadable } from '../directories.ts';
import type { CopyStore } from './copy-store.ts';
import { copyPaths, readRecord } from './records.ts';

/** Only the time of a generation, and a commit whose journal is still to be applied, may be ahead of the disk. */
export function recheck(store: CopyStore, uids: Iterable<string> = store.records.keys()): void {
  const { records } = store;
  for (const uid of uids) {
    const whole = records.get(uid)?.whole;
    if (whole === undefined || !store.isSettled([uid])) continue;
    const directory = store.directoryOf(uid);
    const stored = unlessUnreadable(() =>
      isDirectory(copyPaths(directory, uid).data) ? readRecord(directory, uid) : undefined,
    );
    if (stored === undefined) records.delete(uid);
    else if (
      stored.whole?.digest !== whole.digest ||
      compareGenerations(stored.whole.generation, whole.generation)
    )
      records.set(uid, stored);
  }
}
