// ARP requests and announcements. Node has no raw sockets, so they go through the arping of iputils or of BusyBox. Debian's package
// "arping" is a third program, with other flags.

import { networkInterfaces } from 'node:os';
import { tryRun } from '../../src/platform/process/run.ts';
import { toolOptions } from '../network/tools.ts';
import { holderLimits } from './limits.ts';
import { type Link, ownLinks } from './link.ts';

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
  ask(
    { device, address }: Link,
    target: string,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<string | undefined> {
    return this.#request(['-I', device, '-s', address, target], waitMs, signal);
  }

  /** The same for an address that this machine has. Its other interfaces in that network reply, too. */
  async findRival(device: string, address: string): Promise<string | undefined> {
    const mac = await this.#request(['-D', '-I', device, address], holderLimits.rivalWaitMs);
    return ownLinks(networkInterfaces()).some((own) => own.mac === mac) ? undefined : mac;
  }

  /** Broadcasts that `device` has `address`. A failure is ignored: neighbours then ask by themselves. */
  async announce(device: string, address: string): Promise<void> {
    await tryRun([...this.#command, '-U', '-c', '1', '-w', '1', '-I', device, address], toolOptions());
  }

  async #request(args: readonly string[], waitMs: number, signal?: AbortSignal): Promise<string | undefined> {
    const seconds = String(Math.ceil(waitMs / 1_000) + 1); // arping counts in whole seconds.
    const { stdout, stderr, error } = await tryRun([...this.#command, '-f', '-w', seconds, ...args], {
      ...toolOptions(),
      timeoutMs: waitMs,
      signal,
    });
    const mac = /from \S+ \[([\da-f:]+)\]/i.exec(stdout)?.[1]?.toLowerCase();
    const problem = error?.hasStarted === false ? error.message : stderr;
    if (mac === undefined && problem !== '') throw new Error(problem.split('\n')[0]);
    return mac?.replaceAll(/\b\w\b/g, '0$&'); // Older versions of BusyBox omit leading zeros.
  }
}

const readOutput = async (...command: readonly string[]): Promise<string> =>
  (await tryRun(command, toolOptions())).stdout;
