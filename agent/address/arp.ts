// ARP requests and announcements. Node has no raw sockets, so they go through the arping of iputils or of BusyBox. Debian's package
// "arping" is a third program, with other flags.

import { type ChildProcess, execFile } from 'node:child_process';
import { toolOptions } from '../network/tools.ts';
import type { Link } from './link.ts';

type Command = readonly [program: string, ...args: string[]];

export class Arp {
  readonly #command: Command;

  private constructor(command: Command) {
    this.#command = command;
  }

  /** Rejects with a message for the user. */
  static async find(): Promise<Arp> {
    if ((await outputOf('arping', '-V')).includes('iputils')) return new Arp(['arping']);
    if (/^arping$/m.test(await outputOf('busybox', '--list'))) return new Arp(['busybox', 'arping']);
    throw new Error('arping is missing: install the package iputils-arping');
  }

  /** The MAC address of another machine that replies for `target` within `waitMs`. Rejects if the request cannot be sent. */
  ask({ device, address }: Link, target: string, waitMs: number): Promise<string | undefined> {
    const seconds = String(Math.ceil(waitMs / 1_000) + 1);
    return new Promise((resolve, reject) => {
      // arping counts in whole seconds.
      const timer = setTimeout(() => child.kill('SIGKILL'), waitMs);
      const child = this.#run(
        ['-f', '-w', seconds, '-I', device, '-s', address, target],
        (stdout, stderr) => {
          clearTimeout(timer);
          const mac = /from \S+ \[([\da-f:]+)\]/i.exec(stdout)?.[1]?.toLowerCase();
          if (mac === undefined && stderr !== '') reject(new Error(stderr.split('\n')[0]));
          else resolve(mac);
        },
      );
    });
  }

  /** Broadcasts that `device` has `address`. Callers repeat it, so a failure is ignored. */
  announce(device: string, address: string): void {
    this.#run(['-U', '-c', '1', '-w', '1', '-I', device, address], () => {});
  }

  #run(args: readonly string[], onEnd: (stdout: string, stderr: string) => void): ChildProcess {
    const [program, ...first] = this.#command;
    return execFile(program, [...first, ...args], toolOptions(), (error, stdout, stderr) =>
      onEnd(stdout, typeof error?.code === 'string' ? error.message : stderr),
    );
  }
}

const outputOf = (program: string, flag: string): Promise<string> =>
  new Promise(
    (resolve) => void execFile(program, [flag], toolOptions(), (_error, stdout) => resolve(stdout)),
  );
