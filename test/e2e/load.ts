// A client that writes one setting after another, and remembers what was acknowledged, and when.
// W1. Each name is written once: what was acknowledged must be there, whatever became of the rest.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Security } from '../../src/lib/endpoint.ts';
import { request } from './http.ts';
import type { Peer } from './peer.ts';

/** Between two writes, in milliseconds: other tests need the processor, too. */
const pauseMs = 5;

export class WriteLoad {
  readonly #peers: readonly Pick<Peer, 'api'>[];
  readonly #name: string;
  readonly #security: Security | undefined;
  readonly #acknowledged = new Map<string, string>();
  #lastMs = performance.now();
  #longestGapMs = 0;
  #stopped = false;
  readonly #done: Promise<void>;

  /** Each peer is asked where it is at that moment. `name`: how its settings begin; `security`: of a locked cluster. */
  constructor(
    peers: readonly Pick<Peer, 'api'>[],
    options: { readonly name?: string; readonly security?: Security | undefined } = {},
  ) {
    this.#peers = [...peers];
    this.#name = options.name ?? 'write';
    this.#security = options.security;
    this.#done = this.#run();
  }

  /** True once `count` more writes than at the first call with that count were acknowledged. */
  ackedSince(count: number): boolean {
    this.#target ??= this.#acknowledged.size + count;
    return this.#acknowledged.size >= this.#target;
  }
  #target: number | undefined;

  async stop(): Promise<{
    readonly acknowledged: ReadonlyMap<string, string>;
    readonly longestGapMs: number;
  }> {
    this.#stopped = true;
    await this.#done;
    return { acknowledged: this.#acknowledged, longestGapMs: this.#longestGapMs };
  }

  async #run(): Promise<void> {
    for (let number = 0; !this.#stopped; number += 1) {
      const api = this.#peers[number % this.#peers.length]?.api;
      const [name, data] = [`${this.#name}-${number}`, `${number}`];
      try {
        const url = `${api}/api/settings/${name}`;
        const answer = await request(url, { method: 'PUT', body: { data }, security: this.#security });
        if (answer.status === 201) this.#onAcknowledged(name, data);
      } catch {
        // A peer that is gone: the next one is asked.
      }
      await sleep(pauseMs);
    }
  }

  #onAcknowledged(name: string, data: string): void {
    this.#acknowledged.set(name, data);
    const now = performance.now();
    this.#longestGapMs = Math.max(this.#longestGapMs, now - this.#lastMs);
    this.#lastMs = now;
  }
}
