// A load on the ready replicas of a service from within a box, as a client there would make it.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import type { Box } from './box.ts';
import type { Hosts } from './hosts.ts';
import type { LoadOrder, LoadReport } from './load-main.ts';

const loadFile = join(projectRoot, 'dist/test/hosts/load-main.js');

export class BoxLoad {
  /** What it has told last. */
  seen: LoadReport = { answered: 0, answers: [], written: 0, failures: [] };
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(hosts: Hosts, box: Box, asked: Omit<LoadOrder, 'addresses'>) {
    const addresses = Object.fromEntries(hosts.boxes.map(({ name, address }) => [name, address]));
    const order: LoadOrder = { ...asked, addresses };
    const [command, ...args] = [...box.prefix, process.execPath, loadFile, JSON.stringify(order)];
    this.#child = spawn(command, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    this.#exited = once(this.#child, 'exit');
    this.#child.on('message', (report) => (this.seen = report as LoadReport));
  }

  /** Resolves with all that it has seen. */
  async stop(): Promise<LoadReport> {
    this.#child.send('stop');
    await this.#exited;
    return this.seen;
  }
}
