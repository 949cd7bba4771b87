// A client for the machine's container engine, Docker or Podman, using the Docker API on its socket.
//
// E1. Unversioned paths select the engine's newest API. Only features of both Docker 20.10 and Podman 4.3 are used.
// E2. Each request has its own connection, because the engine may restart at any time.

import { request, type IncomingMessage } from 'node:http';
import { type Duplex, pipeline, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { messageOf } from '../../../src/lib/errors.ts';

/** The engine refused a request. */
export class EngineError extends Error {
  /** The HTTP status: 404 for a missing object, 409 for a conflicting state. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** No engine responds on the socket. */
export class EngineGone extends Error {}

export interface EngineRequest {
  readonly method?: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  /** Sent unchanged, instead of `body`. */
  readonly data?: Readable;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal | undefined;
  /** Timeout until the response begins. */
  readonly timeoutMs?: number;
  /** Its connection does not keep this process alive. */
  readonly isBackground?: boolean;
}

const answerMs = 60_000;

export class Engine {
  readonly #find: () => string | undefined;
  #kind: { readonly socket: string; readonly isPodman: boolean } | undefined;

  /** `find` returns the socket's path. An engine may be installed while the agent runs. */
  constructor(find: () => string | undefined) {
    this.#find = find;
  }

  /** Throws EngineGone. */
  get socket(): string {
    const path = this.#find();
    if (path === undefined) throw new EngineGone('there is no container engine on this node');
    return path;
  }

  /** Asks once for each socket. Throws EngineError or EngineGone. */
  async isPodman(): Promise<boolean> {
    const { socket } = this;
    if (this.#kind?.socket !== socket) {
      const { headers } = (await this.open({ path: '/_ping' })).resume();
      this.#kind = { socket, isPodman: headers['libpod-api-version'] !== undefined };
    }
    return this.#kind.isPodman;
  }

  /** Returns the response as JSON. Throws EngineError or EngineGone. */
  async ask<T>(asked: EngineRequest): Promise<T> {
    const reply = await text(await this.open(asked));
    return (reply === '' ? undefined : JSON.parse(reply)) as T;
  }

  /** Returns the response as a stream. Throws EngineError or EngineGone. */
  async open(asked: EngineRequest): Promise<IncomingMessage> {
    const { response } = await this.#send(asked);
    if (response === undefined) throw new EngineError(101, 'the engine changed the protocol');
    return response;
  }

  /** Opens a bidirectional connection, such as to a program's streams. Throws EngineError or EngineGone. */
  async upgrade(asked: EngineRequest): Promise<Duplex> {
    const headers = { ...asked.headers, connection: 'Upgrade', upgrade: 'tcp' };
    const { socket, response } = await this.#send({ method: 'POST', ...asked, headers });
    if (socket !== undefined) return socket;
    response?.destroy();
    throw new EngineError(response?.statusCode ?? 500, 'the engine gives no connection to the program');
  }

  async #send(asked: EngineRequest): Promise<{
    readonly response?: IncomingMessage;
    readonly socket?: Duplex;
  }> {
    const {
      method = 'GET',
      path,
      body,
      data,
      headers,
      signal,
      timeoutMs = answerMs,
      isBackground = false,
    } = asked;
    const socketPath = this.socket;
    return new Promise((resolve, reject) => {
      const json = body === undefined ? undefined : JSON.stringify(body);
      const sent = request({
        socketPath,
        method,
        path,
        agent: false,
        headers: {
          host: 'engine',
          ...(json !== undefined && {
            'content-type': 'application/json',
            'content-length': String(Buffer.byteLength(json)),
          }),
          ...headers,
        },
        ...(signal !== undefined && { signal }),
      });
      const timer = setTimeout(() => {
        sent.destroy(new Error(`it has not answered for ${timeoutMs / 1_000} s`));
      }, timeoutMs).unref();
      if (isBackground) sent.once('socket', (socket) => socket.unref());
      sent.once('error', (error) => {
        clearTimeout(timer);
        reject(
          new EngineGone(`the container engine at ${socketPath} cannot be reached: ${messageOf(error)}`, {
            cause: error,
          }),
        );
      });
      sent.once('upgrade', (_response, socket, head) => {
        clearTimeout(timer);
        if (head.length > 0) socket.unshift(head);
        resolve({ socket });
      });
      sent.once('response', (response) => {
        clearTimeout(timer);
        const { statusCode = 500 } = response;
        response.on('error', () => {}); // The reader gets the error from the stream.
        if (statusCode < 400) {
          resolve({ response });
          return;
        }
        void text(response).then(
          (reply) => reject(new EngineError(statusCode, messageIn(reply))),
          (error: unknown) => reject(new EngineError(statusCode, messageOf(error))),
        );
      });
      if (data === undefined) sent.end(json);
      else pipeline(data, sent, () => {}); // The request reports errors.
    });
  }
}

/** Extracts the message from an error response. */
export function messageIn(reply: string): string {
  try {
    const { message } = JSON.parse(reply) as { readonly message?: unknown };
    if (typeof message === 'string') return message.trim();
  } catch {
    // Not JSON.
  }
  return reply.trim().slice(0, 1_000);
}

export const isStatus = (error: unknown, ...statuses: readonly number[]): boolean =>
  error instanceof EngineError && statuses.includes(error.status);
