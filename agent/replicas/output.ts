// The file $ORION_OUTPUT of an attempt. It stays until the assignment is removed, so that any agent can report it to any leader.
//
// O1. It has a directory to itself, because WASI can share only directories. The directory is the agent's.
// O2. The agent may be root and the program not, so the agent follows no link and waits for no pipe.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno, messageOf } from '../../src/lib/errors.ts';
import { jobLimits } from '../../src/lib/limits.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { ReplicaReason } from '../../src/model/services/replica.ts';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { createFileFor, takeDirectory } from '../users/ownership.ts';
import type { SystemUser } from '../users/users.ts';
import type { Records } from './records.ts';
import type { Status } from './status.ts';
import type { ReplicaStep } from './step.ts';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;

/** Peers take outputs. Earlier releases let a job set the variable itself, and such a job keeps its value. */
export const hasOutput = ({ run, level, env }: Workload): boolean =>
  run !== undefined && level !== undefined && env['ORION_OUTPUT'] === undefined;

export const outputDirectoryOf = (runFile: string): string => `${runFile}.out`;

const outputFileOf = (runFile: string): string => join(outputDirectoryOf(runFile), 'output');

/** O1. Lets `user` open the file, but not replace it. */
export const shareOutputDirectory = (directory: string, { gid }: SystemUser): void =>
  takeDirectory(directory, { mode: 0o750, gid });

/** Creates the empty file, and returns its path. */
export function createOutput(runFile: string, user?: SystemUser): string {
  fs.mkdirSync(outputDirectoryOf(runFile), { recursive: true, mode: 0o700 });
  if (user !== undefined) shareOutputDirectory(outputDirectoryOf(runFile), user);
  createFileFor(user, outputFileOf(runFile), '');
  return outputFileOf(runFile);
}

/** Its teardown follows that of the record, so that no agent reports a success without its output. */
export const outputRemovalStep = (records: Records): ReplicaStep => ({
  name: 'output removal',
  teardown({ assignmentId, workload }, cause) {
    if (cause !== 'removed' || !hasOutput(workload)) return;
    removeTreeSync(outputDirectoryOf(records.runFileOf(assignmentId)));
  },
});

/** Replaces fields in the report of a success. */
export type OutputReport = Pick<Status, 'output'> | Pick<Status, 'state' | 'reason' | 'message'>;

/** Also makes the file durable. Never throws. */
export function readOutput(runFile: string): OutputReport {
  try {
    // The leader enforces the limit, which is for all tasks of the run together.
    const bytes = readStart(outputFileOf(runFile), jobLimits.outputBytesMax + 1);
    return bytes.length === 0 ? {} : { output: bytes.toString('base64') };
  } catch (error) {
    if (isErrno(error, 'ENOENT')) return {}; // The program removed it, or an older agent started the attempt.
    const cause = isErrno(error, 'ELOOP') ? 'it is a link' : messageOf(error);
    const reason: ReplicaReason = 'OUTPUT_FAILED';
    return { state: 'failed', reason, message: `$ORION_OUTPUT cannot be read: ${cause}` };
  }
}

function readStart(path: string, bytesMax: number): Buffer {
  const file = fs.openSync(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK); // O2
  try {
    const stats = fs.fstatSync(file);
    if (!stats.isFile()) throw new Error('it is not a regular file');
    if (stats.nlink > 1) throw new Error('it is a link');
    if (stats.size > 0 && stats.size < bytesMax) fs.fsyncSync(file);
    const bytes = Buffer.alloc(Math.min(stats.size, bytesMax));
    return bytes.subarray(0, fs.readSync(file, bytes));
  } finally {
    fs.closeSync(file);
  }
}
