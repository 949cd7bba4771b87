// The ports on which the programs of this machine listen, and which replica has each.

import { isLoopback } from '../../../src/lib/address.ts';
import { isRoutedAddress } from '../../../src/model/network/service-address.ts';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { addressOfHex } from '../../../src/platform/net/interfaces.ts';
import { linkOr, readOr } from '../../../src/platform/process/proc-files.ts';
import { agentLimits } from '../../limits.ts';
import { readMark } from '../../runtimes/process/process-table.ts';

export interface Listener {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  /** Undefined: all addresses. */
  readonly host: string | undefined;
  readonly inode: string;
}

/** A socket with such a port may be that of a client, which lives for a moment. */
const firstEphemeral = 32_768;

/** proc(5): the state of a TCP socket that listens, and of a UDP socket that is not connected. */
const states = { tcp: '0A', udp: '07' } as const;

export class Sockets {
  /** When each was first seen, by its inode. Undefined before the first scan. */
  #sinceMs: ReadonlyMap<string, number> | undefined;
  /** The mark of the process that has a socket, by its inode. */
  #marks: ReadonlyMap<string, string | undefined> = new Map();
  #wanted = '';

  /** Those that other machines can reach over IPv4. A new one with an ephemeral port counts once it has stayed for a while. */
  scan(): readonly Listener[] {
    const all = (['tcp', 'udp'] as const).flatMap((protocol) => {
      const table = readOr(`/proc/net/${protocol}`) + readOr(`/proc/net/${protocol}6`);
      const socket = new RegExp(
        `: (\\w{8}|0{32}):(\\w{4}) \\S+ ${states[protocol]}(?: +\\S+){5} +(\\d+)`,
        'g',
      );
      return [...table.matchAll(socket)]
        .map(([, hex = '', port = '', inode = '']) => {
          const host = /^0+$/.test(hex) ? undefined : addressOfHex(hex);
          return { protocol, port: Number.parseInt(port, 16), host, inode };
        })
        .filter(({ host = '' }) => !isLoopback(host) && !isRoutedAddress(host));
    });
    const [before, nowMs] = [this.#sinceMs, performance.now()];
    const sinceOf = (inode: string): number =>
      before === undefined ? -Infinity : (before.get(inode) ?? nowMs);
    this.#sinceMs = new Map(all.map(({ inode }) => [inode, sinceOf(inode)]));
    return all.filter(
      ({ port, inode }) => port < firstEphemeral || nowMs - sinceOf(inode) >= agentLimits.listenerSettleMs,
    );
  }

  /** The mark of each one's replica (process-table.ts), by its inode. It reads the processes only if a socket is new. */
  marksOf(
    listeners: readonly Listener[],
    wanted: ReadonlySet<string>,
  ): ReadonlyMap<string, string | undefined> {
    const key = [...wanted].join();
    if (key === this.#wanted && listeners.every(({ inode }) => this.#marks.has(inode))) return this.#marks;
    this.#wanted = key;
    const marks = new Map<string, string | undefined>(listeners.map(({ inode }) => [inode, undefined]));
    for (const pid of namesIn('/proc').map(Number).filter(Number.isInteger)) {
      const mark = readMark(pid) ?? '';
      if (!wanted.has(mark)) continue;
      for (const descriptor of namesIn(`/proc/${pid}/fd`)) {
        const inode = /^socket:\[(\d+)\]$/.exec(linkOr(`/proc/${pid}/fd/${descriptor}`))?.[1] ?? '';
        if (marks.has(inode)) marks.set(inode, mark);
      }
    }
    return (this.#marks = marks);
  }
}
