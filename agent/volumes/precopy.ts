// The states of a *precopy*: a second set of all blocks of a thin entry (thin.ts), written in advance so that
// a failover need not copy them while the app waits. Each state is a name of the same directory:
//
//   .kept/ID/precopy/    written by copier/precopying.ts, and `complete` in it last
//   .kept/ID/claimed/    the same directory, once the entry relies on it
//   .kept/ID/released/   the same directory, once it has been given up; it stays without its blocks, so that no other one is made
//
// Transfers go on saving what they destroy, so the entry is whole without its precopy, which can give way
// whenever space is short. The copier claims it, and the agent may release it at the same time. Each is one
// rename, so only one of them succeeds.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import { rename, syncDirectory } from '../file-systems/operations.ts';

export const precopyOf = (entry: string): string => join(entry, 'precopy');
export const claimedPrecopyOf = (entry: string): string => join(entry, 'claimed');
const releasedPrecopyOf = (entry: string): string => join(entry, 'released');

/** `directory`: the precopy, under its first or second name. */
export const completeMarkOf = (directory: string): string => join(directory, 'complete');

export const hasCompletePrecopy = (entry: string): boolean =>
  [precopyOf(entry), claimedPrecopyOf(entry)].some((directory) => fs.existsSync(completeMarkOf(directory)));

export const wasReleased = (entry: string): boolean => fs.existsSync(releasedPrecopyOf(entry));

export const hasUnclaimedPrecopy = (entry: string): boolean => fs.existsSync(precopyOf(entry));

/** Makes the precopy, if there is one, a lasting part of the entry. */
export const claimPrecopy = (entry: string): void => renamePrecopy(entry, claimedPrecopyOf(entry));

/** Returns the directory that the caller must remove to free the space, or undefined if there is none. */
export function releasePrecopy(entry: string): string | undefined {
  renamePrecopy(entry, releasedPrecopyOf(entry));
  const blocks = join(releasedPrecopyOf(entry), 'saved');
  return fs.existsSync(blocks) ? blocks : undefined;
}

function renamePrecopy(entry: string, to: string): void {
  try {
    rename(precopyOf(entry), to);
    syncDirectory(entry);
  } catch (error) {
    if (!isErrno(error, 'ENOENT')) throw error;
  }
}
