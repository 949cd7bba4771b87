// Makes ZFS commit its open transactions, which it otherwise does every few seconds.
//
// A sync on ZFS only writes to its intent log, which it replays after a power cut. That does not give the same files:
//
// - A large write to the last record of a file, unless it extends the file, is replayed as the whole record. The file grows.
// - Writes, renames and removals are replayed with the present time.
// - The sync of a file or directory leaves out the owners of links in it, and extended attributes that are stored as files.
//
// Nothing of a committed transaction is replayed. Its blocks are also the only ones that ZFS before 2.3.4 clones.
//
// Why not `zpool sync`: a system container has neither the tool nor its device. ZFS also commits to find the holes of a changed file.

import { bulkTool, tryRun } from '../../src/platform/process/run.ts';

/** O_TMPFILE | O_WRONLY, whose value depends on the architecture's O_DIRECTORY, and SEEK_HOLE. The file never has a name. */
const script = `use Fcntl; sysopen(F, $ARGV[0], 020000000 | O_DIRECTORY | O_WRONLY, 0600) && syswrite(F, 'x') && sysseek(F, 0, 4)`;

/**
 * For the pool that has `directory`. It does nothing without perl, on a full disk, or with `zfs_dmu_offset_next_sync=0`. So callers
 * still sync, and set the size of a file after its last write.
 */
export async function commitTransactions(directory: string, signal?: AbortSignal): Promise<void> {
  await tryRun(['perl', '-e', script, directory], { ...bulkTool, signal });
}
