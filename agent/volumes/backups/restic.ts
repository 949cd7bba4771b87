// Runs restic commands, each through a helper process that opens the secrets (restic-main.ts). Works with restic 0.14 and later.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { present } from '../../../src/lib/assert.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { fileNameOfCredentials } from '../../../src/platform/pki/credentials.ts';
import type { Repository } from '../../../src/protocol/agent/backup-orders.ts';

export interface ResticRequest {
  /** The file with the agent's key. */
  readonly keyFile: string;
  readonly repository: Repository;
  readonly args: readonly string[];
}

export type ResticReport =
  | { readonly kind: 'running'; readonly errors: string; readonly writtenBytes: number | undefined }
  | { readonly kind: 'ended'; readonly errors: string; readonly code: number | null }
  | { readonly kind: 'failed'; readonly failure: string };

export interface ResticCall {
  readonly signal: AbortSignal;
  readonly cwd?: string;
  readonly onLine?: (line: string) => void;
  /** Called every second with all that restic has written. */
  readonly onWritten?: (bytes: number) => void;
}

/** Rejects with a message for the user. */
export type Restic = (args: readonly string[], call: ResticCall) => Promise<void>;

export class MissingRepository extends Error {}

/** The same for every directory, so that restic records one path wherever the data is. */
const fixedDirectory = '/proc/self/cwd';

const inherited = /^(PATH|HOME|TMPDIR|SSL_CERT_(FILE|DIR)|(HTTPS?|NO)_PROXY)$/i;
const detailCharsMax = 1_000;

/** `directory`: the agent's. */
export const resticFor =
  (directory: string, repository: Repository): Restic =>
  async (args, { signal, cwd = '/', onLine, onWritten }) => {
    signal.throwIfAborted();
    const helper = fork(helperPath('restic'), {
      cwd,
      env: {
        ...Object.fromEntries(Object.entries(process.env).filter(([name]) => inherited.test(name))),
        PWD: fixedDirectory,
        TZ: 'UTC',
        RESTIC_CACHE_DIR: join(directory, 'restic-cache'),
        RESTIC_PROGRESS_FPS: '1',
      },
      execArgv: [],
      stdio: ['ignore', 'pipe', 'ignore', 'ipc'],
      detached: true,
    });
    const reports: { last?: ResticReport } = {};
    helper.on('message', (report: ResticReport) => {
      if (reports.last === undefined || reports.last.kind === 'running') reports.last = report;
      if (report.kind === 'running' && report.writtenBytes !== undefined) onWritten?.(report.writtenBytes);
    });
    helper.once('exit', () => killGroup(helper.pid));
    const lines = createInterface(present(helper.stdout ?? undefined, 'its output is a pipe'));
    lines.on('line', (line) => onLine?.(line));
    const stop = (): void => void (helper.connected && helper.disconnect());
    signal.addEventListener('abort', stop);
    const request: ResticRequest = { keyFile: join(directory, fileNameOfCredentials), repository, args };
    helper.send(request, () => {}); // Its exit reports the failure.
    try {
      await Promise.all([once(helper, 'exit'), once(helper, 'disconnect'), once(lines, 'close')]);
    } finally {
      signal.removeEventListener('abort', stop);
    }
    const { last } = reports;
    if (last?.kind === 'failed') throw new Error(last.failure);
    if (last?.kind === 'ended' && last.code === 0) return;
    if (last?.kind === 'ended') throw explain(repository, args[0] ?? '', last.errors);
    const reason = signal.aborted ? messageOf(signal.reason) : 'restic was killed';
    throw new Error([reason, detailOf(last?.errors ?? '')].filter((part) => part !== '').join(': '));
  };

/** A helper that was killed must not leave restic behind. */
function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // No process is left.
  }
}

/** Only restic 0.17 and later have exit codes for these cases. */
function explain({ location, password }: Repository, command: string, errors: string): Error {
  const detail = detailOf(errors);
  if (errors.includes('wrong password'))
    return new Error(
      `the secret "${password.name}" is not the password of ${location}: set it to the one with which that repository was created`,
    );
  if (/dial tcp|no such host|connection refused|unable to start the sftp session/i.test(errors))
    return new Error(`${location} is unreachable: ${detail}`);
  if (
    /unable to open config file.*(does not exist|no such file|not found)|repository does not exist/i.test(
      errors,
    )
  )
    return new MissingRepository(`there is no repository at ${location}`);
  if (errors.includes('already locked'))
    return new Error(
      `another restic has locked ${location}; the lock of one that was killed expires after 30 minutes: ${detail}`,
    );
  return new Error(`restic ${command} failed for ${location}: ${detail || 'it was killed'}`);
}

/** The last distinct lines, without the JSON that current versions put around them. */
function detailOf(errors: string): string {
  const lines = errors
    .split('\n')
    .map(
      (line) =>
        /^\{.*"message":"(.*?)"[},]/
          .exec(line)?.[1]
          ?.replaceAll(/\\+n|\\/g, (escape) => (escape.endsWith('n') ? ' ' : '')) ?? line,
    )
    .map((line) => line.replace(/^Fatal: /, '').trim())
    .filter((line) => line !== '');
  return [...new Set(lines)].slice(-3).join('; ').slice(0, detailCharsMax);
}
