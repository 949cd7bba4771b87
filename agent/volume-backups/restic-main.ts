// The helper process that runs one restic command for the agent (restic.ts), so that the agent never sees the
// secrets of a target. Secrets reach restic only through its environment, and are masked in its errors.
//
// restic is ended when the agent disconnects or dies. It first gets time to remove its lock.

import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { dirname } from 'node:path';
import { createInterface } from 'node:readline';
import { isErrno, messageOf } from '../../src/lib/errors.ts';
import { parseCredentials, withRestCredentials } from '../../src/model/volumes/target-credentials.ts';
import { identityPassword } from '../../src/model/volumes/targets.ts';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { openSecret } from '../../src/platform/pki/secrets.ts';
import { lineOf } from '../secrets/opened.ts';
import { type Failure, failureIn, isRetrying, KeptLabels } from './failures.ts';
import type { ResticReport, ResticRequest } from './restic.ts';

const graceMs = 10_000;
const reportMs = 1_000;
const errorCharsMax = 16_384;

const report = (message: ResticReport, then = (): void => {}): void => void process.send?.(message, then);
const fail = (message: string): void => report({ kind: 'failed', message }, () => process.exit(1));

process.once('message', (request: ResticRequest) => {
  try {
    run(request);
  } catch (error) {
    fail(messageOf(error));
  }
});

function run({ keyFile, repository, args, pidFile }: ResticRequest): void {
  const { location, password, credentials } = repository;
  const { box } = JSON.parse(readFileSync(keyFile, 'utf8')) as Credentials;
  const key =
    password === undefined ? identityPassword : lineOf(openSecret(password.name, password, box)).toString();
  if (key === '' || /[\0\ufffd]/.test(key))
    throw new Error(`the secret "${password?.name}" must be a text to serve as a password`);
  const variables =
    credentials === undefined
      ? {}
      : parseCredentials(credentials.name, openSecret(credentials.name, credentials, box).toString());
  const hidden = Object.entries({ ...variables, ...(password && { RESTIC_PASSWORD: key }) })
    .filter(([name, value]) => /KEY|SECRET|TOKEN|SAS|PASSWORD/.test(name) && value !== '')
    .flatMap(([, value]) => [value, encodeURIComponent(value)]);
  setPriority(19);
  const restic = spawn('restic', args, {
    env: {
      ...process.env,
      ...variables,
      RESTIC_PASSWORD: key,
      RESTIC_REPOSITORY: withRestCredentials(location, variables),
    },
    stdio: ['ignore', 'inherit', 'pipe'],
  });
  recordPid(pidFile, restic.pid);
  let errors = '';
  restic.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = `${errors}${text}`.slice(-errorCharsMax);
  });
  const labels = new KeptLabels();
  if (args[0] === 'restore') createInterface(restic.stderr).on('line', (line) => labels.onLine(line));
  const failure = (): Failure => failureIn(errors, hidden, restic.exitCode);
  setInterval(
    () =>
      report({
        kind: 'running',
        failure: failure(),
        writtenBytes: writtenBy(restic.pid),
        isRetrying: isRetrying(errors),
      }),
    reportMs,
  );
  restic.once('error', (error) =>
    fail(
      isErrno(error, 'ENOENT')
        ? 'restic is not installed: install it, such as with `apt install restic`'
        : `restic cannot be started: ${messageOf(error)}`,
    ),
  );
  restic.once('close', (status) => {
    const code = status === 1 && labels.areAllErrors ? 0 : status;
    if (code === 0) recordPid(pidFile, undefined);
    report({ kind: 'ended', code, failure: failure() }, () => process.exit());
  });
  process.once('disconnect', () => {
    restic.kill('SIGINT');
    setTimeout(() => process.kill(0, 'SIGKILL'), graceMs); // Its process group, with ssh or rclone.
  });
}

function recordPid(file: string | undefined, pid: number | undefined): void {
  if (file === undefined) return;
  try {
    if (pid === undefined) return rmSync(file, { force: true });
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(file, String(pid), { flush: true });
  } catch {
    // A full disk must not prevent a backup. Without the record, a lock that restic leaves stays until it expires.
  }
}

function writtenBy(pid: number | undefined): number | undefined {
  try {
    return Number(/^wchar: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1] ?? 0);
  } catch {
    return undefined; // It has exited, or there is no /proc.
  }
}
