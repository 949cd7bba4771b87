// Delays requests briefly while connections wait to be accepted.
//
// libuv accepts one connection per turn of the event loop, and a busy turn serves hundreds of requests. The last of a burst of new
// clients would wait for seconds. Turns that start no requests are short, so the kernel's queue empties quickly.

import { httpLimits } from './limits.ts';

export class AcceptPriority {
  /** Undefined outside of a burst. */
  #delayed: (() => void)[] | undefined;
  #hasAccepted = false;

  onAccept(): void {
    this.#hasAccepted = true;
    if (this.#delayed !== undefined) return;
    this.#delayed = [];
    setImmediate(this.#afterTurn, httpLimits.acceptTurnsMax);
  }

  /** Calls `start` now, or after the first turn without a new connection, or after `acceptTurnsMax`. */
  schedule(start: () => void): void {
    if (this.#delayed === undefined) start();
    else this.#delayed.push(start);
  }

  readonly #afterTurn = (turnsLeft: number): void => {
    if (this.#hasAccepted && turnsLeft > 1) {
      this.#hasAccepted = false;
      setImmediate(this.#afterTurn, turnsLeft - 1);
      return;
    }
    const delayed = this.#delayed ?? [];
    this.#delayed = undefined;
    for (const start of delayed) start();
  };
}
