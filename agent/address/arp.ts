// ARP requests and announcements. Node has no raw sockets, so they go through the arping of iputils or of BusyBox. Debian's package
// "arping" is a third program, with other flags.

import { tryRun } from '../../src/platform/process/run.ts';
import { toolOptions } from '../network/tools.ts';
import type { Link } from './link.ts';

export class Arp {
  readonly #command: readonly string[];

  private constructor(command: readonly string[]) {
    this.#command = command;
  }

  /** Rejects with a message for the user. */
  static async find(): Promise<Arp> {
    if ((await readOutput('arping', '-V')).includes('iputils')) return new Arp(['arping']);
    if (/^arping$/m.test(await readOutput('busybox', '--list'))) return new Arp(['busybox', 'arping']);
    throw new Error('arping is missing: install the package iputils-arping');
  }

  /** The MAC address of another machine that replies for `target` within `waitMs`. Rejects if the request cannot be sent. */
  async ask({ device, address }: Link, target: string, waitMs: number): Promise<string | undefined> {
    const seconds = String(Math.ceil(waitMs / 1_000) + 1); // arping counts in whole seconds.
    const { stdout, stderr, error } = await tryRun(
      [...this.#command, '-f', '-w', seconds, '-I', device, '-s', address, target],
      { ...toolOptions(), timeoutMs: waitMs },
    );
    const mac = /from \S+ \[([\da-f:]+)\]/i.exec(stdout)?.[1]?.toLowerCase();
    const problem = error?.hasStarted === false ? error.message : stderr;
    if (mac === undefined && problem !== '') throw new Error(problem.split('\n')[0]);
    return mac;
  }

  /** Broadcasts that `device` has `address`. Callers repeat it, so a failure is ignored. */
  announce(device: string, address: string): void {
    void tryRun([...this.#command, '-U', '-c', '1', '-w', '1', '-I', device, address], toolOptions());
  }
}

const readOutput = async (...command: readonly string[]): Promise<string> =>
  (await tryRun(command, toolOptions())).stdout;
