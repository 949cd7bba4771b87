// Restores the archives of a backup into the data directory of a stopped peer.

import { systemClock } from '../../lib/clock.ts';
import type { BackupPart } from '../../protocol/backup.ts';
import { ArchiveStore } from './store.ts';

/** Throws STORE_FULL, or INVALID if an archive does not match its digest. */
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
    // `append` does not read an archive that exists already.
    while (part?.kind === 'archive' && part.archive === archive) part = await next();
  }
}
