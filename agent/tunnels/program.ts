// A program that a person runs in the place of a replica that runs as processes: `orion exec`.
//
// A1. A shell becomes the program, so that one that is missing ends as shells have it: with code 127, or 126 for one that may not be run,
//     and a line that names it.
// A2. It has the variables of the replica, and ends with that one at the latest (process-table.ts, T4). Its processes in the
//     background stay until then, as in a container.
// A3. Its own pid is in its environment: the next agent ends what was connected to one that was killed (tunnels.ts, N2).

import { spawn, type ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import { messageOf } from '../../src/lib/errors.ts';
import { attachedVariable } from '../runtimes/process/process-table.ts';
import type { Attached } from '../runtimes/runtime.ts';

const script = `export ${attachedVariable}=$$; exec "$@"`;

export interface ProgramOptions {
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** The shell that becomes the program (A1). */
export const shellOf = (argv: readonly string[]): readonly string[] => ['-c', script, 'orion', ...argv];

/** As shells have it. */
const codeOf = (code: number | null, signal: NodeJS.Signals | null): number =>
  code ?? 128 + (signal === null ? 0 : constants.signals[signal]);

/** Connects a program to pipes. Throws for arguments that no program can have. */
export function attachProgram({ argv, cwd, environment }: ProgramOptions): Attached {
  const child = spawn('/bin/sh', shellOf(argv), { cwd, env: environment, stdio: 'pipe', detached: true });
  const { stdin, stdout, stderr } = child;
  stdin.on('error', () => {}); // The program does not read any more.
  return {
    input: stdin,
    output: stdout,
    errorOutput: stderr,
    resize: () => {},
    signal: (name) => signalGroup(child, name),
    close: () => signalGroup(child, 'SIGKILL'),
    ended: new Promise((resolve) => {
      child.once('error', (error) => resolve({ failure: messageOf(error) }));
      child.once('exit', (code, signal) => resolve({ code: codeOf(code, signal) }));
    }),
  };
}

/** To the program and what it runs in its own process group. */
function signalGroup({ pid, exitCode, signalCode }: ChildProcess, name: NodeJS.Signals): void {
  // Until its exit was noticed, its pid is nobody else's.
  if (pid === undefined || exitCode !== null || signalCode !== null) return;
  try {
    process.kill(-pid, name);
  } catch {
    // It runs as another user.
  }
}
