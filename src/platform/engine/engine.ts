// A client for the machine's container engine, Docker or Podman, using the Docker API on its socket.
//
// E1. Requests name a version of the API, so that a newer engine does not change their meaning. Only features of both Docker 20.10 and Podman 4.3 are used.
// E2. Each request has its own connection, because the engine may restart at any time.

import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { messageOf } from '../../lib/errors.ts';
import { requestStream } from '../net/request.ts';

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

export interface EngineKind {
  /** Podman's version, such as 4.3.1. Undefined for Docker. */
  readonly podman: string | undefined;
  /** The newest API that it has, such as 41 for 1.41. */
  readonly apiMinor?: number | undefined;
}

/** Whether it is Docker 23 or later, where `docker build` uses BuildKit. */
export const hasCurrentBuildKit = ({ podman, apiMinor = 0 }: EngineKind): boolean =>
  podman === undefined && apiMinor >= 42;

export function isPodmanBefore({ podman }: EngineKind, major: number, minor: number): boolean {
  if (podman === undefined) return false;
  const [own = 0, ownMinor = 0] = podman.split('.').map(Number);
  return own === major ? ownMinor < minor : own < major;
}

interface Negotiated extends EngineKind {
  readonly socket: string;
  /** Such as `/v1.41`. Empty if the engine names no version. */
  readonly prefix: string;
}

export const answerMs = 60_000;
/** E1: the API 1.44, of Docker 25. An engine that lacks it gets the nearest version that it has. */
const preferredMinor = 44;

export class Engine {
  readonly #find: () => string | undefined;
  #negotiated: Negotiated | undefined;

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

  /** Throws EngineError or EngineGone. */
  kind(): Promise<EngineKind> {
    return this.#negotiate({});
  }

  /** Throws EngineError or EngineGone. */
  async isPodman(): Promise<boolean> {
    return (await this.kind()).podman !== undefined;
  }

  /** E1: `path` with the version, for requests that another process sends. Throws EngineError or EngineGone. */
  async versioned(path: string): Promise<string> {
    return (await this.#negotiate({})).prefix + path;
  }

  /** Discards the response, which need not be JSON: Podman may respond with `OK`. Throws EngineError or EngineGone. */
  async perform(asked: EngineRequest): Promise<void> {
    await finished((await this.open(asked)).resume());
  }

  /** Returns the response as JSON. Throws EngineError or EngineGone. */
  async ask<T>(asked: EngineRequest): Promise<T> {
    const reply = await text(await this.open(asked));
    return (reply.trim() === '' ? undefined : JSON.parse(reply)) as T;
  }

  /** Returns the response as a stream. Throws EngineError or EngineGone. */
  async open(asked: EngineRequest): Promise<IncomingMessage> {
    if (/^\/(_ping|v\d)/.test(asked.path)) return this.#request(asked);
    const { prefix } = await this.#negotiate(asked);
    try {
      return await this.#request({ ...asked, path: prefix + asked.path });
    } catch (error) {
      // An engine that was replaced refuses a version that it lacks with 400.
      if (isStatus(error, 400) || error instanceof EngineGone) this.#negotiated = undefined;
      const current = isStatus(error, 400) ? (await this.#negotiate(asked)).prefix : prefix;
      if ((current !== prefix && asked.data === undefined) || mayHaveMetExit(asked, error))
        return this.#request({ ...asked, path: current + asked.path });
      throw error;
    }
  }

  /** Opens a bidirectional connection, such as to a program's streams. Throws EngineError or EngineGone. */
  async upgrade(asked: EngineRequest): Promise<Duplex> {
    const headers = { connection: 'Upgrade', upgrade: 'tcp', ...asked.headers };
    const response = await this.open({ method: 'POST', ...asked, headers });
    if (response.statusCode === 101) return response.socket;
    response.destroy();
    throw new EngineError(response.statusCode ?? 500, 'the engine gives no connection to the program');
  }

  /** Asks once for each socket, and again after the engine was replaced. */
  async #negotiate(asked: Pick<EngineRequest, 'timeoutMs' | 'isBackground'>): Promise<Negotiated> {
    const { socket } = this;
    if (this.#negotiated?.socket === socket) return this.#negotiated;
    const { timeoutMs = answerMs, isBackground = false } = asked;
    const { headers } = (await this.open({ path: '/_ping', timeoutMs, isBackground })).resume();
    const apiMinor = minorOf(headers['api-version']);
    let minor = apiMinor;
    if (minor !== undefined && minor > preferredMinor) {
      const { MinAPIVersion } = await this.ask<{ readonly MinAPIVersion?: string }>({
        path: `/v1.${minor}/version`,
        timeoutMs,
        isBackground,
      });
      minor = Math.max(preferredMinor, minorOf(MinAPIVersion) ?? 0);
    }
    const podman = headers['libpod-api-version']?.toString();
    return (this.#negotiated = {
      socket,
      podman,
      apiMinor,
      prefix: minor === undefined ? '' : `/v1.${minor}`,
    });
  }

  async #request(asked: EngineRequest): Promise<IncomingMessage> {
    const {
      method,
      path,
      data,
      headers,
      signal = new AbortController().signal,
      timeoutMs = answerMs,
    } = asked;
    const json = asked.body === undefined ? undefined : JSON.stringify(asked.body);
    const { socket } = this;
    const connection = connect(socket).once('close', () => data?.destroy()); // E2
    if (asked.isBackground === true) connection.unref();
    const onSilence = (): void =>
      void connection.destroy(new Error(`it has not answered for ${timeoutMs / 1_000} s`));
    const timer = setTimeout(onSilence, timeoutMs).unref();
    const { status, body } = await requestStream(
      { connection, path },
      {
        method,
        headers: {
          host: 'engine',
          ...(json !== undefined && { 'content-type': 'application/json' }),
          ...headers,
        },
        body: data ?? json,
        signal,
        bytesMax: Infinity, // Images and logs have any size.
        allowsUpgrade: headers?.['upgrade'] !== undefined,
      },
    )
      .catch((cause: unknown) => {
        throw new EngineGone(`the container engine at ${socket} cannot be reached: ${messageOf(cause)}`, {
          cause,
        });
      })
      .finally(() => clearTimeout(timer));
    if (status >= 400) throw new EngineError(status, await text(body).then(messageIn, messageOf));
    return body.on('error', () => {}); // The reader gets the error from the stream.
  }
}

/**
 * Podman 4.3 fails to describe a container whose process is reaped while Podman reads its cgroup. A second request
 * finds no process, and describes the container as usual.
 */
const mayHaveMetExit = ({ method = 'GET', path }: EngineRequest, error: unknown): boolean =>
  method === 'GET' && path.startsWith('/containers/') && isStatus(error, 500);

function minorOf(version: unknown): number | undefined {
  const minor = /^1\.(\d+)$/.exec(String(version))?.[1];
  return minor === undefined ? undefined : Number(minor);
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

/** For `catch`: an object that the engine does not have is undefined. */
export function ignoreMissing(error: unknown): undefined {
  if (!isStatus(error, 404)) throw error;
}
