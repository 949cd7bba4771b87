// Classifies errors of a state on disk. A damaged state is discarded, and rebuilt from the log or another
// peer; a full disk is waited for; only a failed disk stops the peer.
//
// LevelDB reports errors of system calls only as text. Two of them indicate corrupt files, not a failed disk:
// a missing file, and a position outside a file.

import { messageOf, OrionError } from '../../lib/errors.ts';
import { isOutOfSpace } from '../../platform/fs/reserve.ts';
import { diskFailed, diskFull } from './faults.ts';

/** The files of a state do not hold what was written to them. Never leaves src/server/storage. */
export class StateDamaged extends Error {
  override readonly name = 'StateDamaged';
}

/** Runs `work`, which `what` names. A rejection becomes `StateDamaged`, `DISK_FULL` or `DISK_FAILED`. */
export async function onState<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof StateDamaged || error instanceof OrionError) throw error;
    const cause = causeOf(error);
    const text = messageOf(cause);
    if (isOutOfSpace(cause)) throw diskFull(what, cause);
    if (isDamage(cause)) throw new StateDamaged(`${what}: ${text}`, { cause });
    throw diskFailed(what, cause);
  }
}

/** For a state in use: damage is a disk error, and the next start discards the state. */
export async function onStateInUse<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof StateDamaged ? diskFailed('using the state', error) : error;
  }
}

/** LevelDB's own error, where it was wrapped in one that says that the database did not open. */
export function causeOf(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? error.cause : error;
}

/** Whether LevelDB's own error, `cause`, indicates corrupt files rather than a failed disk. */
export function isDamage(cause: unknown): boolean {
  const text = messageOf(cause);
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'LEVEL_CORRUPTION') return true;
  if (code === 'LEVEL_IO_ERROR') return /: (No such file or directory|Invalid argument)$/.test(text);
  return /^(Invalid argument|Not implemented): /.test(text);
}
