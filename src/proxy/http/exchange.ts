// A request and its response, independent of the HTTP version.
//
// E1. Each exchange is reported to the observer once, when its response has ended or its client is gone.

import type { Duplex, Readable } from 'node:stream';
import type { RequestTrace } from '../../protocol/agent/otel.ts';
import type { Observer } from '../observer.ts';
import type { ClientConnection } from './client-connection.ts';

export interface RequestLine {
  readonly method: string;
  /** As the client wrote it, perhaps with a port. */
  readonly host: string;
  /** Path with query, or `*`. */
  readonly target: string;
}

export interface Requester {
  /** An IP address, or `unknown`. */
  readonly address: string;
  /** Whether it used HTTPS. */
  readonly isSecure: boolean;
  /** Absent if it connected directly. */
  readonly via?: 'proxy' | 'hop';
  /** The addresses of the trusted proxies between it and this one. */
  readonly proxies?: readonly string[];
}

export type Header = readonly [name: string, value: string];

/** Headers that replace the client's and the proxy's, by the keys of request-head.ts. An empty value only removes its header. */
export type HeadChanges = ReadonlyMap<string, Header>;

export interface TraceContext {
  readonly trace: RequestTrace;
  readonly headChanges?: HeadChanges;
}

/** Receives the body of a response. It may call `release`, once, when it no longer needs the memory of `data`. */
export interface BodySink {
  write(data: Buffer, release?: () => void): boolean;
  end(data: Buffer | undefined, trailers: readonly string[], release?: () => void): void;
}

export abstract class Exchange {
  readonly client: ClientConnection;
  readonly method: string;
  readonly host: string;
  readonly target: string;
  abstract readonly protocol: string;
  /** Name, value, name, value: as the client sent them. */
  abstract readonly headers: readonly string[];
  /** Undefined: the request has none. */
  abstract readonly body: Readable | undefined;
  /** Content-Length, if the client sent it. */
  abstract readonly bodyLength: number | undefined;
  /** The protocol to which the client wants to switch. */
  readonly upgrade: string | undefined = undefined;

  /** The original client. Behind a trusted proxy, it differs from `client`. */
  requester: Requester;
  service: string | undefined;
  route: string | undefined;
  replica: string | undefined;
  problem: string | undefined;
  traceContext: TraceContext | undefined;
  /** Further headers for the proxy's own response. */
  replyHeaders: readonly string[] | undefined;
  status = 0;
  bytesIn = 0;
  bytesOut = 0;
  isClosed = false;
  /** The client is ready for more bytes. */
  onDrain: (() => void) | undefined;
  /** The response has ended, or the client is gone. */
  onClosed: (() => void) | undefined;

  readonly #observer: Pick<Observer, 'answered'>;
  readonly #atMs = Date.now();
  readonly #startMs = performance.now();

  constructor(client: ClientConnection, line: RequestLine, observer: Pick<Observer, 'answered'>) {
    this.client = client;
    this.requester = client;
    this.method = line.method;
    this.host = line.host;
    this.target = line.target;
    this.#observer = observer;
    client.begin();
  }

  /** The value of a header, by its name in lower case. The lines of a list are joined. */
  abstract header(name: string): string | undefined;
  /** Sends 100 Continue if the client expects it. */
  abstract continue(): void;
  /** Sends an informational response, such as 103. */
  abstract inform(status: number, headers: readonly string[]): void;
  /** Starts the response. `hasLength`: the headers include Content-Length. Throws for an invalid header. */
  abstract respond(status: number, headers: string[], hasLength: boolean): void;
  /** Sends the headers without waiting for the body. */
  abstract flush(): void;
  /** Returns false on backpressure. */
  abstract write(data: Buffer): boolean;
  abstract end(data: Buffer | undefined, trailers: readonly string[]): void;
  /** Aborts the response, visibly to the client. */
  abstract abort(): void;
  /** Switches protocols; only with `upgrade`. */
  abstract switch(head: string): Duplex;

  /** Sends a complete response from the proxy itself. */
  reply(status: number, headers: string[], body: string): void {
    const bytes = Buffer.from(body);
    const length = status === 204 ? [] : ['Content-Length', String(bytes.length)];
    this.respond(status, [...headers, ...(this.replyHeaders ?? []), ...length], true);
    this.end(bytes, []);
  }

  protected closed(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.client.end();
    this.onClosed?.();
    this.#observer.answered({
      service: this.service,
      route: this.route,
      replica: this.replica,
      method: this.method,
      host: this.host,
      url: this.target,
      protocol: this.protocol,
      client: this.requester.address,
      isSecure: this.requester.isSecure,
      status: this.status,
      atMs: this.#atMs,
      durationMs: performance.now() - this.#startMs,
      bytesIn: this.bytesIn,
      bytesOut: this.bytesOut,
      problem: this.problem,
      trace: this.traceContext?.trace,
    });
  }
}
