// Detects a connection's protocol from its first bytes, and which side speaks first.

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** `silent`: nothing came in time; `gone`: the client has closed the connection. */
export type Speech = 'http' | 'other' | 'silent' | 'gone';

const preface = 'PRI * HTTP/2.0';
/** A method and the start of a target. No registered method has more than 17 letters. */
const requestPattern = /^[A-Z-]{1,20} (\/|\*|https?:\/\/|[\w.-]+:\d)/;
/** A prefix that could still become a request line. */
const openPattern = /^[A-Z-]{0,20}( [\w.:/-]{0,64})?$/;

/**
 * Peeks at the first bytes and leaves them in `socket`, which is neither paused nor flowing afterwards. No timeout without
 * `waitMs`.
 */
export function speechOf(socket: Socket, waitMs?: number): Promise<Speech> {
  return new Promise((resolve) => {
    let head: Buffer = Buffer.alloc(0);
    const end = (response: Speech): void => {
      clearTimeout(timer);
      clearImmediate(first);
      socket.off('readable', read).off('end', onEnd).off('close', onClose);
      if (head.length > 0) socket.unshift(head);
      resolve(response);
    };
    const read = (): void => {
      const chunk = socket.read() as Buffer | null;
      if (chunk === null) return;
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
      const isHttp = classify(head.toString('latin1', 0, 96));
      if (isHttp !== undefined) end(isHttp ? 'http' : 'other');
    };
    const onEnd = (): void => end('other');
    const onClose = (): void => end('gone');
    const timer = waitMs === undefined ? undefined : setTimeout(() => end('silent'), waitMs);
    socket.on('readable', read).on('end', onEnd).on('close', onClose);
    // Bytes that are already buffered fire no event.
    const first = socket.readableLength > 0 ? setImmediate(read) : undefined;
  });
}

/** Resolves when either side sends data or closes. Consumes nothing. */
export function firstToSpeak(client: Socket, server: Duplex): Promise<'client' | 'server'> {
  return new Promise((resolve) => {
    const settle = (first: 'client' | 'server'): void => {
      client.off('readable', ofClient).off('close', ofClient);
      server.off('readable', ofServer).off('close', ofServer);
      resolve(first);
    };
    const ofClient = (): void => settle('client');
    const ofServer = (): void => settle('server');
    client.on('readable', ofClient).on('close', ofClient);
    server.on('readable', ofServer).on('close', ofServer);
  });
}

/** Undefined: too few bytes to tell. */
function classify(text: string): boolean | undefined {
  if (text.startsWith(preface) || requestPattern.test(text)) return true;
  return openPattern.test(text) || preface.startsWith(text) ? undefined : false;
}
