// Sends one HTTP request. Every HTTP client in Node, except those of the proxy and of checks, is built on this file.
//
// R1. A request settles, whatever the server does. Its signal ends it at any stage, with the reason of the signal.
// R2. A body that breaks off or exceeds its limit is an error, and never looks complete.
// R3. No redirect is followed, so headers and body reach only the given destination.
// R4. A request that fails closes its connection.
//
// Why not `fetch`: it takes no `lookup`, and cannot use an open connection or verify a server by the cluster's rules. It aborts a
// body that is silent for five minutes, such as a quiet service's log. It is also slow to load, and takes more CPU time.

import './address-attempts.ts';
import type {
  Agent,
  ClientRequest,
  IncomingHttpHeaders,
  IncomingMessage,
  OutgoingHttpHeaders,
} from 'node:http';
import type { RequestOptions as NodeOptions } from 'node:https';
import type { LookupFunction } from 'node:net';
import { type Duplex, finished, Readable } from 'node:stream';
import { urlToHttpOptions } from 'node:url';

const http = process.getBuiltinModule('node:http'); // In an unbundled program, an import would also load undici.

interface UrlDestination {
  readonly url: string | URL;
  /** A daemon passes its resolver, because `dns.lookup` blocks threads that also write files. */
  readonly lookup: LookupFunction;
  /**
   * By default, the request has a connection of its own, which closes after it. `shared` is the pool of the process. An `Agent`
   * alone decides on TLS, whatever the scheme of the URL.
   */
  readonly agent?: Agent | 'shared' | undefined;
  readonly tls?: Pick<NodeOptions, 'ca' | 'allowPartialTrustChain' | 'rejectUnauthorized'>;
}

/** A `path` includes the query, and is sent as it is. */
export type Destination =
  | UrlDestination
  | { readonly socketPath: string; readonly path: string }
  | { readonly connection: Duplex; readonly path: string };

export interface RequestOptions {
  /** The default is GET. */
  readonly method?: string | undefined;
  readonly headers?: OutgoingHttpHeaders | undefined;
  /** If the request ends before a stream does, the rest of the stream is discarded. */
  readonly body?: string | Uint8Array | Readable | undefined;
  /** Carries the deadline and the cancellation, which also apply to the body of the response. */
  readonly signal: AbortSignal;
  /** Limits the body of the response. */
  readonly bytesMax: number;
  /** Fails the request if its connection carries nothing for so long. */
  readonly idleMs?: number;
}

export interface StreamOptions extends RequestOptions {
  /** Accepts the status 101, after which the connection belongs to the caller, and `signal` has no effect. */
  readonly allowsUpgrade?: boolean;
}

interface TextOptions extends RequestOptions {
  /** Returns the start of a body that is too large, or of one that fails for any reason, instead of rejecting. */
  readonly keepsStart?: 'if-too-large' | 'always';
}

interface ResponseHead {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
}

export interface StreamedResponse extends ResponseHead {
  /** The caller must read it to its end, destroy it, or abort the signal. */
  readonly body: IncomingMessage;
}

export interface BufferedResponse extends ResponseHead {
  readonly text: string;
}

export class ResponseTooLarge extends Error {
  constructor() {
    super('the response is too large');
  }
}

export class UnexpectedUpgrade extends Error {
  constructor() {
    super('the connection was closed after an unexpected protocol upgrade');
  }
}

const utf8 = new TextDecoder();

/** Resolves with the whole response, whatever its status. Rejects like `requestStream`, or with the error of the body. */
export async function request(to: Destination, options: TextOptions): Promise<BufferedResponse> {
  const { bytesMax, keepsStart } = options;
  const { status, headers, body } = await requestStream(to, options);
  const chunks: Buffer[] = [];
  // Plain listeners cost much less than an iterator.
  body.on('data', (chunk: Buffer) => chunks.push(chunk));
  const error = await new Promise<Error | null | undefined>((resolve) => finished(body, resolve));
  const isKept = keepsStart === 'always' || (keepsStart !== undefined && error instanceof ResponseTooLarge);
  if (error && !isKept) throw error;
  return { status, headers, text: utf8.decode(Buffer.concat(chunks).subarray(0, bytesMax)) };
}

/** Resolves when the response begins. Rejects with the reason of the signal, the error of the connection, or UnexpectedUpgrade. */
export function requestStream(to: Destination, options: StreamOptions): Promise<StreamedResponse> {
  const { body, signal, bytesMax, idleMs, allowsUpgrade = false } = options;
  return new Promise((resolve, reject) => {
    const outgoing = createRequest(to, options);
    let response: IncomingMessage | undefined;
    const respond = (message: IncomingMessage): void => {
      response = limitBody(message, bytesMax);
      resolve({ status: message.statusCode ?? 0, headers: message.headers, body: message });
    };
    // R2: if only the request were destroyed, Node would end a body without a length as if it were complete.
    const end = (error: Error): void => {
      reject(error);
      (response ?? outgoing).destroy(error);
    };
    const fail = (error?: Error | null): void => {
      if (error && response?.complete !== true) end(error);
    };
    const abort = (): void => end(signal.reason as Error);

    signal.addEventListener('abort', abort);
    // For a host with several addresses, Node combines their errors into one without a message.
    outgoing.on('error', (error) =>
      fail(error instanceof AggregateError ? (error.errors[0] as Error) : error),
    );
    outgoing.on('close', () => {
      signal.removeEventListener('abort', abort);
      // R1: after an upgrade without a listener, Node emits neither a response nor an error.
      if (response === undefined) reject(new UnexpectedUpgrade());
    });
    outgoing.on('response', (message) =>
      message.statusCode === 101 ? end(new UnexpectedUpgrade()) : respond(message),
    );
    if (allowsUpgrade) {
      outgoing.on('upgrade', (message, connection, head) => {
        if (head.length > 0) connection.unshift(head);
        respond(message);
      });
    }
    if (idleMs !== undefined) {
      const onIdle = (): void =>
        fail(Object.assign(new Error(`no response within ${idleMs / 1_000} s`), { code: 'ETIMEDOUT' }));
      // The timeout of the request itself would start only once it has connected.
      outgoing.on('socket', (socket) => {
        socket.setTimeout(idleMs, onIdle);
        outgoing.on('close', () => socket.off('timeout', onIdle)); // The connection may serve further requests.
      });
    }
    if (body instanceof Readable) {
      finished(body, { writable: false }, fail);
      body.pipe(outgoing).once('close', () => body.resume());
    } else outgoing.end(body);
  });
}

/** Destroys `body` with ResponseTooLarge when its reader gets the chunk that exceeds `bytesMax`. */
export function limitBody(body: IncomingMessage, bytesMax: number): IncomingMessage {
  if (bytesMax === Infinity) return body;
  let bytes = 0;
  // Unlike `on`, this does not start the flow.
  return body.prependListener('data', (chunk: Buffer | string) => {
    bytes += Buffer.byteLength(chunk);
    if (bytes > bytesMax) body.destroy(new ResponseTooLarge());
  });
}

function createRequest(to: Destination, { method, headers, body, signal }: RequestOptions): ClientRequest {
  try {
    signal.throwIfAborted();
    // Node would omit the length for some methods, such as DELETE.
    const hasLength = body !== undefined && !(body instanceof Readable);
    const options: NodeOptions = {
      ...locate(to),
      method,
      headers: hasLength ? { ...headers, 'content-length': Buffer.byteLength(body) } : headers,
    };
    // Small helper programs never load TLS.
    if (options.protocol === 'https:') return process.getBuiltinModule('node:https').request(options);
    // VS Code patches `http.request` to replace the agent, which would send a token without TLS.
    return new http.ClientRequest(options);
  } catch (error) {
    if ('connection' in to) to.connection.destroy(); // R4
    throw error;
  }
}

function locate(to: Destination): NodeOptions {
  if ('connection' in to) return { path: to.path, createConnection: () => to.connection };
  if ('socketPath' in to) return { path: to.path, socketPath: to.socketPath, agent: false };
  const { url, lookup, agent = false, tls } = to;
  const { protocol, hostname, port, path, auth } = urlToHttpOptions(new URL(url));
  if (protocol !== 'http:' && protocol !== 'https:')
    throw new Error('the URL must start with http:// or https://');
  return {
    ...tls,
    protocol: typeof agent === 'object' ? String(Reflect.get(agent, 'protocol')) : protocol,
    hostname,
    port: port ?? (protocol === 'https:' ? 443 : 80),
    path,
    auth,
    lookup,
    agent: agent === 'shared' ? undefined : agent,
  };
}
