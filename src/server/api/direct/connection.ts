// One connection on the direct path, until it brings something that the path does not serve.
// Owns: the socket until then, and its time-outs. Does not own: routes and guards (direct-path.ts).
//
// C1. One request is served at a time. What arrives meanwhile, or while the socket's buffer is full of replies, is left unread.
//     The buffer need not be empty: TLS reports a write as done only in the next turn, often after the client's next request.
// C2. A connection is handed over between two requests, with every byte that was not served, and does not come back.
// C3. The first request, and the rest of a body, are awaited for `directWaitMs` and in one piece. Node's server deals with clients
//     that are slower (serving.ts, V1).

import type { Socket } from 'node:net';
import type { ServingLimits } from '../../../lib/limits.ts';
import { cut } from '../cuts.ts';
import { type PlainRequest, plainRequestIn } from './plain-request.ts';

export interface DirectServer {
  readonly bounds: ServingLimits;
  /** Calls `connection.answer` once. False: it declines, and has done nothing. */
  serve(connection: DirectConnection, request: PlainRequest, bytes: Buffer): boolean;
  handOver(socket: Socket, unserved: Buffer | undefined): void;
}

export class DirectConnection {
  readonly socket: Socket;
  readonly #server: DirectServer;
  /** `idle`: the client has taken its reply, and has been silent for `responseStallMs` since. */
  #phase: 'new' | 'serving' | 'answered' | 'idle' = 'new';
  /** A request whose body has not arrived in full. */
  #unfinished: Buffer | undefined;
  #timeoutMs = 0;

  constructor(socket: Socket, server: DirectServer) {
    this.socket = socket;
    this.#server = server;
    this.#setTimeout(server.bounds.directWaitMs);
    socket.on('error', ignore); // it closes by itself
    socket.on('end', this.#onEnd);
    socket.on('timeout', this.#onTimeout);
    socket.on('data', this.#onData);
  }

  answer(text: string): void {
    const { socket } = this;
    if (!socket.writable) return;
    socket.write(text);
    this.#phase = 'answered';
    if (socket.readableEnded) socket.end();
    else if (socket.isPaused()) socket.resume();
  }

  readonly #onData = (chunk: Buffer): void => {
    const { socket } = this;
    if (this.#phase === 'serving' || socket.writableNeedDrain) {
      socket.pause().unshift(chunk); // C1
      if (this.#phase !== 'serving') socket.once('drain', () => socket.resume());
      return;
    }
    const { bounds } = this.#server;
    const start = this.#unfinished;
    const bytes = start === undefined ? chunk : Buffer.concat([start, chunk]);
    const request = plainRequestIn(bytes, bounds.headerBytesMax / 2);
    this.#unfinished = undefined;
    if (request === 'unfinished' && start === undefined) {
      this.#unfinished = bytes;
      this.#setTimeout(bounds.directWaitMs); // C3
      return;
    }
    this.#phase = 'serving';
    this.#setTimeout(bounds.responseStallMs);
    if (typeof request !== 'object' || !this.#server.serve(this, request, bytes)) this.#handOver(bytes);
  };

  readonly #onTimeout = (): void => {
    if (this.#phase === 'new' || this.#unfinished !== undefined) return this.#handOver(this.#unfinished);
    if (this.#phase !== 'answered' || this.socket.writableLength > 0) return cut(this.socket);
    const { keepAliveMs, responseStallMs } = this.#server.bounds;
    this.#phase = 'idle';
    this.#timeoutMs = 0; // the timer has run out
    this.#setTimeout(Math.max(1, keepAliveMs - responseStallMs));
  };

  /** A client that has closed its side still gets the reply to a complete request. */
  readonly #onEnd = (): void => {
    if (this.#phase === 'serving') return;
    if (this.#unfinished === undefined) return void this.socket.end();
    this.#handOver(this.#unfinished);
    this.socket.emit('end');
  };

  #handOver(unserved: Buffer | undefined): void {
    const { socket } = this;
    this.#setTimeout(0);
    socket.off('error', ignore);
    socket.off('end', this.#onEnd);
    socket.off('timeout', this.#onTimeout);
    socket.off('data', this.#onData);
    this.#server.handOver(socket, unserved);
  }

  /** Reads and writes restart the timer. Setting it makes a new one. */
  #setTimeout(ms: number): void {
    if (ms !== this.#timeoutMs) this.socket.setTimeout((this.#timeoutMs = ms));
  }
}

const ignore = (): void => {};
