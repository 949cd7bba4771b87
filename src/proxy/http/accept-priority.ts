// Delays requests briefly while connections wait to be accepted.
//
// libuv accepts one connection per turn of the event loop, and a busy turn serves hundreds of requests. The last of a burst of new
// clients would wait for seconds. Turns that start no requests are short, so the kernel's queue empties quickly.

import type { Clock } from '../../lib/clock.ts';
import { httpLimits } from './limits.ts';

export class AcceptPriority {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Undefined outside of a burst. */
  #delayed: (() => void)[] | undefined;
  #hasAccepted = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  onAccept(): void {
    this.#hasAccepted = true;
    if (this.#delayed !== undefined) return;
    this.#delayed = [];
    setImmediate(this.#afterTurn, this.#clock.monotonicMs() + httpLimits.acceptBurstMs);
  }

  /** Calls `start` now, or after the first turn without a new connection, or after `acceptBurstMs`. */
  schedule(start: () => void): void {
    if (this.#delayed === undefined) start();
    else this.#delayed.push(start);
  }

  readonly #afterTurn = (untilMs: number): void => {
    if (this.#hasAccepted && this.#clock.monotonicMs() < untilMs) {
      this.#hasAccepted = false;
      setImmediate(this.#afterTurn, untilMs);
      return;
    }
    const delayed = this.#delayed ?? [];
    this.#delayed = undefined;
    for (const start of delayed) start();
  };
}
