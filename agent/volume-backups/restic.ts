// Runs restic commands, each through a helper process that opens the secrets (restic-main.ts). Works with restic 0.14 and later.
// Callers must have a slot (slots.ts).

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { present, unreachable } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { fileNameOfCredentials } from '../../src/platform/pki/credentials.ts';
import { signalGroup } from '../../src/platform/process/signals.ts';
import type { TargetPlace } from '../../src/protocol/agent/backup-orders.ts';
import { dropProtection } from '../protection.ts';
import type { Failure } from './failures.ts';

/** The time to open a repository. restic itself retries an unreachable target for up to 15 minutes. */
export const openMs = 25_000;

export interface ResticRequest {
  /** The file with the agent's key. */
  readonly keyFile: string;
  /** Without a password, it is the identity of a target. */
  readonly repository: TargetPlace;
  readonly args: readonly string[];
  /** It gets restic's pid, and is removed when restic succeeds. */
  readonly pidFile?: string | undefined;
}

export type ResticReport =
  | {
      readonly kind: 'running';
      readonly failure: Failure;
      readonly writtenBytes: number | undefined;
      readonly isRetrying: boolean;
    }
  | { readonly kind: 'ended'; readonly failure: Failure; readonly code: number | null }
  | { readonly kind: 'failed'; readonly message: string };

interface ResticCall {
  readonly signal: AbortSignal;
  /** Ends restic at its first error, which it would otherwise retry for minutes. */
  readonly failsFast?: boolean;
  readonly cwd?: string;
  readonly onLine?: (line: string) => void;
  /** Gets the output in place of `onLine`, and stays open. */
  readonly output?: Writable;
  /** Called every second with all that restic has written. */
  readonly onWritten?: (bytes: number) => void;
}

/** Rejects with a message for the user. */
export type Restic = (args: readonly string[], call: ResticCall) => Promise<void>;

/** restic has run, and failed. */
export class ResticFailure extends Error {
  /** Undefined if its output was not recognized. */
  readonly kind: Failure['cause'];
  /** Nothing shows that the repository exists, or that the target is unreachable. */
  readonly mayBeMissing: boolean;

  constructor(message: string, kind: Failure['cause'], isAborted: boolean) {
    super(message);
    this.kind = kind;
    this.mayBeMissing = kind === 'missing' || (kind === undefined && !isAborted);
  }
}

/** The same for every directory, so that restic records one path wherever the data is. */
const fixedDirectory = '/proc/self/cwd';

const inherited = /^(PATH|HOME|TMPDIR|SSL_CERT_(FILE|DIR)|(HTTPS?|NO)_PROXY)$/i;

/** The commands that leave a lock if they are killed. */
const writers = new Set<string | undefined>(['backup', 'forget', 'prune']);

/** `directory`: the agent's. `writerFile`: see locks.ts. */
export const resticFor =
  (directory: string, repository: TargetPlace, writerFile?: string): Restic =>
  async (args, { signal, cwd = '/', failsFast = false, onLine, output, onWritten }) => {
    signal.throwIfAborted();
    const helper = spawn(
      '/bin/sh',
      ['-c', `${dropProtection()}exec "$0" "$1"`, process.execPath, helperPath('restic')],
      {
        cwd,
        env: {
          ...Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name))),
          PWD: fixedDirectory,
          TZ: 'UTC',
          RESTIC_CACHE_DIR: join(directory, 'restic-cache'),
          RESTIC_PROGRESS_FPS: '1',
        },
        stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
        detached: true,
      },
    );
    const stop = (): void => void (helper.connected && helper.disconnect());
    const reports: { last?: ResticReport } = {};
    helper.on('message', (report: ResticReport) => {
      if (reports.last === undefined || reports.last.kind === 'running') reports.last = report;
      if (report.kind !== 'running') return;
      if (report.writtenBytes !== undefined) onWritten?.(report.writtenBytes);
      // Current versions retry a missing bucket for 15 minutes, except in `init`, which creates it.
      if (report.failure.cause === 'missing' ? args[0] !== 'init' : failsFast && report.isRetrying) stop();
    });
    helper.once('exit', () => signalGroup(helper, 'SIGKILL')); // A helper that was killed must not leave restic behind.
    const stdout = present(helper.stdout ?? undefined, 'its output is a pipe');
    const read =
      output === undefined
        ? once(
            createInterface(stdout).on('line', (line) => onLine?.(line)),
            'close',
          )
        : pipeline(stdout, output, { signal, end: false }).finally(() => stdout.destroy());
    signal.addEventListener('abort', stop);
    const request: ResticRequest = {
      keyFile: join(directory, fileNameOfCredentials),
      repository,
      args,
      pidFile: writers.has(args[0]) ? writerFile : undefined,
    };
    helper.send(request, () => {}); // Its exit reports the failure.
    const exited = once(helper, 'exit');
    try {
      await Promise.all([exited, once(helper, 'disconnect'), read]);
    } catch (error) {
      stop();
      await exited; // Its slot is not free before.
      throw error;
    } finally {
      signal.removeEventListener('abort', stop);
    }
    const { last } = reports;
    if (last?.kind === 'failed') throw new Error(last.message);
    if (last?.kind === 'ended' && last.code === 0) return;
    const summary = signal.aborted
      ? messageOf(signal.reason)
      : `restic ${args[0]} failed for ${repository.location}`;
    const failure = last?.failure ?? { cause: undefined, detail: '' };
    throw new ResticFailure(explain(repository, summary, failure), failure.cause, signal.aborted);
  };

function explain({ location, password }: TargetPlace, summary: string, { cause, detail }: Failure): string {
  switch (cause) {
    case 'password':
      return password === undefined
        ? `${location} is a repository that orion has not created: move it away`
        : `the secret "${password.name}" is not the password of ${location}: set it to the one with which that repository was created`;
    case 'unreachable':
      return `${location} is unreachable: ${detail}`;
    case 'missing':
      return `there is no repository at ${location}`;
    case 'locked':
      return `another restic has locked ${location}; the lock of one that was killed expires after 30 minutes: ${detail}`;
    case undefined:
      return detail === '' ? summary : `${summary}: ${detail}`;
    default:
      return unreachable(cause);
  }
}
