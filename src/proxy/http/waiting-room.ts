// Requests that found no replica: for a short moment during a restart or a rollout.
//
// W1. The moment begins when a service is found without a replica. When it is over, requests are refused at once until one is there again, or
//     until nobody has asked for a while.

import { httpLimits } from './limits.ts';

interface Waiter {
  readonly service: string;
  /** True: it does not wait any more. */
  readonly look: () => boolean;
  readonly giveUp: () => void;
}

export class WaitingRoom {
  readonly #waiters = new Set<Waiter>();
  /** When services were first and last found without a replica. */
  readonly #missing = new Map<string, { readonly sinceMs: number; lastMs: number }>();
  #timer: NodeJS.Timeout | undefined;

  /** `look` is called from time to time until it answers true, or `giveUp` in the end. */
  wait(service: string, look: () => boolean, giveUp: () => void): void {
    const nowMs = performance.now();
    const missing = this.#missing.get(service);
    if (missing === undefined || nowMs - missing.lastMs > httpLimits.replicaWaitMs * 2)
      this.#missing.set(service, { sinceMs: nowMs, lastMs: nowMs }); // W1
    else missing.lastMs = nowMs;
    if (this.#waiters.size >= httpLimits.waitingMax || this.#isOver(service, nowMs)) return giveUp();
    this.#waiters.add({ service, look, giveUp });
    this.#timer ??= setInterval(() => this.look(), httpLimits.replicaLookMs);
  }

  /** A request to `service` has found a replica. */
  found(service: string): void {
    if (this.#missing.size > 0) this.#missing.delete(service);
  }

  look(): void {
    const nowMs = performance.now();
    for (const waiter of this.#waiters) {
      if (waiter.look()) this.#waiters.delete(waiter);
      else if (this.#isOver(waiter.service, nowMs)) {
        this.#waiters.delete(waiter);
        waiter.giveUp();
      }
    }
    if (this.#waiters.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #isOver(service: string, nowMs: number): boolean {
    const sinceMs = this.#missing.get(service)?.sinceMs;
    return sinceMs !== undefined && nowMs - sinceMs >= httpLimits.replicaWaitMs;
  }
}
