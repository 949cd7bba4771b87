// A keep-alive HTTP/1.1 connection to a replica, with one request at a time.
//
// C1. Unexpected bytes close the connection: they would be mistaken for the next response.
// C2. A connection returns to its pool only when both request and response have ended.
// C3. Each read gives the receiver at most one piece of the body, so it can recycle the memory of that read.
//
// Why not undici: it needs 70 % more CPU time for large responses (`npm run bench -- proxy`).

import type { Duplex } from 'node:stream';
import { deferWriteErrors } from '../early-response.ts';
import { ChunkedBody } from './chunked-body.ts';
import { httpLimits } from './limits.ts';
import { headLengthIn, parseResponseHead, type ResponseHead } from './response-head.ts';

/** Receives a response as it arrives. */
export interface Receiver {
  onInformation(head: ResponseHead): void;
  /** `isAlone`: the body comes later. */
  onHead(head: ResponseHead, isAlone: boolean): void;
  /** `isLast`: nothing follows. */
  onBody(data: Buffer | undefined, isLast: boolean, trailers: readonly string[]): void;
  /** The replica has switched to another protocol; `first` are its first bytes. */
  onSwitch(head: ResponseHead, socket: Duplex, first: Buffer): void;
  /** The replica is ready for more bytes. */
  onDrain(): void;
  /** The response failed. `reason` is a sentence fragment. */
  onLost(reason: string): void;
}

type State = 'idle' | 'head' | 'length' | 'chunked' | 'until-close';

const none: readonly string[] = [];

export class ReplicaConnection {
  readonly #socket: Duplex;
  readonly #release: (connection: ReplicaConnection, keptMs: number) => void;
  #state: State = 'idle';
  #receiver: Receiver | undefined;
  #isHead = false;
  #isSent = false;
  #keptMs = 0;
  #left = 0;
  #chunks: ChunkedBody | undefined;
  /** The beginning of a head whose end has not arrived. */
  #rest: Buffer | undefined;
  isClosed = false;

  /** `release` is called when it can take another request within `keptMs`. */
  constructor(socket: Duplex, release: (connection: ReplicaConnection, keptMs: number) => void) {
    this.#socket = socket;
    this.#release = release;
    deferWriteErrors(socket);
    socket.on('data', this.#onData);
    socket.on('drain', this.#onDrain);
    socket.on('end', this.#onClose);
    socket.on('error', (error) => this.#onEnd(error.message));
    socket.on('close', this.#onClose);
  }

  /** Begins a request. `isWhole`: it has no body. */
  send(head: string, { method, isWhole }: { method: string; isWhole: boolean }, receiver: Receiver): void {
    this.#receiver = receiver;
    this.#state = 'head';
    this.#isHead = method === 'HEAD';
    this.#isSent = isWhole;
    this.#socket.write(head, 'latin1');
  }

  /** Writes part of the body. Returns false on backpressure. */
  write(data: Buffer, isChunked: boolean): boolean {
    if (!isChunked) return this.#socket.write(data);
    this.#socket.cork();
    this.#socket.write(`${data.length.toString(16)}\r\n`, 'latin1');
    this.#socket.write(data);
    const isWritable = this.#socket.write('\r\n', 'latin1');
    this.#socket.uncork();
    return isWritable;
  }

  /** The request has ended. */
  finish(isChunked: boolean): void {
    this.#isSent = true;
    if (isChunked) this.#socket.write('0\r\n\r\n', 'latin1');
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Closes the connection without notifying the receiver. */
  destroy(): void {
    this.isClosed = true;
    this.#receiver = undefined;
    this.#socket.destroy();
  }

  readonly #onData = (bytes: Buffer): void => {
    try {
      this.#read(bytes);
    } catch (error) {
      const receiver = this.#receiver;
      this.destroy();
      receiver?.onLost((error as Error).message);
    }
  };

  readonly #onDrain = (): void => this.#receiver?.onDrain();

  readonly #onClose = (): void => this.#onEnd('it closed the connection');

  #read(bytes: Buffer): void {
    switch (this.#state) {
      case 'head':
        return this.#readHead(bytes);
      case 'length': {
        if (bytes.length < this.#left) {
          this.#left -= bytes.length;
          return this.#receiver?.onBody(bytes, false, none);
        }
        if (bytes.length > this.#left) this.#keptMs = 0; // C1
        return this.#complete(bytes.subarray(0, this.#left), none);
      }
      case 'chunked': {
        const chunks = this.#chunks as ChunkedBody;
        const { data, length } = chunks.read(bytes); // C3
        if (data.length > 0) this.#receiver?.onBody(data, false, none);
        if (!chunks.isComplete) return undefined;
        if (length < bytes.length) this.#keptMs = 0; // C1
        return this.#complete(undefined, chunks.trailers);
      }
      case 'until-close':
        return this.#receiver?.onBody(bytes, false, none);
      case 'idle':
        return this.destroy(); // C1
    }
  }

  #readHead(bytes: Buffer): void {
    const all = this.#rest === undefined ? bytes : Buffer.concat([this.#rest, bytes]);
    const end = headLengthIn(all);
    if ((end ?? all.length) > httpLimits.responseHeadBytesMax)
      throw new Error('its response headers are too large');
    if (end === undefined) {
      this.#rest = all;
      return;
    }
    this.#rest = undefined;
    const head = parseResponseHead(all.toString('latin1', 0, end), httpLimits.keptMs);
    const body = all.subarray(end);
    if (head.status === 101) return this.#switch(head, body);
    if (head.status < 200) {
      this.#receiver?.onInformation(head);
      if (body.length > 0) this.#readHead(body);
      return;
    }
    this.#keptMs = head.keptMs;
    this.#beginBody(head, body);
  }

  #beginBody(head: ResponseHead, body: Buffer): void {
    const isEmpty = this.#isHead || head.status === 204 || head.status === 304;
    this.#left = isEmpty ? 0 : (head.length ?? 0);
    this.#chunks = head.isChunked && !isEmpty ? new ChunkedBody() : undefined;
    if (isEmpty || head.length !== undefined) this.#state = 'length';
    else this.#state = head.isChunked ? 'chunked' : 'until-close';
    const isAlone = body.length === 0 && !(this.#state === 'length' && this.#left === 0);
    this.#receiver?.onHead(head, isAlone);
    if (!isAlone && !this.isClosed) this.#read(body);
  }

  #switch(head: ResponseHead, first: Buffer): void {
    const receiver = this.#receiver;
    this.#receiver = undefined;
    this.isClosed = true;
    this.#socket.off('data', this.#onData).off('drain', this.#onDrain).off('end', this.#onClose);
    receiver?.onSwitch(head, this.#socket, first);
  }

  /** The connection is free before the client has the end, so that its next request can use it. */
  #complete(data: Buffer | undefined, trailers: readonly string[]): void {
    const receiver = this.#receiver;
    this.#receiver = undefined;
    this.#state = 'idle';
    if (this.#socket.isPaused()) this.#socket.resume();
    if (this.#isSent && this.#keptMs > 0 && !this.isClosed) this.#release(this, this.#keptMs); // C2
    else this.destroy();
    receiver?.onBody(data, true, trailers);
  }

  #onEnd(reason: string): void {
    if (this.isClosed) return;
    const receiver = this.#receiver;
    const isWhole = this.#state === 'until-close' && reason === 'it closed the connection';
    this.destroy();
    if (isWhole) receiver?.onBody(undefined, true, none);
    else receiver?.onLost(reason);
  }
}
