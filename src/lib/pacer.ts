// Runs queued work in order for a few milliseconds, then yields to the event loop. Work runs immediately while the slice lasts.

import type { Clock } from './clock.ts';

export class Pacer {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'soon'>;
  readonly #turnMs: number;
  readonly #waiting: (() => void)[] = [];
  /** End of the current slice. */
  #endMs: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'soon'>, turnMs: number) {
    this.#clock = clock;
    this.#turnMs = turnMs;
  }

  /** The caller bounds how much waits. */
  take(work: () => void): void {
    if (this.#waiting.length === 0 && this.#hasTime()) work();
    else this.#waiting.push(work);
  }

  /** Resolves once all work taken by now is done. */
  done(): Promise<void> {
    return new Promise((resolve) => this.take(resolve));
  }

  #hasTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#endMs === undefined) {
      this.#endMs = nowMs + this.#turnMs;
      this.#clock.soon(() => this.#begin());
    }
    return nowMs < this.#endMs;
  }

  #begin(): void {
    this.#endMs = undefined;
    while (this.#waiting.length > 0 && this.#hasTime()) this.#waiting.shift()?.();
  }
}
