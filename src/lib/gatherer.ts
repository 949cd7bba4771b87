// Batches work while each turn of the event loop adds more, then runs all of it.

import type { Clock } from './clock.ts';

export class Gatherer {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'soon'>;
  readonly #holdMsMax: number;
  /** At most what `holdMsMax` and one more turn bring. */
  #held: (() => void)[] = [];

  constructor(clock: Pick<Clock, 'monotonicMs' | 'soon'>, holdMsMax: number) {
    this.#clock = clock;
    this.#holdMsMax = holdMsMax;
  }

  take(work: () => void): void {
    if (this.#held.push(work) === 1) this.#lookSoon(0, this.#clock.monotonicMs() + this.#holdMsMax);
  }

  #lookSoon(seen: number, endMs: number): void {
    this.#clock.soon(() => {
      const held = this.#held;
      if (held.length > seen && this.#clock.monotonicMs() < endMs) return this.#lookSoon(held.length, endMs);
      this.#held = [];
      for (const work of held) work();
    });
  }
}
