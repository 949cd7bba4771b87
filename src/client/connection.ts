// Sends requests to any peer that responds, and makes sure that a write is applied at most once.
//
// T1. Every attempt has a timeout and every request a deadline, so a slow or hung peer never hangs the caller.
// T2. A request goes only to a peer that responded within the last second, and a request that cannot be repeated only to one that
//     has just responded. A peer that is off, or paused with its port open, then costs a probe instead of a long timeout or an
//     unknown outcome. Probes race (race.ts).
// T3. A write without a response may have been applied. With a key it is retried on any peer, because the cluster deduplicates by
//     key. Without one it fails with OUTCOME_UNKNOWN and is never sent again.
// T4. 503 and RATE_LIMITED mean that nothing was applied: the next peer is tried, until the deadline.
// T5. Once an outcome is unknown, only a result for the same key settles it. A refusal to serve does not.
// T6. Requests for a member go only to the hub's peers. Addresses that the member reports never get the hub's token.
// T7. Concurrent requests wait for one probe, also after it has failed. A probe for each would slow the peer down until they all time out.
// T8. One slow attempt does not use up the deadline. The time that it may take beyond the usual timeout is not counted, once.
// T9. Timeouts grow with the time that probes take (latency.ts), so a slow peer is reached. The caller's own limits are never extended.
// T10. A route with a deadline of its own (src/protocol/api/deadlines.ts) gets that in addition to the timeout.

import type { ApiEndpoint, Security } from '../lib/endpoint.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { type Http, textOf } from '../lib/http.ts';
import { parseJson } from '../lib/json.ts';
import { limits } from '../lib/limits.ts';
import { localTimeZone, timeZoneHeader } from '../model/schedule-zones.ts';
import type { ClusterView } from '../protocol/api/api.ts';
import { changesNothing, responseMsOf } from '../protocol/api/deadlines.ts';
import { parsedProblem, problemError } from '../protocol/api/problem.ts';
import { isFinal, isPassing, lastWord, unreachable } from './failures.ts';
import { guarded } from './guarded.ts';
import { Latency } from './latency.ts';
import { memberPrefix, notMember, withPrefix } from './member.ts';
import { pause } from './pause.ts';
import { PeerList } from './peer-list.ts';
import { firstResponse } from './race.ts';
import { randomUuid } from './random-uuid.ts';
import { withinMs } from './time-limit.ts';

export interface ConnectionOptions {
  /** API URLs of one or more peers, such as `http://127.0.0.1:6060`. The client discovers the others. */
  readonly peers: readonly string[];
  /**
   * The cluster's CA: its certificate as PEM, or the certificate's SHA-256 in hex. With it, every connection is encrypted.
   * Default: the system's trust store for `https:` URLs. Browsers ignore it.
   */
  readonly ca?: string | undefined;
  /** An access token. It is sent only over encrypted connections. */
  readonly token?: string | undefined;
  /** The member of a federation that gets all requests. `peers`, `ca` and `token` are then those of its hub. */
  readonly cluster?: string | undefined;
  /** Timeout for one response, in milliseconds. Keep it above the 2 s within which a peer responds. Default: 3,000, and up to 10,000 on a slow link. */
  readonly timeoutMs?: number | undefined;
  /** No further peer is tried after this many milliseconds. Default: 2,000 more than `timeoutMs`, and at least 5,000. */
  readonly deadlineMs?: number | undefined;
  /** The `performance.now()` at which the caller began its task. The traces of its deployments then start there. */
  readonly startedMs?: number | undefined;
  /** Names the program in the audit of its writes. */
  readonly userAgent?: string | undefined;
}

export interface Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Path and query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** How long a peer may hold a long poll, in milliseconds: the timeout and the deadline are later by as much. */
  readonly waitMs?: number;
  /** Aborts the request. */
  readonly stop?: AbortSignal | undefined;
  /** Called for each peer that is probed or sent the request. */
  readonly onTry?: ((peer: string) => void) | undefined;
  /** For a write: `new` generates an Idempotency-Key, `none` sends it at most once. Any other value is the key. */
  readonly key?: string;
}

export interface Stream {
  /** URL of the peer that serves the stream. */
  readonly peer: string;
  readonly body: AsyncIterable<Uint8Array>;
}

export interface StreamRequest {
  readonly path: string;
  /** While only one peer is known, the first attempt saves the round trip of a probe. Not with `guard`. */
  readonly isEager?: true;
  readonly headers?: Readonly<Record<string, string>>;
  /** Aborts the attempts, and later the stream. */
  readonly stop: AbortSignal;
  /**
   * What to check when the stream is silent: that its peer is up, or (`leader`) also that the leader is the same, because a
   * paused leader relays nothing. Default: no check.
   */
  readonly guard?: 'peer' | 'leader';
  /** As in {@link Request}. */
  readonly onTry?: ((peer: string) => void) | undefined;
}

/** Timeout of a probe on a fast link. A peer responds to it without contacting others. */
const probeMs = 1_000;
/** How long the result of a probe stays valid. */
const freshMs = 1_000;
/** A guarded stream that is silent for this long probes its peer. */
const silenceMs = 2_000;
/** Pause between two rounds over all peers. Doubles after each round with a busy peer, up to eight times this value. */
const roundPauseMs = 100;

interface Attempts {
  /** Whether the request is safe to send again after an unknown outcome. */
  readonly canRepeat: boolean;
  /** Whether an attempt may rely on a probe that is already in flight (T7). */
  readonly sharesProbe?: boolean;
  readonly stop?: AbortSignal | undefined;
  readonly waitMs?: number | undefined;
  /** The timeout of one attempt. Default: the usual one. */
  readonly answerMs?: number | undefined;
  readonly onTry?: ((peer: string) => void) | undefined;
}

interface Search extends Attempts {
  readonly onFailure: (peer: string, error: unknown) => void;
}

interface Contact {
  readonly peer: string;
  /** When the probe succeeded, on the monotonic clock. */
  readonly atMs: number;
  readonly view: ClusterView;
}

interface Probed {
  /** The peer's own cluster. */
  readonly own: ClusterView;
  /** The cluster that gets the requests. */
  readonly view: ClusterView;
}

export class Connection {
  /** Reaches the member, if there is one. */
  readonly http: Http;
  readonly #direct: Http;
  readonly #member: string | undefined;
  readonly #peers: PeerList;
  readonly #access: Omit<ApiEndpoint, 'target'>;
  readonly #limits: Pick<ConnectionOptions, 'timeoutMs' | 'deadlineMs'>;
  readonly #latency: Latency;
  readonly #userAgent: string | undefined;
  readonly #startedMs: number | undefined;
  /** The peer of the last successful probe, unless it has failed since. */
  #contact: Contact | undefined;
  #probing: Promise<unknown> | undefined;
  #sharedUrl: string | undefined;
  #clusterId: string | null = null;

  /** Connections share the `latency` of their transport, if it has one. */
  constructor(options: ConnectionOptions, http: Http & { readonly latency?: Latency }) {
    this.#member = options.cluster;
    this.#direct = http;
    this.http = withPrefix(http, memberPrefix(this.#member));
    this.#peers = new PeerList(options.peers);
    this.#access = { security: securityOf(options.ca), token: options.token };
    this.#limits = options;
    this.#latency = http.latency ?? new Latency();
    this.#userAgent = options.userAgent;
    this.#startedMs = options.startedMs;
  }

  /** All known peers, the most recently used first. */
  get peers(): readonly string[] {
    return this.#peers.urls;
  }

  /** The same peers as endpoints. */
  get endpoints(): readonly ApiEndpoint[] {
    return this.#peers.urls.map((peer) => this.#endpoint(peer));
  }

  /** As last reported by the cluster. Empty before the first request. */
  get clusterPeers(): readonly string[] {
    return this.#peers.told;
  }

  get sharedUrl(): string | undefined {
    return this.#sharedUrl;
  }

  /** As reported by the last peer used. Null before the first request, or while that peer has none. */
  get clusterId(): string | null {
    return this.#clusterId;
  }

  /** A fresh view of the cluster from one peer. */
  async view(): Promise<ClusterView> {
    this.#contact = undefined;
    return this.#somewhere({ canRepeat: true }, ({ view }) => Promise.resolve(view));
  }

  /** The body of a successful response; empty if If-None-Match matches. Throws the peer's error, OUTCOME_UNKNOWN or UNREACHABLE. */
  async text(request: Request): Promise<string> {
    const isRead = request.method === 'GET';
    const { method, path, key = 'none', onTry, stop, waitMs = 0 } = request;
    const answerMs = (): number => this.#responseMs(method, path) + waitMs;
    const canRepeat = isRead || key !== 'none';
    let headers = request.headers ?? {};
    if (this.#userAgent !== undefined) headers = { ...headers, 'user-agent': this.#userAgent };
    if (!isRead) headers = { ...headers, [timeZoneHeader]: localTimeZone() };
    if (key !== 'new' && key !== 'none') headers = { ...headers, 'idempotency-key': key };
    const attempts = { canRepeat, sharesProbe: canRepeat, onTry, stop, waitMs, answerMs: answerMs() };
    return this.#somewhere(attempts, async (contact) => {
      if (key === 'new' && headers['idempotency-key'] === undefined) {
        headers = { ...headers, 'idempotency-key': keyOf(contact) };
      }
      if (!isRead && this.#startedMs !== undefined)
        headers = { ...headers, 'orion-client-ms': (performance.now() - this.#startedMs).toFixed(0) };
      try {
        return await this.#ask(contact.peer, { ...request, headers }, answerMs());
      } catch (error) {
        throw isRead ? error : failureOfWrite(error, contact.peer, request, canRepeat);
      }
    });
  }

  async json<T>(request: Request): Promise<T> {
    return JSON.parse(await this.text(request)) as T;
  }

  /** The streaming body of a successful read. Only its start has a timeout. */
  async stream(request: StreamRequest): Promise<Stream> {
    const { path, headers = {}, stop, guard, onTry } = request;
    const open = async ({ peer, view }: Pick<Contact, 'peer'> & Partial<Contact>): Promise<Stream> => {
      const ended = new AbortController();
      const abort = (): void => ended.abort();
      const timer = setTimeout(abort, this.#responseMs('GET', path));
      try {
        const signal = AbortSignal.any([ended.signal, stop]);
        const { status, body } = await this.http.stream(this.#endpoint(peer), { path, headers, signal });
        if (status !== 200) throw problemError(status, await textOf(body));
        if (guard === undefined) return { peer, body };
        const check = async (): Promise<void> => {
          const { term } = (await this.#probe(peer, stop)).view;
          if (guard === 'leader' && term !== view?.term) throw new Error('the leader changed');
        };
        return { peer, body: guarded(body, { afterMs: Math.min(silenceMs, this.#timeoutMs), check, abort }) };
      } finally {
        clearTimeout(timer);
      }
    };
    const [peer, other] = this.#peers.urls;
    if (request.isEager === true && peer !== undefined && other === undefined) {
      onTry?.(peer);
      try {
        return await open({ peer });
      } catch (error) {
        if (isFinal(error, true)) throw error;
      }
    }
    return this.#somewhere({ canRepeat: true, sharesProbe: true, stop, onTry }, open);
  }

  /** Calls `open` with a peer that is up. `check` rejects if that peer is gone or the leader has changed since. */
  async connect<T>(open: (peer: ApiEndpoint, check: () => Promise<void>) => Promise<T>): Promise<T> {
    return this.#somewhere({ canRepeat: true }, ({ peer, view }) => {
      const check = async (): Promise<void> => {
        const { term } = (await this.#probe(peer, new AbortController().signal)).view;
        if (term !== view.term) throw new Error('the leader changed');
      };
      return open(this.#endpoint(peer + memberPrefix(this.#member)), check);
    });
  }

  /** The first response of any peer to a GET, whatever its status. It never comes from a member. */
  async answer(path: string): Promise<{ readonly status: number; readonly body: string }> {
    const failures = new Map<string, unknown>();
    const ask = (peer: string, loser: AbortSignal): Promise<{ status: number; body: string }> =>
      withinMs(this.#timeoutMs, (signal) => this.#direct.text(this.#endpoint(peer), { path, signal }), loser);
    const first = await firstResponse(this.#peers.urls, ask, (peer, error) => failures.set(peer, error));
    if (first === undefined) throw unreachable(failures);
    return first.value;
  }

  /**
   * Tries the peers in rounds until one gives a final result or the deadline passes. Refused connections get one round. Timeouts
   * get more, because the peer or this machine may only be busy.
   */
  async #somewhere<T>(options: Attempts, attempt: (contact: Contact) => Promise<T>): Promise<T> {
    const { canRepeat, sharesProbe = false, stop, onTry, waitMs = 0, answerMs = 0 } = options;
    let endMs = performance.now() + this.#deadlineMs + waitMs;
    const latestEndMs = endMs + Math.max(0, answerMs - waitMs - this.#timeoutMs);
    const waitsForProbe = (): boolean =>
      sharesProbe &&
      this.#probing !== undefined &&
      this.#freshContact === undefined &&
      stop?.aborted !== true;
    const failures = new Map<string, unknown>();
    let round = new Set(this.#peers.urls); // the peers left in this round
    let busyRounds = 0;
    const onFailure = (peer: string, error: unknown): void => {
      round.delete(peer);
      // T5
      if (!isOrionError(failures.get(peer), 'OUTCOME_UNKNOWN')) failures.set(peer, error);
      this.#peers.failed(peer);
      this.#contact = undefined;
    };
    for (;;) {
      while (waitsForProbe() && performance.now() < endMs) await this.#probing; // T7
      const contact = await this.#reach(round, { canRepeat, onFailure, onTry });
      stop?.throwIfAborted();
      if (contact !== undefined) {
        const usualEndMs = performance.now() + this.#timeoutMs;
        try {
          return await attempt(contact);
        } catch (error) {
          if (isFinal(error, canRepeat) && !isOrionError(error, 'CLUSTER_UNREACHABLE')) throw error; // T5
          onFailure(contact.peer, error);
          endMs = Math.min(latestEndMs, endMs + Math.max(0, performance.now() - usualEndMs)); // T8
        }
      }
      stop?.throwIfAborted();
      const mayDo = [...failures.values()].some((error) => isPassing(error, canRepeat));
      if (round.size === 0 && !mayDo) throw lastWord(failures);
      if (performance.now() >= endMs) throw lastWord(failures);
      if (round.size > 0) continue;
      const isBusy = [...failures.values()].some((error) => isOrionError(error, 'BUSY', 'RATE_LIMITED'));
      busyRounds = isBusy ? Math.min(busyRounds + 1, 3) : 0;
      await pause(roundPauseMs * 2 ** busyRounds);
      round = new Set(this.#peers.urls);
    }
  }

  get #timeoutMs(): number {
    return this.#limits.timeoutMs ?? limits.responseMs + this.#latency.slackMs; // T9
  }

  #responseMs(method: string, path: string): number {
    return responseMsOf(method, path, this.#timeoutMs); // T10
  }

  get #deadlineMs(): number {
    return this.#limits.deadlineMs ?? Math.max(5_000, this.#timeoutMs + 2_000);
  }

  get #freshContact(): Contact | undefined {
    const known = this.#contact;
    return known !== undefined && performance.now() - known.atMs < freshMs ? known : undefined;
  }

  /** A peer of `round` that is up, if any (T2). */
  async #reach(round: ReadonlySet<string>, search: Search): Promise<Contact | undefined> {
    const known = this.#freshContact;
    if (known !== undefined && search.canRepeat && round.has(known.peer)) {
      search.onTry?.(known.peer);
      return known;
    }
    const found = this.#probeAll(round, search);
    this.#probing ??= Promise.allSettled([found]).then(() => (this.#probing = undefined));
    return found;
  }

  async #probeAll(round: ReadonlySet<string>, { onFailure, onTry }: Search): Promise<Contact | undefined> {
    const order = this.#peers.urls.filter((peer) => round.has(peer));
    const probe = (peer: string, loser: AbortSignal): Promise<Probed> => {
      onTry?.(peer);
      return this.#probe(peer, loser);
    };
    const startMs = performance.now();
    const first = await firstResponse(order, probe, onFailure);
    if (first === undefined) {
      // One silent peer is probably down. If all are silent, the timeout may be too short (T9).
      if (order.length === this.#peers.urls.length) this.#latency.record(startMs);
      return undefined;
    }
    const { peer } = first;
    const { own, view } = first.value;
    this.#peers.answered(peer);
    this.#peers.learn(
      peer,
      own.peers.map(({ api }) => api), // T6
    );
    this.#clusterId = view.clusterId;
    this.#sharedUrl = own.address?.api;
    this.#contact = { peer, view, atMs: performance.now() };
    return this.#contact;
  }

  async #probe(peer: string, loser: AbortSignal): Promise<Probed> {
    const startMs = performance.now();
    const timeoutMs = Math.min(probeMs + this.#latency.slackMs, this.#timeoutMs);
    const own = await this.#readView(this.#direct, peer, timeoutMs, loser);
    this.#latency.record(startMs);
    if (this.#member === undefined) return { own, view: own };
    try {
      return { own, view: await this.#readView(this.http, peer, this.#timeoutMs, loser) };
    } catch (error) {
      throw isOrionError(error, 'NOT_FOUND') ? notMember(this.#member) : error;
    }
  }

  async #readView(http: Http, peer: string, timeoutMs: number, loser: AbortSignal): Promise<ClusterView> {
    const { status, body } = await withinMs(
      timeoutMs,
      (signal) => http.text(this.#endpoint(peer), { path: '/api/cluster', signal }),
      loser,
    );
    const view = isSuccess(status) ? parsedView(body) : undefined;
    if (view !== undefined) return view;
    if (!isSuccess(status) && parsedProblem(body) !== undefined) throw problemError(status, body);
    throw new Error('not an orion peer');
  }

  #endpoint(peer: string): ApiEndpoint {
    return { target: peer, ...this.#access };
  }

  async #ask(peer: string, request: Request, answerMs: number): Promise<string> {
    const { method, path, headers, body } = request;
    const response = await withinMs(
      answerMs,
      (signal) =>
        this.http.text(this.#endpoint(peer), {
          method,
          path,
          signal,
          ...(headers === undefined ? {} : { headers }),
          ...(body === undefined ? {} : { body }),
        }),
      request.stop,
    );
    if (isSuccess(response.status) || response.status === notModified) return response.body;
    throw problemError(response.status, response.body);
  }
}

/** T3, unless the request changes nothing. */
function failureOfWrite(
  cause: unknown,
  peer: string,
  { method, path }: Request,
  canRepeat: boolean,
): unknown {
  if (!changesNothing(method, path)) {
    const outcome = `${peer} did not confirm the change, but it may have been applied. Check before you retry.`;
    return isOrionError(cause) ? cause : new OrionError('OUTCOME_UNKNOWN', outcome, { cause });
  }
  if (isOrionError(cause) && cause.code !== 'OUTCOME_UNKNOWN') return cause;
  const message = `The request to ${peer} got no response. Try again.`;
  // With a key, the next peer is tried.
  return new OrionError(canRepeat ? 'BUSY' : 'TIMEOUT', message, { cause });
}

const notModified = 304;
const isSuccess = (status: number): boolean => status >= 200 && status < 300;

/** The key includes the index that the client has seen, so the cluster can tell whether it still remembers all writes since then. */
const keyOf = ({ view }: Contact): string => `rv:${view.appliedIndex}:${randomUuid()}`;

/** Validates the response of `/api/cluster`, because the server may not be orion. */
function parsedView(body: string): ClusterView | undefined {
  const value = parseJson(body) as Partial<ClusterView> | null | undefined;
  const isView = typeof value?.appliedIndex === 'number' && Array.isArray(value.peers);
  return isView ? (value as ClusterView) : undefined;
}

const certificates = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
const sha256 = /^[0-9a-f]{64}$/;

/** Parses the option `ca`. Throws USAGE. */
function securityOf(ca: string | undefined): Security | undefined {
  if (ca === undefined) return undefined;
  const pem = ca.match(certificates);
  if (pem !== null) return { authorities: pem };
  const hash = ca.trim().replaceAll(':', '').toLowerCase();
  if (sha256.test(hash)) return { authorities: [hash] };
  throw new OrionError('USAGE', 'The cluster CA must be a certificate in PEM format, or its SHA-256 in hex.');
}
