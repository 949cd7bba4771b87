// HTTP requests to the API of a DNS provider, and the errors that its responses map to.
//
// L1. Each request has a timeout, and each response a size limit.
// L2. Requests are paced to the 4 to 5 per second that DigitalOcean, Cloudflare and Route 53 permit.
// L3. `mayWrite` is called right before each write request, and throws if this peer has lost the leadership.
// L4. Errors become events, which every role reads. They have neither the token, which a provider may quote, nor the path of the URL.

import type { LookupFunction } from 'node:net';
import type { z } from 'zod';
import type { Clock } from '../../lib/clock.ts';
import { type ErrorCode, messageOf } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import { type BufferedResponse, request, ResponseTooLarge } from '../../platform/net/request.ts';
import { dnsRecordLimits } from './limits.ts';
import { ProviderError } from './provider.ts';

export interface LinkOptions {
  /** The provider's display name. */
  readonly provider: string;
  /** Base URL, without a slash at its end. */
  readonly url: string;
  readonly mayWrite: () => void;
  /** Aborts all requests. */
  readonly signal: AbortSignal;
  readonly lookup: LookupFunction;
  readonly clock: Clock;
}

export interface LinkRequest {
  /** Default `GET`. */
  readonly method?: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  /** Path and query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The request is read-only, although it is no GET. */
  readonly isRead?: boolean;
}

export class ProviderLink {
  readonly #options: LinkOptions;
  /** The monotonic time until which earlier requests have used up the rate limit. */
  #filledMs = Number.NEGATIVE_INFINITY;

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  /** Returns the response, whatever its status. Throws UNREACHABLE. */
  async ask({ method = 'GET', isRead = method === 'GET', ...asked }: LinkRequest): Promise<BufferedResponse> {
    const { provider, url, mayWrite, signal, lookup } = this.#options;
    const { dnsProviderMs, dnsResponseBytesMax: bytesMax } = dnsRecordLimits;
    await this.#waitForTurn();
    if (!isRead) mayWrite(); // L3
    const timeout = AbortSignal.timeout(dnsProviderMs);
    try {
      // Credentials come only from the secret of the zone, never from the URL.
      const { origin, pathname, search } = new URL(url + asked.path);
      const { status, headers, text } = await request(
        { url: origin + pathname + search, lookup },
        {
          method,
          headers: asked.headers,
          body: asked.body,
          signal: AbortSignal.any([signal, timeout]),
          bytesMax,
        },
      );
      return { status, headers, text: status < 300 ? text : withoutCredentials(text, url, asked) };
    } catch (error) {
      if (error instanceof ResponseTooLarge)
        throw new ProviderError('TOO_LARGE', `${provider} answers with more than ${bytesMax} bytes`);
      const why = timeout.aborted && !signal.aborted ? 'it does not answer in time' : messageOf(error);
      const message = `${provider} cannot be reached at ${new URL(url).origin}: ${why}`;
      throw new ProviderError('UNREACHABLE', message, { cause: error });
    }
  }

  /** The error for a failed response. `words` is the provider's message; `code` overrides the code for the status. */
  failure(
    response: BufferedResponse,
    words: string,
    code: ErrorCode = codeOf(response.status),
  ): ProviderError {
    const { status } = response;
    const { provider } = this.#options;
    const said = words === '' ? `status ${status}` : `${status}, ${words.slice(0, wordsMax)}`;
    const retryAfterMs = retryAfter(response, this.#options.clock.wallMs());
    return new ProviderError(
      code,
      `${provider} ${meanings[code] ?? 'refuses a request'}: ${said}`,
      retryAfterMs === undefined ? {} : { retryAfterMs },
    );
  }

  /** Parses a part of a response. Throws INVALID. */
  read<Schema extends z.ZodType>(schema: Schema, value: unknown): z.infer<Schema> {
    const parsed = schema.safeParse(value);
    if (parsed.success) return parsed.data;
    const { provider, url } = this.#options;
    const path = parsed.error.issues[0]?.path.join('.') ?? '';
    const message = `${provider} answers at ${new URL(url).origin} in a form that orion does not know${path && `: ${path} is missing or another value`}`;
    throw new ProviderError('INVALID', message);
  }

  /** Another client changed a record set between two requests. */
  conflict(name: string): ProviderError {
    const { provider } = this.#options;
    return new ProviderError('CONFLICT', `the records of ${name} at ${provider} were changed concurrently`);
  }

  /** Paces the requests, and allows a burst after a pause (L2). */
  async #waitForTurn(): Promise<void> {
    const { clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const { dnsRequestMs, dnsBurst } = dnsRecordLimits;
    this.#filledMs = Math.max(this.#filledMs, nowMs - dnsBurst * dnsRequestMs) + dnsRequestMs;
    const waitMs = this.#filledMs - nowMs;
    if (waitMs > 0) await sleep(waitMs, { clock });
  }
}

/** A request without a path goes to the URL of a webhook, whose path may be a credential (L4). */
function withoutCredentials(text: string, url: string, { path, headers }: LinkRequest): string {
  const [, token = ''] = /^Bearer (.+)/.exec(headers?.['authorization'] ?? '') ?? [];
  const { pathname, search } = new URL(url);
  const parts = [token, ...(path === '' ? [pathname.slice(1), search] : [])].filter((part) => part !== '');
  return parts.reduce((rest, part) => rest.replaceAll(part, '***'), text);
}

/** Caps the provider's error message. */
const wordsMax = 300;

function codeOf(status: number): ErrorCode {
  if (status === 401 || status === 403) return 'FORBIDDEN';
  if (status === 404) return 'NOT_FOUND';
  if (status === 429) return 'RATE_LIMITED';
  return status >= 500 || status === 408 ? 'UNREACHABLE' : 'INVALID';
}

const meanings: Readonly<Partial<Record<ErrorCode, string>>> = {
  FORBIDDEN: 'does not accept the secret: set one that may change the records of the zone',
  NOT_FOUND: 'does not have the zone, or does not show it to the owner of the secret',
  RATE_LIMITED: 'asks for fewer requests',
  UNREACHABLE: 'has a failure of its own',
};

/**
 * From `Retry-After` (seconds or a date) or `RateLimit-Reset` (seconds since 1970, or from now). DigitalOcean sends the latter
 * with every response, so it counts only when rate limited.
 */
function retryAfter({ status, headers }: BufferedResponse, nowMs: number): number | undefined {
  const after = headers['retry-after'] ?? '';
  if (/^\d+$/.test(after)) return Number(after) * 1_000;
  const date = Date.parse(after);
  if (!Number.isNaN(date)) return Math.max(0, date - nowMs);
  const reset = status === 429 ? headers['ratelimit-reset'] : undefined;
  const seconds = reset === undefined ? Number.NaN : Number(reset);
  if (!Number.isFinite(seconds)) return undefined;
  return seconds > 1_000_000_000 ? Math.max(0, seconds * 1_000 - nowMs) : seconds * 1_000;
}
