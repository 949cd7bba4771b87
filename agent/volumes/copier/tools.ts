// Runs the external programs for file operations that Node lacks, such as getfattr, mkfifo and btrfs.

import { MiB } from '../../../src/lib/limits.ts';
import { type Outcome, type RunOptions, tryRun } from '../../../src/platform/process/run.ts';

/** The limits of a tool that handles one batch of files, on a disk that may be very busy. The output has their attributes in hex. */
export const batchTool = { timeoutMs: 3_600_000, outputBytesMax: 256 * MiB } as const;

/** The name by which a tool finds the descriptor at `position`. */
export const toolHandlePath = (position: number): string => `/proc/self/fd/${position + 3}`;

/** Returns an error only for a tool that is missing or has exited by itself, and throws any other. The output has one character for each byte. */
export async function tryTool(command: readonly string[], options: RunOptions): Promise<Outcome> {
  const env = { ...process.env, LC_ALL: 'C' };
  const outcome = await tryRun(command, { ...options, env, encoding: 'latin1' });
  const { error } = outcome;
  if (error === undefined || error.kind === 'missing' || error.kind === 'exited') return outcome;
  throw error;
}

/** Throws unless the tool succeeds. */
export async function requireTool(command: readonly string[], options: RunOptions): Promise<void> {
  const { error } = await tryTool(command, options);
  if (error !== undefined)
    throw new Error(error.kind === 'missing' ? `${command[0]} is not installed` : error.reason);
}
