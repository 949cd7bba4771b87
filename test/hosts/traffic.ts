// The clients of traffic-main.ts in a box.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from './box.ts';
import type { TrafficOrder, TrafficReport } from './traffic-main.ts';

const mainFile = join(projectRoot, 'dist/test/hosts/traffic-main.js');

export class BoxTraffic {
  /** What it has told last. */
  seen: TrafficReport = { answered: 0, answers: [], failures: [], open: 0, closed: [], certificates: [] };
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(box: Box, order: TrafficOrder) {
    const [command, ...args] = [...box.prefix, process.execPath, mainFile, JSON.stringify(order)];
    this.#child = spawn(command, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    this.#exited = once(this.#child, 'exit');
    this.#child.on('message', (report) => (this.seen = report as TrafficReport));
  }

  /** Resolves with all that it has seen. */
  async stop(): Promise<TrafficReport> {
    this.#child.send('stop');
    await this.#exited;
    return this.seen;
  }
}
