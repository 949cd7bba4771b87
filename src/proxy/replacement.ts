// A proxy of another build takes the place of this one, while clients notice nothing (src/protocol/agent/proxy-link.ts, L3).
//
// R1. The new process hears first what agents have told, and warms up. Then it gets the listening sockets: until this process closes its own
//     copies, both accept connections.
// R2. If the new process fails, this one goes on as if nothing had happened.
// R3. This process ends with its last connection.
// R4. A request that waits for a replica needs the agents, and they stay with one process. So this one lets its waiting requests go on
//     before it hands over, and again before it leaves the agents. The second wait is short: the new process serves with old rows meanwhile.

import { type ChildProcess, fork } from 'node:child_process';
import type { Socket as DatagramSocket } from 'node:dgram';
import type { Server } from 'node:net';
import { proxyLimits } from '../lib/limits.ts';
import type { ToProxy } from '../protocol/agent/proxy-link.ts';
import { httpLimits } from './http/limits.ts';
import type { Attachment } from './local-nodes.ts';

export interface Told {
  /** Of the agent. */
  readonly attachment: Attachment;
  readonly message: ToProxy;
}

/** What the old process says first. */
export interface Handover {
  /** For the agent of which build this happens: it is not done twice. */
  readonly version: string;
  /** For other proxies. */
  readonly relayPort: number | undefined;
  /** What agents have told last, in the order in which they would tell it again. */
  readonly told: readonly Told[];
  /** Names of sockets (ports.ts). */
  readonly tcp: readonly string[];
  readonly udp: readonly string[];
}

export interface Sockets {
  readonly tcp: ReadonlyMap<string, Server>;
  readonly udp: ReadonlyMap<string, DatagramSocket>;
}

/** The last argument of a process that is started for this. */
export const successorWord = 'successor';

export type FromSuccessor = 'warm' | 'ready';

interface Predecessor {
  readonly sockets: () => Sockets;
  /** Resolves when no request waits for a replica, or after `maxMs`. */
  readonly untilNoneWaits: (maxMs: number) => Promise<void>;
}

/** Resolves when the process of `program` serves in the place of this one. Rejects after R2. */
export async function handOver(
  { program, path }: { readonly program: string; readonly path: string },
  estate: Omit<Handover, keyof Sockets>,
  { sockets, untilNoneWaits }: Predecessor,
): Promise<void> {
  const child = fork(program, [path, successorWord], {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  child.on('error', () => undefined); // R2: also of a message that arrives too late
  try {
    const { tcp: tcpNow, udp: udpNow } = sockets();
    child.send({ ...estate, tcp: [...tcpNow.keys()], udp: [...udpNow.keys()] } satisfies Handover);
    await hear(child, 'warm');
    await untilNoneWaits(httpLimits.wakeWaitMs); // R4
    const { tcp, udp } = sockets();
    for (const [key, socket] of [...tcp, ...udp]) child.send(key, socket);
    child.send('');
    await hear(child, 'ready');
  } catch (error) {
    child.kill('SIGKILL');
    throw error;
  }
  child.disconnect();
  child.unref();
  await untilNoneWaits(httpLimits.replicaWaitMs); // R4
}

function hear(child: ChildProcess, word: FromSuccessor): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (error?: Error): void => {
      clearTimeout(timer);
      child.off('message', onMessage).off('exit', onExit).off('error', end);
      if (error === undefined) resolve();
      else reject(error);
    };
    const onMessage = (message: unknown): void => void (message === word && end());
    const onExit = (): void => end(new Error('the new process ended'));
    const timer = setTimeout(
      () => end(new Error('the new process does not answer')),
      proxyLimits.replacementMs,
    );
    child.on('message', onMessage).on('exit', onExit).on('error', end);
  });
}

export interface Heir {
  /** Works with what agents have told, and opens no port that `estate` names. */
  prepare(estate: Handover): Promise<void>;
  inherit(key: string, socket: Server | DatagramSocket): void;
  /** All have come: now it listens to agents, too. */
  takeOver(): Promise<void>;
}

/** In the new process, which ends if the old one does before it has handed over: agents start another. */
export function inheritFrom(parent: NodeJS.Process, heir: Heir): void {
  let isOver = false;
  const say = (word: FromSuccessor): void => void parent.send?.(word);
  parent.on('disconnect', () => isOver || parent.exit(1));
  parent.on('message', (message: Handover | string, socket?: Server | DatagramSocket) => {
    if (typeof message !== 'string') void heir.prepare(message).then(() => say('warm'));
    else if (socket !== undefined) heir.inherit(message, socket);
    else {
      void heir.takeOver().then(() => {
        isOver = true;
        say('ready');
      });
    }
  });
}
