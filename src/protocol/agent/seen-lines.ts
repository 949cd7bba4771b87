// Deduplicates log lines when an interrupted stream resumes slightly earlier. For each replica it keeps the time of the
// last line, and the number of lines with that time.

import type { LogLine } from './logs.ts';

export class SeenLines {
  readonly #last = new Map<number | string, { time: string; count: number }>();
  /** Of each replica, after a break: lines of its last time that are still to be passed over. */
  #pending = new Map<number | string, number>();
  /** The last time of all, for replicas that wrote nothing before the break. */
  #latest = '';
  #isResumed = false;

  get isEmpty(): boolean {
    return this.#last.size === 0;
  }

  /** The lines that come now begin with some that were seen. */
  resume(): void {
    this.#isResumed = true;
    this.#pending = new Map([...this.#last].map(([replica, { count }]) => [replica, count]));
    for (const { time } of this.#last.values()) if (time > this.#latest) this.#latest = time;
  }

  isNew({ source, index, time, skipped, missing }: LogLine): boolean {
    if (skipped !== undefined || missing !== undefined) return true; // not of the log
    const replica = source === undefined ? index : `${source} ${index}`;
    const last = this.#last.get(replica);
    if (last === undefined && this.#isResumed && time <= this.#latest) return false;
    const pending = this.#pending.get(replica);
    if (last !== undefined && pending !== undefined) {
      if (time < last.time) return false;
      if (time === last.time && pending > 0) {
        this.#pending.set(replica, pending - 1);
        return false;
      }
      this.#pending.delete(replica);
    }
    if (last !== undefined && last.time === time) last.count += 1;
    else this.#last.set(replica, { time, count: 1 });
    return true;
  }
}
