// Hands over to a proxy of another build without disturbing clients (src/protocol/agent/proxy-link.ts, L3).
//
// R1. The new process first receives the agents' latest messages and warms up. Then it gets the listening sockets, and both
//     accept connections until this process closes its copies.
// R2. If the new process fails, this one keeps serving.
// R3. This process exits when its last connection closes.
// R4. A request that waits for a replica needs the agents, which attach to only one process. So this process lets waiting
//     requests finish before the handover, and again before it drops the agents. The second wait is short, because the new
//     process serves with old rows meanwhile.

import { type ChildProcess, fork } from 'node:child_process';
import type { Socket as DatagramSocket } from 'node:dgram';
import type { Server } from 'node:net';
import { proxyLimits } from '../lib/limits.ts';
import type { ToProxy } from '../protocol/agent/proxy-link.ts';
import { httpLimits } from './http/limits.ts';
import type { Attachment } from './local-nodes.ts';

export interface Told {
  readonly attachment: Attachment;
  readonly message: ToProxy;
}

/** The old process's first message. */
export interface Handover {
  /** The target build, so that the handover is not repeated. */
  readonly version: string;
  /** For other proxies. */
  readonly relayPort: number | undefined;
  /** The agents' latest messages, in the order in which they would resend them. */
  readonly told: readonly Told[];
  /** Names of sockets (ports.ts). */
  readonly tcp: readonly string[];
  readonly udp: readonly string[];
}

export interface Sockets {
  readonly tcp: ReadonlyMap<string, Server>;
  readonly udp: ReadonlyMap<string, DatagramSocket>;
}

/** The last argument of a successor process. */
export const successorWord = 'successor';

export type FromSuccessor = 'warm' | 'ready';

interface Predecessor {
  readonly sockets: () => Sockets;
  /** Resolves when no request waits for a replica, or after `maxMs`. */
  readonly untilNoneWaits: (maxMs: number) => Promise<void>;
}

/** Resolves when `program` has taken over. Rejects if it fails (R2). */
export async function handOver(
  { program, path }: { readonly program: string; readonly path: string },
  estate: Omit<Handover, keyof Sockets>,
  { sockets, untilNoneWaits }: Predecessor,
): Promise<void> {
  const child = fork(program, [path, successorWord], {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  child.on('error', () => undefined); // R2: also for a message that arrives too late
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
    const onExit = (): void => end(new Error('the new process exited'));
    const timer = setTimeout(() => end(new Error('the new process timed out')), proxyLimits.replacementMs);
    child.on('message', onMessage).on('exit', onExit).on('error', end);
  });
}

export interface Heir {
  /** Applies the agents' messages, and opens none of the ports in `estate`. */
  prepare(estate: Handover): Promise<void>;
  inherit(key: string, socket: Server | DatagramSocket): void;
  /** All sockets have arrived: starts listening for agents, too. */
  takeOver(): Promise<void>;
}

/** Runs in the new process. It exits if the old one dies before the handover, and agents then start another. */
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
