// A request over HTTP/1.

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, Readable } from 'node:stream';
import type { Observer } from '../observer.ts';
import type { ClientConnection } from './client-connection.ts';
import { Exchange, type RequestLine } from './exchange.ts';
import { httpLimits } from './limits.ts';

/** A request to switch protocols. */
export interface Switching {
  readonly protocol: string;
  readonly socket: Duplex;
  readonly body: Buffer | undefined;
}

export class Exchange1 extends Exchange {
  readonly protocol: string;
  readonly body: Readable | undefined;
  readonly bodyLength: number | undefined;
  override readonly upgrade: string | undefined;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #switching: Switching | undefined;
  #isWaiting: boolean;
  #hasLength = false;

  constructor(
    client: ClientConnection,
    line: RequestLine,
    observer: Observer,
    {
      request,
      response,
      isWaiting,
    }: { request: IncomingMessage; response: ServerResponse; isWaiting: boolean },
    switching?: Switching,
  ) {
    super(client, line, observer);
    this.protocol = request.httpVersionMinor === 0 ? 'HTTP/1.0' : 'HTTP/1.1';
    this.#request = request;
    this.#response = response;
    this.#isWaiting = isWaiting;
    this.#switching = switching;
    this.upgrade = switching?.protocol;
    const length = request.headers['content-length'];
    this.bodyLength = length === undefined ? undefined : Number(length);
    const hasBody = request.headers['transfer-encoding'] !== undefined || (this.bodyLength ?? 0) > 0;
    if (switching === undefined) this.body = hasBody ? request : undefined;
    else this.body = switching.body && Readable.from([switching.body]);
    response.on('close', () => this.#onClose());
    if (switching !== undefined) {
      response.once('finish', () => {
        switching.socket.end();
        this.#onClose();
      });
    }
  }

  get headers(): readonly string[] {
    return this.#request.rawHeaders;
  }

  header(name: string): string | undefined {
    return this.#request.headers[name] as string | undefined;
  }

  continue(): void {
    if (this.#isWaiting) this.#response.writeContinue();
    this.#isWaiting = false;
  }

  inform(status: number, headers: readonly string[]): void {
    if (status !== 103 || this.protocol === 'HTTP/1.0') return;
    const links = headers.filter((_, at) => at % 2 === 1 && headers[at - 1]?.toLowerCase() === 'link');
    if (links.length > 0) this.#response.writeEarlyHints({ link: links });
  }

  respond(status: number, headers: string[], hasLength: boolean): void {
    this.#hasLength = hasLength;
    if (this.client.isLeaving) this.#response.shouldKeepAlive = false;
    this.#response.writeHead(status, headers);
    this.status = status;
  }

  flush(): void {
    this.#response.flushHeaders();
  }

  write(data: Buffer, release?: () => void): boolean {
    this.bytesOut += data.length;
    const socket = this.#send(data, release);
    // Only bytes that the kernel has not taken count. The result of Node's `write` includes the others.
    if (socket === null || socket.writableLength < httpLimits.waitingBytes) return true;
    socket.once('drain', () => this.onDrain?.());
    return false;
  }

  end(data: Buffer | undefined, trailers: readonly string[], release?: () => void): void {
    if (this.#isUploading) this.#halfCloseOnly();
    if (trailers.length > 0) {
      const pairs = trailers.flatMap((name, at) => (at % 2 === 0 ? [[name, trailers[at + 1] ?? '']] : []));
      try {
        this.#response.addTrailers(pairs as [string, string][]);
      } catch {} // the response is complete without invalid trailers
    }
    if (data === undefined) {
      this.#response.end();
      return;
    }
    this.bytesOut += data.length;
    if (data.length <= joinedMax && this.#hasLength) this.#endAtOnce(data, release);
    else this.#response.end(data, release);
  }

  /** Writes head and body as one string: one system call and no buffer list. */
  #endAtOnce(data: Buffer, release?: () => void): void {
    this.#send(data.toString('latin1'), release);
    this.#response.end();
  }

  /** Writes immediately instead of on the next tick. */
  #send(data: Buffer | string, onSent?: () => void): Socket | null {
    const { socket } = this.#response;
    socket?.cork();
    this.#response.write(data, 'latin1', onSent);
    socket?.uncork();
    return socket;
  }

  abort(): void {
    this.#response.destroy();
  }

  switch(head: string): Duplex {
    const { socket } = this.#request;
    this.#response.detachSocket(socket);
    this.status = 101;
    socket.write(head, 'latin1');
    const { bytesRead, bytesWritten } = socket;
    socket.once('close', () => {
      this.bytesIn = socket.bytesRead - bytesRead;
      this.bytesOut = socket.bytesWritten - bytesWritten;
      this.closed();
    });
    return (this.#switching as Switching).socket;
  }

  get #isUploading(): boolean {
    return this.body === this.#request && !this.#request.complete && !this.#request.destroyed;
  }

  /** Node destroys a connection without keep-alive after its response, which resets a client that is still sending (RFC 9112, section 9.6). */
  #halfCloseOnly(): void {
    const { socket } = this.#request;
    socket.destroySoon = () => void socket.end();
  }

  #onClose(): void {
    if (this.status === 101) return;
    if (this.#isUploading) this.#linger();
    this.closed();
  }

  /** Drains the rest of a request after an early response, so that the connection can be reused if that is quick. */
  #linger(): void {
    const { socket } = this.#request;
    this.#request.removeAllListeners('data').resume();
    const timer = setTimeout(() => socket.destroy(), httpLimits.lingerMs);
    const stop = (): void => {
      clearTimeout(timer);
      socket.off('close', stop);
    };
    this.#request.once('end', stop);
    socket.once('close', stop);
  }
}

const joinedMax = 8_192;
