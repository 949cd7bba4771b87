// Two connections that become one: all bytes pass in both directions, each side at the pace of the other.
//
// S1. The end of one direction passes on, and the other direction goes on: both sockets allow that (`allowHalfOpen`).
// S2. A reset passes on as a reset: an end would tell the other side that it has everything.

import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** The TCP connections below encrypted ones, which can be reset. */
const underlying = new WeakMap<Duplex, Socket>();

export const keepUnderlying = (secure: Duplex, raw: Socket): void => void underlying.set(secure, raw);

/** Calls `onClose` once, when both are closed, or at once if one of them is closed already. */
export function splice(one: Duplex, other: Duplex, onClose: () => void): void {
  if (one.destroyed || other.destroyed) {
    reset(one);
    reset(other);
    return onClose();
  }
  let open = 2;
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.on('error', () => reset(to)); // S2
    from.once('close', () => {
      if (!from.readableEnded) reset(to);
      open -= 1;
      if (open === 0) onClose();
    });
    from.pipe(to); // S1
  }
}

/** Closes a connection so that its other side sees an error. */
export function reset(stream: Duplex): void {
  if (stream.destroyed) return;
  const socket = underlying.get(stream) ?? stream;
  if (socket instanceof Socket) socket.resetAndDestroy();
  if (socket !== stream) stream.destroy();
}
