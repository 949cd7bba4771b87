// How the page sends requests to peers: with the ticket of its session, and away from a peer that has gone silent.
//
// A killed peer closes its connections, and the client library moves on at once. A peer that lost power or its network closes nothing,
// and the library would wait for seconds. So the page pings a peer that has sent nothing for a while, and leaves it when another one responds
// first. A late ping alone proves nothing: it may wait in the browser, which opens only six connections to a peer.

import { guarded } from '../../src/client/guarded.ts';
import { Latency } from '../../src/client/latency.ts';
import { firstResponse } from '../../src/client/race.ts';
import { withinMs } from '../../src/client/time-limit.ts';
import { fetchHttp, type Http, type HttpRequest } from '../../src/lib/http.ts';

/** A peer sends stats to the page's watch at this interval. */
const statsMs = 1_000;
const silenceMs = 1.5 * statsMs;
const pingMs = 3_000;
/** Requests to a silent peer fail at once for this long, so that clients choose another one. */
const avoidMs = 1_500;

/** An option of `fetch`: settings and audit records must not stay on the disk after a logout. */
const uncached = { cache: 'no-store' } as const;

/** All clients of the page share one link. */
const latency = new Latency();

let isRouted = false;

/** Sends all requests to the page's own origin: it is a route, whose proxy chooses the peer. */
export function stayOnRoute(): void {
  isRouted = true;
}

/** With the scheme of the page: the members of a cluster that was locked later keep their `http:` URLs. */
export const originOf = (peer: string): string =>
  isRouted ? location.origin : peer.replace(/^https?:/, location.protocol);

/** Rejects unless this page can use the peer. */
export async function ping(peer: string, stop?: AbortSignal): Promise<void> {
  await withinMs(
    pingMs + latency.slackMs,
    (signal) => fetchHttp.text({ target: originOf(peer) }, { path: '/livez', signal }),
    stop,
  );
}

interface TransportOptions {
  readonly peers: () => readonly string[];
  readonly ticket: () => string | undefined;
  /** A peer answered 401 to the current ticket. */
  readonly onRefused: () => void;
}

export class Transport implements Http {
  readonly latency = latency;
  readonly #options: TransportOptions;
  /** By peer: ends its reads. It stays aborted while the peer is avoided. */
  readonly #reads = new Map<string, AbortController>();
  /** By peer: when it last sent anything. */
  readonly #heardMs = new Map<string, number>();

  constructor(options: TransportOptions) {
    this.#options = options;
  }

  readonly text: Http['text'] = ({ target }, request) =>
    this.#send(target, request, (sent) => fetchHttp.text({ target: originOf(target) }, sent));

  readonly stream: Http['stream'] = async ({ target }, request) => {
    const { status, body } = await this.#send(target, request, (sent) =>
      fetchHttp.stream({ target: originOf(target) }, sent),
    );
    return { status, body: this.#watched(target, body) };
  };

  async #send<T extends { readonly status: number }>(
    peer: string,
    request: HttpRequest,
    send: (request: HttpRequest) => Promise<T>,
  ): Promise<T> {
    const { method = 'GET', headers, signal } = request;
    const ticket = this.#options.ticket();
    const reads = this.#reads.get(peer) ?? new AbortController();
    this.#reads.set(peer, reads);
    const response = await send({
      ...request,
      ...uncached,
      headers: { ...headers, ...(ticket !== undefined && { authorization: `Ticket ${ticket}` }) },
      signal: method === 'GET' ? AbortSignal.any([signal, reads.signal]) : signal,
    });
    this.#heardMs.set(peer, performance.now());
    if (response.status === 401 && ticket === this.#options.ticket()) this.#options.onRefused();
    return response;
  }

  async *#watched(peer: string, body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const guard = { afterMs: silenceMs, check: () => this.#leaveIfSilent(peer), abort: () => {} };
    for await (const piece of guarded(body, guard)) {
      this.#heardMs.set(peer, performance.now());
      yield piece;
    }
  }

  /** Ends all reads from the peer, not only the stream that noticed its silence. */
  async #leaveIfSilent(peer: string): Promise<void> {
    const sinceMs = performance.now() - statsMs;
    const isHeard = (): boolean => (this.#heardMs.get(peer) ?? 0) > sinceMs;
    const others = this.#options.peers().filter((other) => originOf(other) !== originOf(peer));
    if (others.length === 0 || isHeard()) return;
    const first = await firstResponse([peer, ...others], ping, () => {}, latency.slackMs);
    if (first === undefined || first.peer === peer || isHeard()) return;
    const reads = this.#reads.get(peer);
    reads?.abort(new DOMException(`${peer} does not answer`, 'TimeoutError'));
    setTimeout(() => this.#reads.get(peer) === reads && this.#reads.delete(peer), avoidMs);
  }
}
