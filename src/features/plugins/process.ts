// One process of a plugin, with its three pipes. Owns: the bounds that protect the peer from it. Does not own: restarts, and the
// meaning of messages (runner.ts).
//
// P1. The peer reads output at a bounded rate and handles one message at a time. A plugin that writes faster blocks on its pipe.
// P2. The plugin has a process group of its own, which ends with it. The kernel prefers the peer when CPU or memory runs out.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import type { Readable } from 'node:stream';
import { unrefClock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import { type FromPlugin, parsePluginLine, type ToPlugin } from '../../protocol/plugin-messages.ts';
import { pluginLimits } from './limits.ts';
import type { Program } from './program.ts';

export interface ProcessListener {
  /** The next message waits for the result. A rejection ends the process, with its message as the reason. */
  readonly onMessage: (message: FromPlugin) => Promise<void>;
  /** A piece of standard error. */
  readonly onLog: (text: string) => void;
}

export class PluginProcess {
  /** Resolves with the reason once the process has ended; never rejects. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcessWithoutNullStreams;
  #stopReason: string | undefined;
  #hasExited = false;

  /** Throws if the system refuses the command line or the environment. */
  constructor({ command: [file = '', ...args], directory, env }: Program, listener: ProcessListener) {
    // Node's own error would quote the value, which may be secret.
    const binary = Object.keys(env).find((key) => env[key]?.includes('\0'));
    if (binary !== undefined) throw new Error(`the value of ${binary} contains a NUL character`);
    this.#child = spawn(file, args, { cwd: directory, env, detached: true });
    const exited = new Promise<string>((resolve) => {
      this.#child.on('error', (error) => resolve(`it cannot be started: ${error.message}`));
      this.#child.on('exit', (code, signal) =>
        resolve(signal === null ? `it exited with code ${code}` : `it was killed by ${signal}`),
      );
    });
    this.#child.stdin.on('error', () => undefined); // `send` reports it
    if (this.#child.pid !== undefined) lowerPriority(this.#child.pid);
    this.ended = this.#run(exited, listener);
  }

  /** Resolves once the pipe has taken the message, or with false if it is closed. The caller bounds how many messages wait. */
  send(message: ToPlugin): Promise<boolean> {
    return new Promise((resolve) => {
      const { stdin } = this.#child;
      stdin.write(`${JSON.stringify(message)}\n`, (error) => resolve(!error && !stdin.destroyed));
    });
  }

  /** No message is handled from here on. */
  stop(reason: string): void {
    if (this.#stopReason !== undefined) return;
    this.#stopReason = reason;
    this.#child.stdin.destroy();
    this.#signal('SIGTERM');
    setTimeout(() => this.#signal('SIGKILL'), pluginLimits.graceMs).unref();
  }

  async #run(exited: Promise<string>, { onMessage, onLog }: ProcessListener): Promise<string> {
    const read = Promise.allSettled([
      this.#readMessages(onMessage).catch((error: unknown) => this.stop(messageOf(error))),
      this.#readLog(onLog),
    ]);
    const exit = await exited;
    this.#signal('SIGKILL'); // P2
    this.#hasExited = true;
    // Its last messages count, but a daemon that it left behind may keep the pipes open.
    await Promise.race([read, sleep(pluginLimits.graceMs, { clock: unrefClock })]);
    this.#stopReason ??= exit;
    for (const pipe of this.#child.stdio) pipe?.destroy();
    return this.#stopReason;
  }

  async #readMessages(onMessage: ProcessListener['onMessage']): Promise<void> {
    const { lineCharsMax, messageMs, requestMs } = pluginLimits;
    let rest = '';
    for await (const text of paced(this.#child.stdout)) {
      const lines = text.split('\n');
      lines[0] = rest + lines[0];
      if (lines[0].length > lineCharsMax)
        throw new Error(`it wrote a line of more than ${lineCharsMax} characters`);
      rest = lines.pop() ?? '';
      for (const line of lines.filter(Boolean)) {
        if (this.#stopReason !== undefined) return;
        const message = parsePluginLine(line);
        await onMessage(message);
        await sleep(message.type === 'request' ? requestMs : messageMs); // P1
      }
    }
  }

  async #readLog(onLog: ProcessListener['onLog']): Promise<void> {
    for await (const text of paced(this.#child.stderr)) onLog(text);
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined || this.#hasExited) return; // another process may have its id by now
    try {
      process.kill(-pid, signal);
    } catch {
      // The group is empty.
    }
  }
}

/** Reads at a bounded rate, so that a plugin that writes faster blocks on its pipe (P1). */
async function* paced(pipe: Readable): AsyncGenerator<string> {
  for await (const text of pipe.setEncoding('utf8') as AsyncIterable<string>) {
    yield text;
    await sleep(pluginLimits.messageMs + (1_000 * text.length) / pluginLimits.charsPerSecond);
  }
}

/** Makes the kernel prefer the peer when CPU or memory runs out (P2). */
function lowerPriority(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/oom_score_adj`, '1000');
    setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The process has ended already, or the system has no such controls.
  }
}
