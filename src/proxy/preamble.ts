// The handshake of a relayed connection, one line each way: the target replica, and whether it accepted.

import type { Socket } from 'node:net';
import { messageOf } from '../lib/errors.ts';
import { proxyLimits } from '../lib/limits.ts';
import { type Flow, relayedFlow } from './flow.ts';

export interface Preamble {
  /** Name of its assignment. */
  readonly replica: string;
  /** Name of its port. */
  readonly port: string;
  readonly flow: Flow;
  /** Datagrams follow (datagrams.ts). */
  readonly isUdp?: boolean | undefined;
  /** The `relayKey` of strict isolation. */
  readonly key?: string | undefined;
}

/** In place of a port's name: the connection claims slots of models (llm/slot-link.ts). */
export const slotsPort = ':slots';

const newline = 0x0a;
/** JSON starts with this byte, and TLS does not. */
const brace = 0x7b;

/** Resolves with `socket` once the replica has accepted. Otherwise destroys it and rejects with the reason. */
export async function askRelay(socket: Socket, preamble: Preamble): Promise<Socket> {
  socket.write(`${JSON.stringify(preamble)}\n`);
  try {
    const { refused } = JSON.parse(await readLine(socket)) as { readonly refused?: string };
    if (refused !== undefined) throw new Error(refused);
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

export async function hearRelay(socket: Socket): Promise<Preamble> {
  const { replica, port, flow, isUdp, key } = JSON.parse(await readLine(socket)) as Partial<
    Record<keyof Preamble, unknown>
  >;
  if (typeof replica !== 'string' || typeof port !== 'string')
    throw new Error('the other side is not an orion proxy');
  return {
    replica,
    port,
    flow: relayedFlow(flow),
    isUdp: isUdp === true,
    key: typeof key === 'string' ? key : undefined,
  };
}

/** Sends the reason for a refusal. Without one, the connection's bytes follow. */
export const handleRelay = (socket: Socket, refused?: unknown): void =>
  void socket.write(`${JSON.stringify(refused === undefined ? {} : { refused: messageOf(refused) })}\n`);

/** Leaves everything behind the line in `socket`, which is neither paused nor flowing afterwards. */
function readLine(socket: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    let head = Buffer.alloc(0);
    const end = (error?: Error): void => {
      clearTimeout(timer);
      socket.off('readable', read).off('error', end).off('close', onClose).off('end', onClose);
      if (error !== undefined) reject(error);
    };
    const onClose = (): void => end(new Error('the other proxy closed the connection'));
    const timer = setTimeout(() => end(new Error('the other proxy timed out')), proxyLimits.preambleMs);
    const read = (): void => {
      for (
        let chunk = socket.read() as Buffer | null;
        chunk !== null;
        chunk = socket.read() as Buffer | null
      ) {
        head = Buffer.concat([head, chunk]);
        const at = head.indexOf(newline);
        const isLine = head[0] === brace && head.length <= proxyLimits.preambleBytesMax;
        if (at === -1 && isLine) continue;
        end(at === -1 ? new Error('the other side is not an orion proxy') : undefined);
        if (at + 1 < head.length) socket.unshift(head.subarray(at + 1));
        return resolve(head.toString('utf8', 0, at));
      }
    };
    socket.on('readable', read).on('error', end).on('close', onClose).on('end', onClose);
  });
}
