// A client process, as the harness controls it.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { projectRoot } from '../../e2e/program.ts';
import { type Entry, nowMs } from '../history.ts';
import type { Host } from '../network/network.ts';
import type { FromClient, ClientSetup, ToClient } from './client-main.ts';

const clientFile = join(projectRoot, 'dist/test/chaos/traffic/client-main.js');

export class ClientProcess {
  /** All its workloads have finished after `stop`. */
  isIdle = false;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(host: Host, setup: ClientSetup, history: Entry[]) {
    const [command, ...args] = [...host.prefix, process.execPath, clientFile];
    const env = { ...process.env, CHAOS_CLIENT: JSON.stringify(setup) };
    this.#child = spawn(command, args, {
      env,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    });
    this.#closed = once(this.#child, 'close');
    this.#child.on('exit', (code, signal) => {
      if (code !== 0)
        history.push({ kind: 'aborted', atMs: nowMs(), text: `${setup.name} ended with ${signal ?? code}` });
    });
    this.#child.on('message', ({ entries, isIdle }: FromClient) => {
      for (const entry of entries) history.push(entry);
      this.isIdle = isIdle;
    });
  }

  send(message: ToClient): void {
    this.#child.send(message, () => {}); // an early exit is in the history
  }

  /** Resolves when its history is complete. */
  async close(): Promise<void> {
    this.send('exit');
    await this.#closed;
  }
}
