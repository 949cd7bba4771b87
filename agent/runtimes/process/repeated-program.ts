// A program that runs again and again beside a replica, without output: a health check that passes.
//
// Q1. To start a process, the kernel copies the page tables of its parent. That takes milliseconds of the agent's time, and more the more
//     memory it uses. So a small shell, kept for each such program, starts it.
// Q2. A run that is ended early is killed with its shell, and the next run gets a new one.
// Q3. A shell ends when its input does, so none outlives the agent.

import { spawn, type ChildProcess } from 'node:child_process';
import type { BesideEnd } from '../runtime.ts';

/**
 * Each line of its input is one run, and each line of its output an exit code. Its arguments are the folder, the program and its own.
 * Where the shell starts the program directly, it need not copy itself (`vfork`), which takes less than half the time. Only a name that
 * is one of the shell's own commands needs a copy, to mean the program of that name.
 */
const script = `exec 3>&1 >/dev/null 2>&1
case $(cd "$0" && command -v "$1") in
*/*) while read -r _; do cd "$0" && hash -r && "$@" </dev/null 3>&-; echo $? >&3; cd /; done ;;
*) while read -r _; do (cd "$0" && exec "$@" </dev/null 3>&-); echo $? >&3; done ;;
esac`;

export interface RepeatedProgramOptions {
  readonly argv: readonly string[];
  /** What stands before the shell that is kept (secrets/opening.ts); empty: nothing. */
  readonly opening: readonly string[];
  readonly cwd: string;
  readonly environment: Readonly<Record<string, string>>;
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

  /** Nothing of the program runs from now on; another run may follow. */
  end(): void {
    const shell = this.#shell;
    this.#shell = undefined;
    this.#onEnd = undefined;
    // Until its exit was noticed, its pid is nobody else's.
    if (shell?.pid === undefined || shell.exitCode !== null || shell.signalCode !== null) return;
    try {
      process.kill(-shell.pid, 'SIGKILL');
    } catch {
      shell.stdin?.destroy(); // Q3: it runs as another user.
    }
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
    shell.stdin.on('error', () => {}); // Its exit tells the same.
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
