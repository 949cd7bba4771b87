// What the workloads of one client process share: the addresses of the servers, the pace, and the way into the history.

import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '../../../src/lib/prng.ts';
import { type Entry, nowMs } from '../history.ts';
import { type Access, Connections, type Reply, type Request } from '../http.ts';
import { pick } from '../random.ts';
import type { Application } from './application.ts';

/** The harness sends it again when it changes. */
export interface Directory {
  /** URLs. */
  readonly peers: readonly string[];
  /** URLs of the published port on each node. */
  readonly proxies: readonly string[];
  readonly access: Access | undefined;
}

export interface ClientOptions {
  readonly name: string;
  readonly seed: number;
  /** Multiplies the pace of every workload. */
  readonly rate: number;
  readonly watchers: number;
  readonly application: Application;
  readonly directory: Directory;
}

/** Resolves when the client has stopped, and the work that it began is finished. */
export type Workload = (client: Client) => Promise<unknown>;

export class Client {
  readonly options: ClientOptions;
  readonly prng: Prng;
  readonly connections = new Connections();
  readonly record: (entry: Entry) => void;
  readonly #stopping = new AbortController();
  #directory: Directory;
  readonly #inFlight = new Set<Promise<Reply>>();
  #isClosed = false;
  #count = 0;

  constructor(options: ClientOptions, record: (entry: Entry) => void) {
    this.options = options;
    this.prng = new Prng(options.seed);
    this.record = record;
    this.#directory = options.directory;
    this.connections.access = options.directory.access;
  }

  get directory(): Directory {
    return this.#directory;
  }

  set directory(directory: Directory) {
    this.#directory = directory;
    this.connections.access = directory.access;
  }

  stop(): void {
    this.#stopping.abort();
  }

  /** Sends nothing more, and waits for the requests in flight: a write that is missing from the history would look like a violation. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#inFlight);
  }

  /** A name that occurs once in the run. */
  unique(): string {
    this.#count += 1;
    return `${this.options.name}-${this.#count}`;
  }

  /** Acts once per period until the client stops. Periods begin at the same moments in all clients, shifted by `phase` (0 to 1). */
  async every(periodMs: number, act: () => Promise<unknown>, phase = 0): Promise<void> {
    const pacedMs = periodMs / this.options.rate;
    const signal = AbortSignal.any([this.#stopping.signal]);
    while (!signal.aborted) {
      await act();
      await sleep(1 + pacedMs - ((nowMs() + phase * pacedMs) % pacedMs), undefined, { signal }).catch(
        () => {},
      );
    }
  }

  /** Runs one lane for each peer, so that a silent peer does not hold up the requests to the others. */
  perPeer(lane: (peer: () => string) => Promise<unknown>): Promise<unknown> {
    return Promise.all(
      this.#directory.peers.map((first, i) => lane(() => this.#directory.peers[i] ?? first)),
    );
  }

  /** A status other than 503, 504 and those `expected` is a violation. */
  async ask(
    request: Request,
    expected: readonly number[],
    url = pick(this.prng, this.#directory.peers),
  ): Promise<Reply> {
    if (this.#isClosed) return new Promise(() => {});
    const sent = this.connections.send(url, request);
    this.#inFlight.add(sent);
    const reply = await sent;
    this.#inFlight.delete(sent);
    if (reply.attempt.outcome !== 'ok' || expected.includes(reply.status)) return reply;
    this.surprise(`${request.method ?? 'GET'} ${url}${request.path}: ${reply.status} ${reply.text}`);
    return { ...reply, attempt: { ...reply.attempt, outcome: 'unknown' } };
  }

  /** Sends a write under one idempotency key to random peers until one answers, and records each attempt. */
  async insist(
    key: string,
    request: Request,
    expected: readonly number[],
    entryOf: (reply: Reply) => Entry,
  ): Promise<void> {
    for (;;) {
      const reply = await this.ask({ ...request, headers: { 'idempotency-key': key } }, expected);
      this.record(entryOf(reply));
      if (reply.attempt.outcome === 'ok') return;
      await sleep(100);
    }
  }

  surprise(text: string): void {
    this.record({ kind: 'surprise', atMs: nowMs(), text });
  }
}
