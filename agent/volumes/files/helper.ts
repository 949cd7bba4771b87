// Runs a job in a helper process (main.ts).

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { present } from '../../../src/lib/assert.ts';
import { type ErrorCode, OrionError } from '../../../src/lib/errors.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { dropProtection } from '../../protection.ts';
import type { FileJob } from './jobs.ts';

export interface Failure {
  readonly code: ErrorCode;
  readonly message: string;
}

export interface Transfer {
  readonly input: Readable;
  /** Stays open. */
  readonly output: Writable;
  readonly signal: AbortSignal;
}

/** The time in which an aborted job removes its temporary file. */
const graceMs = 2_000;

/** Settles only after the process has exited. */
export async function runJob(job: FileJob, { input, output, signal }: Transfer): Promise<void> {
  signal.throwIfAborted();
  const helper = spawn(
    '/bin/sh',
    ['-c', `${dropProtection()}exec "$0" "$1"`, process.execPath, helperPath('volumeFiles')],
    { stdio: ['pipe', 'pipe', 'ignore', 'ipc'] },
  );
  await once(helper, 'spawn');
  const stdin = present(helper.stdin ?? undefined, 'its input is a pipe');
  const stdout = present(helper.stdout ?? undefined, 'its output is a pipe');
  let failure: Failure = {
    code: 'CONFLICT',
    message: 'The process that handles the files has died: try again.',
  };
  helper.once('message', (reported: Failure) => (failure = reported));
  helper.send(job, () => {}); // Its exit reports the failure.
  input.pipe(stdin.on('error', () => {}));
  const ended = Promise.all([once(helper, 'exit'), once(helper, 'disconnect')]);
  try {
    await pipeline(stdout, output, { signal, end: false });
  } catch (error) {
    if (helper.connected) helper.disconnect();
    for (const pipe of [stdin, stdout]) pipe.destroy();
    setTimeout(() => helper.kill('SIGKILL'), graceMs).unref();
    throw signal.aborted ? signal.reason : error;
  } finally {
    await ended;
  }
  if (helper.exitCode !== 0) throw new OrionError(failure.code, failure.message);
}
