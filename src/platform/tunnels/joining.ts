// Relays messages between two WebSockets, with backpressure.

import type { WebSocket } from 'ws';
import { limits } from '../../lib/limits.ts';
import { countGarbage } from '../process/buffer-garbage.ts';

/** At most about `waitingBytes` wait for `to`. */
export function passMessages(from: WebSocket, to: WebSocket, waitingBytes: number): void {
  from.on('message', (data: Buffer, binary) => {
    countGarbage(data.length);
    if (to.readyState !== to.OPEN) return; // Keep draining `from` until it closes.
    to.send(data, { binary }, () => {
      if (to.bufferedAmount < waitingBytes && from.isPaused) from.resume();
    });
    if (to.bufferedAmount >= waitingBytes) from.pause();
  });
}

/** A paused connection notices that it was closed only when it sends something. */
export function noticeEnd(socket: WebSocket): void {
  const timer = setInterval(() => {
    if (socket.readyState === socket.OPEN) socket.ping();
  }, limits.tunnelPingMs);
  socket.on('error', () => {}); // `close` follows
  socket.on('close', () => clearInterval(timer));
}

/** Each side closes with the other, after pending messages. */
export function join(a: WebSocket, b: WebSocket): void {
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    noticeEnd(from);
    passMessages(from, to, limits.tunnelQueueBytesMax);
    from.on('close', () => to.close());
  }
}
