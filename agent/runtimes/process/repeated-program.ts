// Runs a program repeatedly next to a replica and discards its output, as for a passing health check.
//
// Q1. A fork copies the parent's page tables, which costs the agent milliseconds, and more as its memory grows. So a small shell,
//     kept for each such program, starts it.
// Q2. An aborted run is killed with its shell, and the next run gets a new shell.
// Q3. A shell exits when its input closes, so none outlives the agent.

import { spawn, type ChildProcess } from 'node:child_process';
import { signalLiveGroup } from '../../../src/platform/process/signals.ts';
import type { BesideEnd } from '../runtime.ts';
import type { ProgramOptions } from './program.ts';

/**
 * Each input line starts one run, and each output line is an exit code. The arguments are the directory, the program and its
 * arguments. Starting the program directly lets the shell use `vfork`, which takes less than half the time. Only a name that is
 * also a shell builtin needs a subshell, to run the program of that name.
 */
const script = `exec 3>&1 >/dev/null 2>&1
case $(cd "$0" && command -v "$1") in
*/*) while read -r _; do cd "$0" && hash -r && "$@" </dev/null 3>&-; echo $? >&3; cd /; done ;;
*) while read -r _; do (cd "$0" && exec "$@" </dev/null 3>&-); echo $? >&3; done ;;
esac`;

export interface RepeatedProgramOptions extends ProgramOptions {
  /** The prefix of the shell's command (secrets/opening.ts). May be empty. */
  readonly opening: readonly string[];
}

export class RepeatedProgram {
  readonly #options: RepeatedProgramOptions;
  #shell: ChildProcess | undefined;
  #onEnd: ((end: BesideEnd) => void) | undefined;

  constructor(options: RepeatedProgramOptions) {
    this.#options = options;
  }

  /** One run at a time. Calls `onEnd` once, in a later turn, unless `end` comes first. */
  run(onEnd: (end: BesideEnd) => void): void {
    this.#onEnd = onEnd;
    try {
      this.#shell ??= this.#start();
      this.#shell.stdin?.write('\n');
    } catch {
      setImmediate(() => this.#settle(false, 'could not be started')); // An argument holds a NUL, for example.
    }
  }

  /** Kills the current run. Another may follow. */
  end(): void {
    const shell = this.#shell;
    this.#shell = undefined;
    this.#onEnd = undefined;
    if (shell !== undefined && !signalLiveGroup(shell, 'SIGKILL')) shell.stdin?.destroy(); // Q3: it may run as another user.
  }

  #start(): ChildProcess {
    const { argv, opening, cwd, environment } = this.#options;
    const [program, ...before] = [...opening, '/bin/sh'];
    const shell = spawn(program, [...before, '-c', script, cwd, ...argv], {
      cwd: '/',
      env: environment,
      stdio: ['pipe', 'pipe', 'ignore'],
      detached: true,
    });
    const onLost = (): void => {
      if (this.#shell !== shell) return;
      this.#shell = undefined;
      this.#settle(false, 'ended without an exit code');
    };
    shell.once('error', onLost);
    shell.once('exit', onLost);
    shell.stdin.on('error', () => {}); // The shell's exit reports this too.
    shell.stdout.on('data', (line: Buffer) => {
      const code = Number(line.toString());
      if (this.#shell === shell) this.#settle(code === 0, `exited with code ${code}`);
    });
    return shell;
  }

  #settle(hasSucceeded: boolean, words: string): void {
    const onEnd = this.#onEnd;
    this.#onEnd = undefined;
    onEnd?.({ hasSucceeded, words, output: '' });
  }
}
