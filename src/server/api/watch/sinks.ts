// The connection of a watcher: a streamed HTTP response or a WebSocket.
//
// C1. A closing connection is destroyed after `watchCloseMs`, even if the client has not read everything.
// C2. Events that queue up behind a slow client are joined, because discarding each buffered write costs time.
//
// Why not frame chunks once and write to the socket itself: the system call is 70 % of a write to a watcher, Node's
// HTTP layer under a tenth. Only fewer writes would help, and those would delay events.

import type { FastifyReply } from 'fastify';
import type { Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import { cut } from '../cuts.ts';
import { servingLimits } from '../limits.ts';
import type { WatchSink } from './watcher.ts';

export const eventStream = 'text/event-stream; charset=utf-8';

export class EventSink implements WatchSink {
  readonly form = 'sse';
  readonly #raw: FastifyReply['raw'];
  /** C2. Not written yet. */
  #events: Uint8Array[] = [];
  #eventBytes = 0;

  constructor({ raw }: FastifyReply) {
    this.#raw = raw;
  }

  get waiting(): number {
    return this.#raw.writableLength + this.#eventBytes;
  }

  start(): void {
    this.#raw.writeHead(200, { 'content-type': eventStream, 'cache-control': 'no-store' });
    this.#raw.flushHeaders();
  }

  send(messages: readonly Uint8Array[]): void {
    if (this.#raw.destroyed) return;
    for (const bytes of messages) {
      this.#events.push(bytes);
      this.#eventBytes += bytes.length;
    }
    if (this.#raw.writableLength === 0 || this.#eventBytes >= servingLimits.watchJoinBytes) this.#write();
  }

  #write(): void {
    const first = this.#events[0];
    if (first === undefined || this.#raw.destroyed) return;
    const bytes = this.#events.length === 1 ? first : Buffer.concat(this.#events, this.#eventBytes);
    this.#events = [];
    this.#eventBytes = 0;
    this.#raw.write(bytes, () => {
      if (this.#raw.writableLength === 0) this.#write();
    });
  }

  end(bytes: Uint8Array): void {
    if (this.#raw.destroyed) return;
    this.#write();
    const timer = setTimeout(() => cut(this.#raw), servingLimits.watchCloseMs); // C1
    this.#raw.once('close', () => clearTimeout(timer));
    this.#raw.end(bytes);
  }
}

export class SocketSink implements WatchSink {
  readonly form = 'webSocket';
  readonly #socket: WebSocket;
  readonly #connection: Pick<Writable, 'cork' | 'uncork'>;
  readonly #onTaken: () => void;

  /** `connection`: the one under `socket`. `onTaken`: its reader has taken all that waited. */
  constructor(socket: WebSocket, connection: Pick<Writable, 'cork' | 'uncork'>, onTaken: () => void) {
    this.#connection = connection;
    this.#socket = socket;
    this.#onTaken = onTaken;
  }

  get waiting(): number {
    return this.#socket.bufferedAmount;
  }

  send(messages: readonly Uint8Array[]): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    const onWritten = (): void => {
      if (this.#socket.bufferedAmount === 0) this.#onTaken();
    };
    this.#connection.cork();
    for (const [at, bytes] of messages.entries()) {
      this.#socket.send(bytes, { binary: false }, at === messages.length - 1 ? onWritten : undefined);
    }
    this.#connection.uncork();
  }

  end(bytes: Uint8Array): void {
    this.send([bytes]);
    this.#socket.close(1000, 'see the last message for the reason');
    const connection = { destroy: () => this.#socket.terminate() };
    const timer = setTimeout(() => cut(connection), servingLimits.watchCloseMs); // C1
    this.#socket.once('close', () => clearTimeout(timer));
  }
}
