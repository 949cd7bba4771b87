// A rate limiter for the bytes that all senders of a peer may send in a second.
//
// P1. In any period, the bytes taken are at most the rate times the period, plus one portion.

import type { Clock } from '../../lib/clock.ts';

export class RateLimiter {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  /** When the next portion may be sent. */
  #freeMs = Number.NEGATIVE_INFINITY;

  constructor(options: { clock: Clock; bytesPerSecond: number }) {
    this.#clock = options.clock;
    this.#bytesPerMs = options.bytesPerSecond / 1_000;
  }

  /** Takes `bytes`. Returns after how many milliseconds they may be sent. */
  take(bytes: number): number {
    const nowMs = this.#clock.monotonicMs();
    const atMs = Math.max(nowMs, this.#freeMs);
    this.#freeMs = atMs + bytes / this.#bytesPerMs;
    return atMs - nowMs;
  }
}
