// Repeats one check of a replica.
//
// K1. At most one probe is in flight. It fails after `timeoutMs` unless the replica is busy, and blocks no other check.
// K2. The first probe runs after `firstMs`. While `isEager` is true, probes follow quickly, so that readiness is noticed early.
//     After that they run every `everyMs`.
// K3. A check whose period is a multiple of `gridMs` is aligned to that grid. Many checks then share one wake-up of the agent,
//     which costs more than a probe.
// K4. No probe starts while the replica is paused for a copy of its volumes, and a failure that overlapped a pause does not count.
//     A second one in a row counts if pauses took little of its time, or frequent pauses would hide a replica that hangs.

import type { Clock } from '../../src/lib/clock.ts';
import { type Check, checkDefaults } from '../../src/model/services/health.ts';
import type { Answer, Probe } from './probe.ts';

/** The pause between probes of a starting replica is a share of its age, which is the most that it adds to the start. */
const eager = { pauseMsMin: 50, share: 1 / 8 };
/** The interval while requests wait for the replica, and how long that pace is kept. */
const awaited = { pauseMs: 10, forMs: 60_000 };

/** Checks whose period is a multiple of this share one wake-up of the agent (K3). */
const gridMs = 100;

/** K4: the share of a probe's time from which pauses excuse every failure. */
const pausedShareMin = 0.1;

export interface PausedTime {
  readonly isPaused: boolean;
  /** The sum of the replica's pauses, up to now. */
  readonly totalMs: number;
}

export interface CheckTime {
  readonly clock: Clock;
  /** A random number in `[0, 1)`, which spreads the checks of many replicas. */
  readonly fraction: () => number;
  /** Whether requests wait for the replica. Default: none do. */
  readonly isAwaited?: (() => boolean) | undefined;
  /** K4. Default: it is never paused. */
  readonly pausedTime?: (() => PausedTime) | undefined;
}

/** The timing of a check, with defaults. */
export const paceOf = (
  check: Check,
): {
  readonly everyMs: number;
  readonly timeoutMs: number;
  readonly failures: number;
  readonly successes: number;
} => ({
  everyMs: (check.everySeconds ?? checkDefaults.everySeconds) * 1_000,
  timeoutMs: (check.timeoutSeconds ?? checkDefaults.timeoutSeconds) * 1_000,
  failures: check.failures ?? checkDefaults.failures,
  successes: check.successes ?? checkDefaults.successes,
});

export interface RepeatedCheckOptions extends Pick<CheckTime, 'isAwaited' | 'pausedTime'> {
  readonly probe: Probe;
  readonly clock: Clock;
  readonly firstMs: number;
  readonly everyMs: number;
  readonly timeoutMs: number;
  readonly isEager: () => boolean;
  /** The longest pause while it is eager, if that is shorter than `everyMs`. */
  readonly eagerMsMax?: (() => number) | undefined;
  readonly onResult: (response: Answer) => void;
}

export class RepeatedCheck {
  readonly #options: RepeatedCheckOptions;
  readonly #beganMs: number;
  #cancel: () => void;
  #isStopped = false;
  /** K4: the last failure did not count. */
  #wasExcused = false;

  constructor(options: RepeatedCheckOptions) {
    this.#options = options;
    this.#beganMs = options.clock.monotonicMs();
    this.#cancel = options.clock.after(options.firstMs, () => this.#ask());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
    this.#options.probe.close?.();
  }

  #ask(): void {
    const { probe, clock, timeoutMs, pausedTime } = this.#options;
    const before = pausedTime?.();
    if (before?.isPaused === true) {
      this.#cancel = clock.after(gridMs, () => this.#ask());
      return;
    }
    const askedMs = clock.monotonicMs();
    let isOpen = true;
    const settle = (response: Answer): void => {
      if (!isOpen) return;
      isOpen = false;
      cancelTimeout();
      const pausedMs = (pausedTime?.().totalMs ?? 0) - (before?.totalMs ?? 0);
      const allowedMs = this.#wasExcused ? pausedShareMin * (clock.monotonicMs() - askedMs) : 0;
      this.#wasExcused = !response.passed && pausedMs > allowedMs;
      this.#onResult(this.#wasExcused ? { ...response, isInconclusive: true } : response, askedMs);
    };
    const cancelQuestion = probe.ask(settle);
    const onTimeout = (): void => {
      if (probe.isBusy?.() === true) {
        cancelTimeout = clock.after(timeoutMs, onTimeout);
        return;
      }
      cancelQuestion();
      settle({ passed: false, words: `gave no answer within ${timeoutMs / 1_000} s` });
    };
    let cancelTimeout = clock.after(timeoutMs, onTimeout);
    this.#cancel = () => {
      isOpen = false;
      cancelTimeout();
      cancelQuestion();
    };
  }

  #onResult(response: Answer, askedMs: number): void {
    const { clock, everyMs, isEager, eagerMsMax, onResult } = this.#options;
    if (response.isInconclusive !== true) onResult(response);
    if (this.#isStopped) return;
    const nowMs = clock.monotonicMs();
    const sinceMs = everyMs % gridMs === 0 ? Math.round(askedMs / gridMs) * gridMs : askedMs; // K3
    const pauseMs = isEager()
      ? Math.min(everyMs, eagerMsMax?.() ?? everyMs, this.#eagerPauseMs(nowMs - this.#beganMs))
      : Math.max(0, sinceMs + everyMs - nowMs);
    this.#cancel = clock.after(pauseMs, () => this.#ask());
  }

  #eagerPauseMs(ageMs: number): number {
    const isAwaited = ageMs < awaited.forMs && this.#options.isAwaited?.() === true;
    return isAwaited ? awaited.pauseMs : Math.max(eager.pauseMsMin, ageMs * eager.share);
  }
}
