// `orion exec` for process replicas.
//
// A1. A shell execs the program, so failures follow shell conventions: status 127 if it is missing, 126 if it is not executable,
//     and a line that names it.
// A2. It has the replica's variables, and is killed with the replica at the latest (process-table.ts, T4). Its background
//     processes live until then, as in a container.
// A3. Its own pid is in its environment, so the next agent can kill programs that were connected to a killed agent (tunnels.ts,
//     N2).

import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { messageOf } from '../../src/lib/errors.ts';
import { signalLiveGroup } from '../../src/platform/process/signals.ts';
import { attachedVariable } from '../runtimes/process/process-table.ts';
import type { ProgramOptions } from '../runtimes/process/program.ts';
import type { Attached } from '../runtimes/runtime.ts';

const script = `export ${attachedVariable}=$$; exec "$@"`;

/** The shell that becomes the program (A1). */
export const shellOf = (argv: readonly string[]): readonly string[] => ['-c', script, 'orion', ...argv];

/** The exit status, by shell conventions. */
const codeOf = (code: number | null, signal: NodeJS.Signals | null): number =>
  code ?? 128 + (signal === null ? 0 : constants.signals[signal]);

/** Connects a program to pipes. Throws for invalid arguments. */
export function attachProgram({ argv, cwd, environment }: ProgramOptions): Attached {
  const child = spawn('/bin/sh', shellOf(argv), { cwd, env: environment, stdio: 'pipe', detached: true });
  const { stdin, stdout, stderr } = child;
  stdin.on('error', () => {}); // The program does not read any more.
  return {
    input: stdin,
    output: stdout,
    errorOutput: stderr,
    resize: () => {},
    signal: (name) => signalLiveGroup(child, name),
    close: () => signalLiveGroup(child, 'SIGKILL'),
    ended: new Promise((resolve) => {
      child.once('error', (error) => resolve({ failure: messageOf(error) }));
      child.once('exit', (code, signal) => resolve({ code: codeOf(code, signal) }));
    }),
  };
}
