// The ports on which the programs of this machine listen, and which replica has each.

import { namesIn } from '../../../src/platform/fs/directories.ts';
import { addressOfHex } from '../../../src/platform/net/interfaces.ts';
import { linkOr, readOr } from '../../../src/platform/process/proc-files.ts';
import { readMark } from '../../runtimes/process/process-table.ts';

export interface Listener {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  readonly inode: string;
}

/** A socket with such a port may be that of a client, which lives for a moment. */
const firstEphemeral = 32_768;

/** proc(5): the state of a TCP socket that listens, and of a UDP socket that is not connected. */
const states = { tcp: '0A', udp: '07' } as const;

export class Listeners {
  /** Those of the last scan. */
  #seen: ReadonlySet<string> = new Set();
  /** The mark of the process that has a socket, by its inode. */
  #marks: ReadonlyMap<string, string | undefined> = new Map();
  #wanted = '';

  /** Those that serve `address`. One with an ephemeral port counts from the second scan on. */
  scan(address: string | undefined): readonly Listener[] {
    const all = (['tcp', 'udp'] as const).flatMap((protocol) => {
      const table = readOr(`/proc/net/${protocol}`) + readOr(`/proc/net/${protocol}6`);
      const sockets = table.matchAll(
        new RegExp(`: (\\w+):(\\w{4}) \\S+ ${states[protocol]}(?: +\\S+){5} +(\\d+)`, 'g'),
      );
      return [...sockets]
        .filter(([, host = '']) => /^0+$/.test(host) || addressOfHex(host) === address)
        .map(([, , port = '', inode = '']) => ({ protocol, port: Number.parseInt(port, 16), inode }));
    });
    const before = this.#seen;
    this.#seen = new Set(all.map(({ inode }) => inode));
    return all.filter(({ port, inode }) => port < firstEphemeral || before.has(inode));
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
