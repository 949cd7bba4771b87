// Polls a directory often while its files change, and rarely while they are quiet.
//
// The directory is watched only until the first change, because a busy service would cause an event with each write.

import { type FSWatcher, watch } from 'node:fs';

/** The pause of a quiet directory, in periods. */
export const quietPeriods = 25;
/** The pause after {@link Poller.hurry}. */
const hurriedPeriods = 0.1;

export class Poller {
  readonly #directory: string;
  readonly #periodMs: number;
  readonly #poll: () => boolean;
  #timer: NodeJS.Timeout | undefined;
  #watcher: FSWatcher | undefined;
  #isResting = false;
  #isHurried = false;

  /** `poll` returns true to be called again after one period. */
  constructor(directory: string, periodMs: number, poll: () => boolean) {
    this.#directory = directory;
    this.#periodMs = periodMs;
    this.#poll = poll;
    this.#schedule();
  }

  /** The next poll comes within one period. */
  wake(): void {
    this.#unwatch();
    if (this.#isResting) this.#schedule();
  }

  /** Call it during a poll. The next one then comes within a fraction of a period. */
  hurry(): void {
    this.#isHurried = true;
  }

  close(): void {
    this.#unwatch();
    clearTimeout(this.#timer);
    this.#isResting = false;
  }

  #tick(): void {
    const isActive = this.#poll();
    if (isActive) this.#unwatch();
    // Before the watch starts: one more poll then finds the writes that came in between.
    this.#schedule();
    if (!isActive) this.#watch();
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    this.#isResting = this.#watcher !== undefined;
    const activePeriods = this.#isHurried ? hurriedPeriods : 1;
    this.#isHurried = false;
    const periods = this.#isResting ? quietPeriods : activePeriods;
    this.#timer = setTimeout(() => this.#tick(), this.#periodMs * periods).unref();
  }

  #watch(): void {
    try {
      this.#watcher ??= watch(this.#directory, { persistent: false }, () => this.wake()).on('error', () =>
        this.wake(),
      );
    } catch {
      // The machine may have no inotify watches left. Polls then keep their pace.
    }
  }

  #unwatch(): void {
    this.#watcher?.close();
    this.#watcher = undefined;
  }
}
