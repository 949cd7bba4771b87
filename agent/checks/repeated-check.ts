// One check of a replica, again and again.
//
// K1. At most one question is open. One without an answer fails after `timeoutMs`, and no other check waits for it.
// K2. The first question follows after `firstMs`. While `isEager` says so, the next ones follow quickly, so that a replica is known to be
//     ready soon after it is; then one comes `everyMs` after the other.
// K3. A check whose period is a multiple of `gridMs` asks at multiples of it. Many checks then share one wake-up of the agent, which
//     costs more than a question.

import type { Clock } from '../../src/lib/clock.ts';
import { type Check, checkDefaults } from '../../src/model/services/health.ts';
import type { Answer, Probe } from './probe.ts';

/** Between the first questions to a replica that starts, in milliseconds; the pauses grow with the time that it takes. */
const eagerMs = 100;
/** The same while requests wait for the replica, and for how long that pace is kept, in milliseconds. */
const awaited = { pauseMs: 10, forMs: 60_000 };

/** K3, in milliseconds. */
const gridMs = 100;

export interface CheckTime {
  readonly clock: Clock;
  /** A random number in `[0, 1)`: the checks of many replicas are spread by it. */
  readonly fraction: () => number;
  /** Whether requests wait for the replica. Default: none do. */
  readonly isAwaited?: (() => boolean) | undefined;
}

/** The numbers of a check, with its defaults. */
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

export interface RepeatedCheckOptions extends Pick<CheckTime, 'isAwaited'> {
  readonly probe: Probe;
  readonly clock: Clock;
  readonly firstMs: number;
  readonly everyMs: number;
  readonly timeoutMs: number;
  readonly isEager: () => boolean;
  /** The longest pause while it is eager, if that is shorter than `everyMs`. */
  readonly eagerMsMax?: (() => number) | undefined;
  readonly onAnswer: (answer: Answer) => void;
}

export class RepeatedCheck {
  readonly #options: RepeatedCheckOptions;
  readonly #beganMs: number;
  #cancel: () => void;
  #isStopped = false;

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
    const { probe, clock, timeoutMs } = this.#options;
    const askedMs = clock.monotonicMs();
    let isOpen = true;
    const settle = (answer: Answer): void => {
      if (!isOpen) return;
      isOpen = false;
      cancelTimeout();
      this.#onAnswer(answer, askedMs);
    };
    const cancelQuestion = probe.ask(settle);
    const cancelTimeout = clock.after(timeoutMs, () => {
      cancelQuestion();
      settle({ passed: false, words: `gave no answer within ${timeoutMs / 1_000} s` });
    });
    this.#cancel = () => {
      isOpen = false;
      cancelTimeout();
      cancelQuestion();
    };
  }

  #onAnswer(answer: Answer, askedMs: number): void {
    const { clock, everyMs, isEager, eagerMsMax, onAnswer } = this.#options;
    if (answer.isInconclusive !== true) onAnswer(answer);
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
    return isAwaited ? awaited.pauseMs : Math.max(eagerMs, ageMs / 2);
  }
}
