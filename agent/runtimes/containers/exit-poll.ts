// Paces the polls for the exit of a container, which is no child of the agent, and so raises no event.
// They are frequent only while an exit is likely. At rest, those of all containers share one wake-up of the agent.

import { alignedDelayMs } from '../../../src/lib/clock.ts';

const eagerMs = 50;
const restMs = 500;
/** For each time that an exit becomes likely. */
const eagerPolls = 40;

export class ExitPoll {
  #eagerLeft = eagerPolls; // Many programs fail right after their start.
  #timer: NodeJS.Timeout | undefined;
  #wake: (() => void) | undefined;

  /** Resolves when the next poll is due. */
  next(): Promise<void> {
    this.#eagerLeft -= 1;
    const delayMs = this.#eagerLeft >= 0 ? eagerMs : alignedDelayMs(restMs, Date.now());
    return new Promise((resolve) => {
      this.#wake = resolve;
      this.#timer = setTimeout(resolve, delayMs).unref();
    });
  }

  /** An exit is likely: the container got a signal, or the engine has reported it. */
  hurry(): void {
    this.#eagerLeft = eagerPolls;
    clearTimeout(this.#timer);
    this.#wake?.();
  }
}
