// A process that makes the agent's calls on one share (deputy-main.ts), so that the agent can give up on one that does not return.
//
// A thread would not do: Linux cannot end a process while a FUSE server holds one of its requests, so the agent could not restart.
// An abandoned call may still take effect, like one that a crash has interrupted. No other call on the share overtakes it.

import { type ChildProcess, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import type { Socket } from 'node:net';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { type Call, readMessage, readStep, type Reply, steps, writeMessage } from './deputy-channel.ts';
import { pause, withMemoryFile } from './memory-file.ts';

/** For the start of its process on a busy machine. */
const startMs = 8_000;
/** Longer than the usual time between two copies, each of which is followed by a look at the volume. */
const idleMs = 150_000;

export class Deputy {
  readonly #child: ChildProcess;
  readonly #file: number;
  readonly #idle = setTimeout(() => this.close(), idleMs).unref();
  #abandonedMs: number | undefined;
  #isClosed = false;

  /** Throws if the machine lacks memory or descriptors. */
  constructor() {
    [this.#file, this.#child] = withMemoryFile((file) =>
      spawn(process.execPath, [helperPath('shareDeputy')], {
        env: {},
        stdio: ['pipe', 'ignore', 'ignore', file],
      }),
    );
    this.#child.on('error', () => this.close()).on('exit', () => this.close());
    this.#child.unref();
    (this.#child.stdin as Socket | undefined)?.on('error', () => {}).unref();
  }

  /** It takes no more calls, and none is under way. Its open files are gone. */
  get isClosed(): boolean {
    this.lateMs();
    return this.#isClosed;
  }

  /** The age of the abandoned call. 0 once that has returned, or if there is none. */
  lateMs(): number {
    if (this.#abandonedMs === undefined || this.#isClosed) return 0;
    if (readStep(this.#file) !== steps.answered) return performance.now() - this.#abandonedMs;
    this.close();
    return 0;
  }

  /** Blocks the thread. Undefined if the call cannot be made, or does not return within `limitMs`, or if an earlier one did not. */
  ask(call: Call, limitMs: number): Reply | undefined {
    if (this.#isClosed || this.#abandonedMs !== undefined) return undefined;
    this.#idle.refresh();
    const askedMs = performance.now();
    try {
      writeMessage(this.#file, call, steps.asked);
    } catch {
      return undefined; // The memory is full, which must not pass for a result of the call.
    }
    this.#child.stdin?.write('.');
    if (this.#awaitStep(steps.taken, startMs) && this.#awaitStep(steps.answered, limitMs))
      return readMessage(this.#file) as Reply;
    this.#abandonedMs = askedMs;
    clearTimeout(this.#idle);
    return undefined;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#idle);
    this.#child.kill('SIGKILL');
    fs.closeSync(this.#file);
  }

  #awaitStep(step: number, limitMs: number): boolean {
    const beganMs = performance.now();
    while (readStep(this.#file) < step) {
      const ageMs = performance.now() - beganMs;
      if (ageMs >= limitMs || (ageMs > 100 && this.#hasDied())) return false;
      pause(ageMs);
    }
    return true;
  }

  /** The event of its exit has to wait for the event loop. */
  #hasDied(): boolean {
    const { pid } = this.#child;
    return pid === undefined || /\) Z /.test(readOr(`/proc/${pid}/stat`));
  }
}
