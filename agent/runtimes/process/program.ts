// Runs a short program next to a replica, such as a health check. Its leftover processes have the replica's variables, and are
// killed with the replica.

import { spawn, type ChildProcess } from 'node:child_process';
import { resolve } from 'node:path';
import { isErrno, messageOf } from '../../../src/lib/errors.ts';
import { signalLiveGroup } from '../../../src/platform/process/signals.ts';
import { isOnShare } from '../../shares/shares.ts';
import type { BesideEnd } from '../runtime.ts';

export const outputBytesMax = 2_048;
/** Timeout for the program's last output, since a leftover process may keep the pipe open for ever. */
const outputMs = 100;

export interface ProgramOptions {
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string>>;
}

export function runProgram(
  { argv, cwd, environment }: ProgramOptions,
  onEnd: (end: BesideEnd) => void,
): () => void {
  // `spawn` blocks until its child has loaded the program.
  const mayBlock = [argv[0] ?? '', ...(environment['PATH'] ?? '').split(':')].some((path) =>
    isOnShare(resolve(cwd, path)),
  );
  const [program = '', ...args] = mayBlock ? ['/bin/sh', '-c', 'exec "$@"', 'orion', ...argv] : argv;
  let isOver = false;
  let written = Buffer.alloc(0);
  const settle = (words: string, hasSucceeded = false): void => {
    if (isOver) return;
    isOver = true;
    onEnd({ words, hasSucceeded, output: written.toString().trimEnd() });
  };
  let child: ChildProcess;
  try {
    child = spawn(program, args, {
      cwd,
      env: environment,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
  } catch (error) {
    setImmediate(settle, `could not be started: ${messageOf(error)}`); // An argument holds a NUL, for example.
    return () => (isOver = true);
  }
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (data: Buffer) => {
      written = Buffer.concat([written, data]).subarray(-outputBytesMax);
    });
  }
  const end = (code: number | null, signal: string | null): void => {
    for (const stream of [child.stdout, child.stderr]) stream?.destroy();
    settle(signal === null ? `exited with code ${code}` : `was killed by ${signal}`, code === 0);
  };
  child.once('error', (error) =>
    settle(
      isErrno(error, 'ENOENT') ? 'was not found on this node' : `could not be started: ${messageOf(error)}`,
    ),
  );
  child.once('exit', (code, signal) => {
    const timer = setTimeout(end, outputMs, code, signal);
    child.once('close', () => {
      clearTimeout(timer);
      end(code, signal);
    });
  });
  return () => {
    isOver = true;
    signalLiveGroup(child, 'SIGKILL');
  };
}
