// Two connections as one: messages from each side go to the other, no faster than that one takes them.

import type { WebSocket } from 'ws';
import { limits } from '../../lib/limits.ts';

/** At most about `waitingBytes` wait for `to`. */
export function passMessages(from: WebSocket, to: WebSocket, waitingBytes: number): void {
  from.on('message', (data: Buffer, binary) => {
    if (to.readyState !== to.OPEN) return; // `from` is read on, up to its own end.
    to.send(data, { binary }, () => {
      if (to.bufferedAmount < waitingBytes && from.isPaused) from.resume();
    });
    if (to.bufferedAmount >= waitingBytes) from.pause();
  });
}

/** A connection that is not read tells of its end only when something is sent. */
export function noticeEnd(socket: WebSocket): void {
  const timer = setInterval(() => {
    if (socket.readyState === socket.OPEN) socket.ping();
  }, limits.tunnelPingMs);
  socket.on('error', () => {}); // `close` follows
  socket.on('close', () => clearInterval(timer));
}

/** Each side ends with the other one, after what was sent before it. */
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
