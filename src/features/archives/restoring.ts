// Archives of a backup, for the data directory of a peer that does not run yet.

import { systemClock } from '../../lib/clock.ts';
import type { BackupPart } from '../../protocol/backup.ts';
import { ArchiveStore } from './store.ts';

/** Writes those in `backup` to `directory`. Throws STORE_FULL, or INVALID for one that is not what it should be. */
export async function restoreArchives(directory: string, backup: AsyncIterable<BackupPart>): Promise<void> {
  const store = await ArchiveStore.open({
    directory,
    clock: systemClock,
    isNamed: () => true,
    report: () => undefined,
  });
  const parts = backup[Symbol.asyncIterator]();
  const next = async (): Promise<BackupPart | undefined> => {
    const result = await parts.next();
    return result.done === true ? undefined : result.value;
  };
  let part = await next();
  while (part !== undefined) {
    if (part.kind !== 'archive') {
      part = await next();
      continue;
    }
    const { archive } = part;
    const content = async function* content(): AsyncGenerator<Uint8Array, void, undefined> {
      while (part?.kind === 'archive' && part.archive === archive) {
        yield part.bytes;
        part = await next();
      }
    };
    await store.append(archive, 0, content());
    // One that was there already is not read.
    while (part?.kind === 'archive' && part.archive === archive) part = await next();
  }
}
