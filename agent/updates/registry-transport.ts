// Sends the requests of one check to a registry, its token service and its mirrors.
//
// A list of tags can have hundreds of pages. So each server gets one connection, the time limit applies to silence, and a request that
// fails for a transient reason is retried.

import { lookup } from 'node:dns';
import { Agent, type OutgoingHttpHeaders } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { createSecureContext } from 'node:tls';
import { MiB } from '../../src/lib/limits.ts';
import { type BufferedResponse, request } from '../../src/platform/net/request.ts';

const transportLimits = {
  /** A registry without pages sends all tags in one response. */
  bodyBytesMax: 32 * MiB,
  silenceMs: 20_000,
  /** For one request, including the first. */
  attemptsMax: 5,
  /** The shortest pause before the second attempt. It doubles with each attempt. */
  firstPauseMs: 1_000,
  /** For all pauses of one request. If the server asks for more, the request fails at once. */
  pausesMsMax: 90_000,
} as const;

const transientStatuses = new Set([429, 502, 503, 504]);
const brokenConnectionCodes = new Set<unknown>(['ECONNRESET', 'EPIPE']);

export interface TransportOptions {
  /** Absent: the system's CAs. */
  readonly ca: string[] | undefined;
  /** Its certificate is not verified, and it may speak plain HTTP. */
  readonly isInsecure: boolean;
  readonly signal: AbortSignal;
  readonly sleep: (ms: number) => Promise<void>;
}

export class RegistryTransport {
  readonly #options: TransportOptions;
  /** Their idle connections do not keep the process alive. */
  readonly #agents: { readonly plain: Agent; readonly tls: Agent };
  /** The origins that have responded. */
  readonly #reached = new Set<string>();

  constructor(options: TransportOptions) {
    const { ca, isInsecure } = options;
    this.#options = options;
    this.#agents = {
      plain: new Agent({ keepAlive: true }),
      tls: new TlsAgent({
        keepAlive: true,
        rejectUnauthorized: !isInsecure,
        // With the option `ca`, Node would parse all certificates again for each connection.
        secureContext: createSecureContext(isInsecure ? { ca: [] } : { ca }),
      }),
    };
  }

  /** Whether any server has responded yet. */
  get hasResponse(): boolean {
    return this.#reached.size > 0;
  }

  /** Resolves with the last response, whatever its status. */
  async send(method: 'GET' | 'HEAD', url: URL, headers: OutgoingHttpHeaders): Promise<BufferedResponse> {
    const { attemptsMax, firstPauseMs, pausesMsMax } = transportLimits;
    for (let attempt = 1, pausedMs = 0; ; attempt++) {
      const isLast = attempt === attemptsMax;
      const response = await this.#sendOnce(method, url, headers).catch((error: NodeJS.ErrnoException) => {
        // A server may close an idle connection just as it is used again.
        if (isLast || !this.#reached.has(url.origin) || !brokenConnectionCodes.has(error.code)) throw error;
      });
      if (response === undefined) continue;
      this.#reached.add(url.origin);
      const pauseMs = Math.max(retryAfterMs(response) ?? 0, firstPauseMs * 2 ** (attempt - 1));
      pausedMs += pauseMs;
      if (!transientStatuses.has(response.status) || isLast || pausedMs > pausesMsMax) return response;
      await this.#options.sleep(pauseMs);
    }
  }

  async #sendOnce(method: string, url: URL, headers: OutgoingHttpHeaders): Promise<BufferedResponse> {
    const { isInsecure, signal } = this.#options;
    const hasTls = url.protocol === 'https:';
    if (!hasTls && !isInsecure) throw new Error('the registry refers to a URL without TLS');
    return request(
      { url, lookup, agent: hasTls ? this.#agents.tls : this.#agents.plain },
      { method, headers, signal, bytesMax: transportLimits.bodyBytesMax, idleMs: transportLimits.silenceMs },
    );
  }
}

/** Retry-After has seconds or a date. The date is compared with the server's own, since the clock of a node may be wrong. */
export function retryAfterMs({ headers }: BufferedResponse): number | undefined {
  const { 'retry-after': value = '', date } = headers;
  const ms = /^\d+(\.\d+)?$/.test(value)
    ? Number(value) * 1_000
    : Date.parse(value) - (date === undefined ? Date.now() : Date.parse(date));
  return Number.isFinite(ms) ? ms : undefined;
}
