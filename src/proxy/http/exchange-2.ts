// A request over HTTP/2.

import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { Duplex, Readable } from 'node:stream';
import type { Observer } from '../observer.ts';
import type { ClientConnection } from './client-connection.ts';
import { Exchange, type RequestLine } from './exchange.ts';
import { collected } from './headers-2.ts';
import { httpLimits } from './limits.ts';

export interface Request2 {
  readonly stream: ServerHttp2Stream;
  readonly named: IncomingHttpHeaders;
  /** Alternating names and values, without pseudo-headers. */
  readonly headers: readonly string[];
}

export class Exchange2 extends Exchange {
  readonly protocol = 'HTTP/2.0';
  readonly headers: readonly string[];
  readonly body: Readable | undefined;
  readonly bodyLength: number | undefined;
  readonly stream: ServerHttp2Stream;
  readonly #named: IncomingHttpHeaders;

  constructor(client: ClientConnection, line: RequestLine, observer: Observer, request: Request2) {
    super(client, line, observer);
    this.stream = request.stream;
    this.#named = request.named;
    this.headers = request.headers;
    this.body = request.stream.endAfterHeaders ? undefined : request.stream;
    const length = request.named['content-length'];
    this.bodyLength = length === undefined ? undefined : Number(length);
    this.stream.on('close', () => this.closed());
  }

  /** Node throws on responding to a client that has just left. */
  get isGone(): boolean {
    return this.stream.destroyed || this.stream.closed;
  }

  header(name: string): string | undefined {
    return this.#named[name] as string | undefined;
  }

  continue(): void {
    const isWaiting = this.header('expect')?.toLowerCase() === '100-continue';
    if (isWaiting && !this.isGone && !this.stream.headersSent)
      this.stream.additionalHeaders({ ':status': 100 });
  }

  inform(status: number, headers: readonly string[]): void {
    if (!this.isGone) this.stream.additionalHeaders({ ':status': status, ...collected(headers) });
  }

  respond(status: number, headers: string[]): void {
    if (!this.isGone) this.stream.respond({ ':status': status, ...collected(headers) });
    this.status = status;
  }

  flush(): void {} // it was sent already

  write(data: Buffer, release?: () => void): boolean {
    this.bytesOut += data.length;
    if (this.stream.write(data, release && this.#onceSent(release))) return true;
    this.stream.once('drain', () => this.onDrain?.());
    return false;
  }

  end(data: Buffer | undefined, _trailers: readonly string[], release?: () => void): void {
    if (data !== undefined) this.bytesOut += data.length;
    this.stream.end(data, release && this.#onceSent(release));
    if (this.body?.readableEnded === false) this.#linger();
  }

  abort(): void {
    this.stream.close(constants.NGHTTP2_INTERNAL_ERROR);
  }

  switch(): Duplex {
    throw new Error('HTTP/2 has no Upgrade');
  }

  /** A destroyed stream cancels its writes, but the session may still be sending their frames. */
  #onceSent(release: () => void): (error?: Error | null) => void {
    return (error) => {
      if (!error && !this.stream.destroyed) release();
    };
  }

  /** Drains the rest of a request after an early response. curl discards a response if a reset follows at once. */
  #linger(): void {
    const { stream } = this;
    if (this.isGone) return;
    const timer = setTimeout(() => this.stopRequest(), httpLimits.lingerMs);
    stream.once('close', () => clearTimeout(timer)).resume();
  }

  /** After a complete response, asks the client to stop sending its request (RFC 9113, section 8.1). */
  stopRequest(): void {
    const { stream } = this;
    const stop = (): void => {
      if (!stream.readableEnded) stream.close(constants.NGHTTP2_NO_ERROR);
    };
    if (stream.writableFinished) stop();
    else stream.once('finish', stop);
  }
}
