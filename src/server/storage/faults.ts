// Disk errors. Each names the location of the fault and the fix.

import { messageOf, OrionError } from '../../lib/errors.ts';

/** A disk operation failed. Never retried: the data on disk is unknown after a failed sync. */
export function diskFailed(what: string, cause: unknown): OrionError {
  return new OrionError('DISK_FAILED', `${what} failed: ${messageOf(cause)}. ${hintOf(messageOf(cause))}`, {
    cause,
  });
}

/** Matches the text of the system error, because LevelDB reports nothing else. */
function hintOf(text: string): string {
  if (/EACCES|EPERM|Permission denied|Operation not permitted/.test(text)) {
    return 'The user that runs this peer must own its data directory and everything in it (ls -l, chown -R): fix that, then start the peer again.';
  }
  if (/EROFS|Read-only file system/.test(text)) {
    return 'The file system is mounted read-only: find out why (dmesg), mount it for writing, then start the peer again.';
  }
  if (/EMFILE|ENFILE|Too many open files/.test(text)) {
    return 'This process has too many open files: raise the limit (ulimit -n, LimitNOFILE=), then start the peer again.';
  }
  if (/ENOTDIR|EEXIST|Not a directory/.test(text)) {
    return 'Part of the path is not a directory: move that file away, or give this peer another data directory.';
  }
  return (
    'This peer stops because the contents of its disk are unknown. ' +
    'Check that the disk is neither full nor failing (df, dmesg), then start the peer again.'
  );
}

/** The disk is full. The data is missing, or may still be lost, until it is written again. */
export function diskFull(what: string, cause: unknown): OrionError {
  return new OrionError(
    'DISK_FULL',
    `${what} failed: ${messageOf(cause)}. Free up space on that disk (df): this peer resumes automatically.`,
    { cause },
  );
}

/** Bytes of the log that may have been acknowledged are gone or changed. */
export function logCorrupt(path: string, offset: number, why: string): OrionError {
  return new OrionError(
    'LOG_CORRUPT',
    `${path} is damaged at byte ${offset}: ${why}. Check the disk, then start this peer again: it keeps the intact entries, ` +
      `and does not count towards a quorum until the leader has sent it the rest.`,
  );
}

/** The identity of this disk is unreadable, so the peer cannot start even as impaired. */
export function identityLost(path: string, why: string): OrionError {
  return new OrionError(
    'LOG_CORRUPT',
    `${path} is damaged: ${why}. This peer's votes and acknowledgements are lost, so its disk cannot be ` +
      `trusted. Move the data directory away, check the disk, and replace this peer with an empty one ` +
      `(orion cluster add --replace).`,
  );
}

export function formatTooNew(path: string, found: unknown, known: number): OrionError {
  return new OrionError(
    'FORMAT_TOO_NEW',
    `${path} has format ${String(found)}, and this version of orion knows formats up to ${known}. ` +
      `Start the newer version of orion that wrote it.`,
  );
}

/** Of a state from before the first release. */
export function stateTooOld(path: string, found: number, known: number): OrionError {
  return new OrionError(
    'FORMAT_TOO_OLD',
    `${path} has format ${found}, and this version of orion reads formats from ${known} on. Start the version that wrote it on ` +
      `every peer, take a backup (orion backup FILE), and restore it with this version (orion restore FILE).`,
  );
}

/**
 * Runs `work`, and turns a rejection into `DISK_FAILED`. `what` names it, such as `reading
 * /data/superblock-a`.
 */
export async function onDisk<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw diskFailed(what, error);
  }
}
