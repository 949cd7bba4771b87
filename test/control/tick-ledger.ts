// Judges jobs that tick every second, by the versions of their objects: each tick has exactly one run, or is reported as missed.

import { jobLimits } from '../../src/lib/limits.ts';
import type { OrionObject } from '../../src/model/objects.ts';

export interface TickCount {
  readonly fired: number;
  readonly missed: number;
  readonly violations: readonly string[];
}

export class TickLedger {
  readonly #job: string;
  /** Uids of runs by tick. */
  readonly #runs = new Map<number, Set<string>>();
  readonly #missed = new Set<number>();
  /** Of the job, as of its newest version. */
  #missedCount = 0;

  constructor(job: string) {
    this.#job = job;
  }

  /** `trueMs`: the time by a clock that is right. */
  observe(object: OrionObject, trueMs: number): void {
    if (object.kind === 'Run' && object.spec.job === this.#job && object.spec.tick !== undefined) {
      const tick = Date.parse(object.spec.tick);
      this.#runs.set(tick, (this.#runs.get(tick) ?? new Set<string>()).add(object.metadata.uid));
    }
    if (object.kind !== 'Job' || object.metadata.name !== this.#job) return;
    const { missed, missedCount } = object.status;
    if (missedCount <= this.#missedCount) return;
    for (const { tick, since = tick } of missed.slice(this.#missedCount - missedCount)) {
      // The report of a leader whose clock is far off excuses nothing: the schedule has to go on when the clock is right again.
      if (Math.abs(Date.parse(tick) - trueMs) > 30 * jobLimits.clockJumpMs) continue;
      for (let ms = Date.parse(since); ms <= Date.parse(tick); ms += 1_000) this.#missed.add(ms);
    }
    this.#missedCount = missedCount;
  }

  get firstTick(): number | undefined {
    return this.#runs.keys().next().value;
  }

  hasFiredWithin(fromMs: number, toMs: number): boolean {
    return [...this.#runs.keys()].some((tick) => fromMs <= tick && tick <= toMs);
  }

  /** Of the ticks in `[fromMs, toMs)`. A tick with two runs is a violation wherever it lies. */
  count(fromMs: number, toMs: number): TickCount {
    const ticks = Array.from({ length: Math.ceil((toMs - fromMs) / 1_000) }, (_, at) => fromMs + at * 1_000);
    const fired = ticks.filter((tick) => this.#runs.has(tick));
    const missed = ticks.filter((tick) => this.#missed.has(tick));
    const named = (what: string) => (tick: number) => `${this.#job} ${new Date(tick).toISOString()} ${what}`;
    const violations = [
      ...[...this.#runs].flatMap(([tick, uids]) => (uids.size > 1 ? [tick] : [])).map(named('fired twice')),
      ...fired.filter((tick) => this.#missed.has(tick)).map(named('fired, and was reported as missed')),
      ...ticks.filter((tick) => !this.#runs.has(tick) && !this.#missed.has(tick)).map(named('was lost')),
    ];
    return { fired: fired.length, missed: missed.length, violations };
  }
}
