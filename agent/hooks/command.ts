// Runs a hook's command as a separate process next to a replica.
//
// C1. Output goes through a pipe to the replica's log, never through the agent, so endless output costs the agent nothing. The relay
//     keeps the last bytes, and survives a signal that kills the program.
// C2. The command belongs to no replica and is unaffected when one crashes or stops, so its environment omits the assignment.
// C3. When it exits, its whole process group is killed, background processes included.

import { spawn, type ChildProcess } from 'node:child_process';
import * as fs from 'node:fs';
import type { Readable } from 'node:stream';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { signalGroup } from '../../src/platform/process/signals.ts';

export interface Answer {
  readonly hasPassed: boolean;
  /** Follows the name of the action: `exited with code 1`. */
  readonly words: string;
  /** The tail of its output or response. May be empty. */
  readonly output: string;
}

export const failed = (words: string): Answer => ({ hasPassed: false, words, output: '' });

/** From SIGTERM to SIGKILL. */
const graceMs = 3_000;
/** How long the program's leftover processes get to exit by themselves. */
const leftoverMs = 500;
const statusDescriptor = 3;

/** `$0` is the log; the rest are the program and its arguments. The exit status is reported separately from the output. */
const script = `trap : TERM
{ (exec ${statusDescriptor}>&-; exec "$@") 2>&1; echo "$?" >&${statusDescriptor}; } |
(trap '' TERM; exec ${statusDescriptor}>&-; tee -a "$0" | tail -c ${limits.hookReportChars})`;

/** Resolves when all its processes are gone. A command that `signal` aborts has failed, whatever its exit code. */
export function runCommand(
  argv: readonly string[],
  options: {
    readonly cwd: string;
    readonly environment: Readonly<Record<string, string>>;
    readonly logFile: string;
  },
  signal: AbortSignal,
): Promise<Answer> {
  const { cwd, environment, logFile } = options;
  if (signal.aborted) return Promise.resolve(failed('was ended'));
  if (!fs.existsSync(cwd)) {
    return Promise.resolve(failed(`could not run: the working directory ${cwd} does not exist on this node`));
  }
  return new Promise((resolve) => {
    let child: ChildProcess;
    try {
      child = spawn('/bin/sh', ['-c', script, logFile, ...argv], {
        cwd,
        env: environment,
        stdio: ['ignore', 'pipe', 'ignore', 'pipe'],
        detached: true,
      });
    } catch (error) {
      return resolve(failed(`could not run: ${messageOf(error)}`)); // An argument holds a NUL, for example.
    }
    const timers: NodeJS.Timeout[] = [];
    const end = (): void => {
      signalGroup(child, 'SIGTERM');
      timers.push(setTimeout(() => signalGroup(child, 'SIGKILL'), graceMs));
    };
    let isCut = false;
    const cut = (): void => {
      isCut = status() === '';
      end();
    };
    const settle = (response: Answer): void => {
      signal.removeEventListener('abort', cut);
      for (const timer of timers) clearTimeout(timer);
      resolve(response);
    };
    const output = collect(child.stdout);
    const status = collect(child.stdio[statusDescriptor] as Readable, () =>
      timers.push(setTimeout(end, leftoverMs)),
    );
    signal.addEventListener('abort', cut);
    child.once('error', (error) => settle(failed(`could not run: ${messageOf(error)}`)));
    child.once('exit', () => signalGroup(child, 'SIGKILL')); // C3
    child.once('close', () => {
      const code = isCut ? '' : status().trim();
      const words = code === '' ? 'was ended' : `exited with code ${code}`;
      settle({
        hasPassed: code === '0',
        words,
        output: output()
          .replace(/^\ufffd+/, '')
          .trimEnd(),
      });
    });
  });
}

/** Collects the short output of `stream`. */
function collect(stream: Readable | null, onData: () => void = () => {}): () => string {
  const pieces: Buffer[] = [];
  stream?.on('data', (data: Buffer) => {
    pieces.push(data);
    onData();
  });
  return () => Buffer.concat(pieces).toString();
}
