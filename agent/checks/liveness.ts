// Runs a replica's liveness check. A process that fails it is restarted.
//
// L1. Failures count only after the first success, or after the start period.

import type { Check } from '../../src/model/services/health.ts';
import type { Probe } from './probe.ts';
import { paceOf, RepeatedCheck, type CheckTime } from './repeated-check.ts';
import { Results } from './results.ts';

export interface LivenessOptions extends CheckTime {
  readonly check: Check;
  readonly probe: Probe;
  /** It has passed before: L1. */
  readonly hasPassed: boolean;
  /** The end of the start period, on the monotonic clock. */
  readonly countsFromMs: number;
  readonly onFirstPass: () => void;
  /** Called once, with a description of the failure. */
  readonly onFailed: (message: string) => void;
}

export class Liveness {
  readonly #results = new Results();
  readonly #repeated: RepeatedCheck;
  #hasPassed: boolean;

  constructor(options: LivenessOptions) {
    const { check, probe, clock, fraction, pausedTime, countsFromMs } = options;
    const { everyMs, timeoutMs, failures, successes } = paceOf(check);
    this.#hasPassed = options.hasPassed;
    this.#repeated = new RepeatedCheck({
      probe,
      clock,
      pausedTime,
      firstMs: fraction() * everyMs,
      everyMs,
      timeoutMs,
      isEager: () => false,
      onResult: (response) => {
        this.#results.add(response);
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

  /** The last probe passed. */
  get isPassing(): boolean {
    return this.#results.passes > 0;
  }

  stop(): void {
    this.#repeated.stop();
  }
}
