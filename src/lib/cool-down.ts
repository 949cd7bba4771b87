// Spaces out a pass that each change requests anew, such as a review of all volumes. After a boot, the changes would otherwise keep its
// thread busy with passes, and the slower the machine, the more so.

import type { Clock } from './clock.ts';

/** A shorter pass needs no pause. */
const quickMs = 10;
/** So passes take at most a quarter of the time. */
const pauseFactor = 3;
const pauseMsMax = 500;

export class CoolDown {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #nextMs = -Infinity;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Until the next pass should begin. */
  get waitMs(): number {
    return Math.max(0, this.#nextMs - this.#clock.monotonicMs());
  }

  run(pass: () => void): void {
    const beganMs = this.#clock.monotonicMs();
    pass();
    const endMs = this.#clock.monotonicMs();
    if (endMs - beganMs >= quickMs)
      this.#nextMs = endMs + Math.min(pauseFactor * (endMs - beganMs), pauseMsMax);
  }
}
