// Whether the process of a replica still works, by its live check. A process that does not is started again.
//
// L1. Failures count after the first success, or once the time for it is over.

import type { Check } from '../../src/model/services/health.ts';
import type { Probe } from './probe.ts';
import { paceOf, RepeatedCheck, type CheckTime } from './repeated-check.ts';
import { Results } from './results.ts';

export interface LivenessOptions extends CheckTime {
  readonly check: Check;
  readonly probe: Probe;
  /** It has passed before: L1. */
  readonly hasPassed: boolean;
  /** When the time for the first success is over, on the monotonic clock. */
  readonly countsFromMs: number;
  readonly onFirstPass: () => void;
  /** Called once, with what failed in words. */
  readonly onFailed: (message: string) => void;
}

export class Liveness {
  readonly #results = new Results();
  readonly #repeated: RepeatedCheck;
  #hasPassed: boolean;

  constructor(options: LivenessOptions) {
    const { check, probe, clock, fraction, countsFromMs } = options;
    const { everyMs, timeoutMs, failures, successes } = paceOf(check);
    this.#hasPassed = options.hasPassed;
    this.#repeated = new RepeatedCheck({
      probe,
      clock,
      firstMs: fraction() * everyMs,
      everyMs,
      timeoutMs,
      isEager: () => false,
      onAnswer: (answer) => {
        this.#results.add(answer);
        if (this.#results.passes >= successes) {
          if (!this.#hasPassed) options.onFirstPass();
          this.#hasPassed = true;
        } else if (this.#results.failures >= failures) {
          if (!this.#hasPassed && clock.monotonicMs() < countsFromMs) return;
          this.stop();
          options.onFailed(this.#results.describeFailures(probe.subject));
        }
      },
    });
  }

  /** The last answer was a success. */
  get isPassing(): boolean {
    return this.#results.passes > 0;
  }

  stop(): void {
    this.#repeated.stop();
  }
}
