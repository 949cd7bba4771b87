// File operations in directories that workloads can write. With `--run-as`, each runs in a short process of that user (user-files-main.ts), so a
// link that a service made leads only to files that the service can reach anyway.

import { once } from 'node:events';
import { resolve } from 'node:path';
import { finished, Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { type ErrorCode, OrionError } from '../../src/lib/errors.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { streamHelper } from '../../src/platform/process/call-helper.ts';
import { bulkTool, quickTool, type RunError, tryRunSync } from '../../src/platform/process/run.ts';
import type { ArchiveLimits } from '../../src/platform/tar/entry-filter.ts';
import { unpackArchive } from '../../src/platform/tar/tar.ts';
import { type SettingFiles, writeFiles } from '../replicas/workload-files.ts';
import { type SecretFiles, unlinkSecretFiles } from '../secrets/secret-files.ts';
import { isOnShare, reach, sharesWithin } from '../shares/shares.ts';
import { linkFiles, unlinkFiles } from '../sources/linking.ts';
import * as copying from '../tunnels/directory-files.ts';
import { commandAs, type SystemUser } from './users.ts';

export type FileOperation =
  /** Outputs the reason of a failure. */
  | { readonly kind: 'writeSettings'; readonly files: SettingFiles }
  | { readonly kind: 'unlinkSecrets'; readonly directory: string; readonly files: SecretFiles }
  | { readonly kind: 'unpack'; readonly directory: string; readonly limits: ArchiveLimits }
  /** The input of these two is a JSON list of paths. */
  | { readonly kind: 'linkFiles'; readonly from: string; readonly directory: string }
  | { readonly kind: 'unlinkFiles'; readonly directory: string }
  /** Those of `orion cp`. `isFolder` outputs `true` or `false`. */
  | { readonly kind: 'isFolder' | 'copyOut' | 'copyIn'; readonly directory: string; readonly path: string };

/** The standard error of a process that failed. */
export interface Failure {
  readonly message: string;
  readonly code?: string;
  readonly isOrionError: boolean;
}

/** A service can stop the process, since it has the same user. */
const blockingMs = 5_000;
const textCharsMax = 16_384;

/** Performs `operation` in this process, and returns its output. */
export async function perform(operation: FileOperation, input: Readable): Promise<Readable> {
  switch (operation.kind) {
    case 'writeSettings':
      return Readable.from(writeFiles(operation.files) ?? []);
    case 'isFolder':
      return Readable.from(String(await copying.isFolder(operation.directory, operation.path)));
    case 'copyOut':
      return copying.readFiles(operation.directory, operation.path);
    case 'copyIn':
      await copying.writeFiles(operation.directory, operation.path, input);
      break;
    case 'unpack':
      await unpackArchive(input, operation.directory, operation.limits);
      break;
    case 'linkFiles':
      await linkFiles(operation.from, operation.directory, (await json(input)) as string[]);
      break;
    case 'unlinkFiles':
      await unlinkFiles(operation.directory, (await json(input)) as string[]);
      break;
    case 'unlinkSecrets':
      unlinkSecretFiles(operation.directory, operation.files);
      break;
  }
  return Readable.from([]);
}

/** Resolves when the output begins or the operation has ended, and rejects as `perform` does. A later failure destroys the output. */
export async function performAs(
  user: SystemUser | undefined,
  operation: FileOperation,
  input: Readable = Readable.from([]),
): Promise<Readable> {
  if (user === undefined && !mayAccessShare(operation)) return perform(operation, input);
  const brokenInput = new AbortController();
  finished(input, { writable: false }, (error) => void (error && brokenInput.abort(error)));
  const output = streamHelper('userFiles', operation, {
    prefix: commandAs(user, []),
    cwd: '/',
    env: {},
    inputStream: input,
    signal: brokenInput.signal,
    timeoutMs: bulkTool.timeoutMs,
    toError: parseFailure,
  });
  output.once('close', () => void (brokenInput.signal.aborted || input.destroy()));
  await once(output, 'readable');
  return output;
}

function mayAccessShare(operation: FileOperation): boolean {
  if (operation.kind === 'writeSettings') {
    const { path, files = [] } = operation.files.workload;
    return [path, ...files.map((one) => resolve(path, one.path))].some(isOnShare);
  }
  const top = resolve(operation.directory, 'path' in operation ? operation.path : '');
  return isOnShare(top) || sharesWithin(reach(top)).length > 0;
}

/** The output of an operation that has little, when it has ended. */
export async function resultAs(...args: Parameters<typeof performAs>): Promise<string> {
  let result = '';
  for await (const chunk of await performAs(...args)) result = `${result}${chunk}`.slice(0, textCharsMax);
  return result;
}

/** For a quick operation that must end before the agent continues. It runs without the confinement, so it may open no file. Ignores failures. */
export function performNowAs(
  user: SystemUser,
  operation: Extract<FileOperation, { kind: 'unlinkSecrets' }>,
): void {
  const command = commandAs({ ...user, confinement: undefined }, [process.execPath, helperPath('userFiles')]);
  const input = `${JSON.stringify(operation)}\n`;
  tryRunSync(command, { ...quickTool, cwd: '/', env: {}, input, timeoutMs: blockingMs });
}

function parseFailure({ kind, stderr, reason }: RunError): Error {
  try {
    const { message, code, isOrionError } = JSON.parse(stderr) as Failure;
    return isOrionError
      ? new OrionError(code as ErrorCode, message)
      : Object.assign(new Error(message), { code });
  } catch {
    return new Error(kind === 'killed' ? 'the process that accesses the files was killed' : reason);
  }
}
