// Decides whether a replica's process is ready to serve.
//
// R1. With a ready check, it is ready after `successes` consecutive passes, and unready after `failures` consecutive failures.
// R2. Without one, it is ready when its first port accepts a connection, or `closedPortMs` after its start. Without ports it is
//     ready at once.
// R3. An earlier agent's result holds until a check changes it.

import { limits } from '../../src/lib/limits.ts';
import type { Check } from '../../src/model/services/health.ts';
import type { Probe } from './probe.ts';
import { paceOf, RepeatedCheck, type CheckTime } from './repeated-check.ts';
import { Results } from './results.ts';

export interface ReadinessOptions extends CheckTime {
  /** Undefined: R2. */
  readonly check: { readonly of: Check; readonly probe: Probe } | undefined;
  /** Probes the first port. Undefined without ports. */
  readonly portProbe: Probe | undefined;
  /** How long the process has run. */
  readonly ageMs: number;
  /** R3. Undefined if the process has not been checked yet. */
  readonly isReady: boolean | undefined;
  /** See `RepeatedCheckOptions`. */
  readonly eagerMsMax?: (() => number) | undefined;
  /** `ready` or `failure` has changed. */
  readonly onChange: () => void;
}

const portTimeoutMs = 1_000;
/** Interval of a message check, which is cheap: it reads what the program has sent. */
const messageEveryMs = 500;

export class Readiness {
  readonly #options: ReadinessOptions;
  #ready: boolean | undefined;
  #failure: string | undefined;
  /** The failure counts as unchanged while this is, since a command's output may differ each time. */
  #failureWords: string | undefined;
  readonly #stops: (() => void)[] = [];

  constructor(options: ReadinessOptions) {
    this.#options = options;
    this.#ready = options.isReady;
    if (options.check === undefined) this.#awaitPort();
    else this.#repeat(options.check);
  }

  get ready(): boolean | undefined {
    return this.#ready;
  }

  /** The latest failure. Undefined while the check passes or has not failed yet. */
  get failure(): string | undefined {
    return this.#failure;
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  /** Runs the ready check, and changes the state after enough consecutive passes or failures (R1). */
  #repeat({ of: check, probe }: NonNullable<ReadinessOptions['check']>): void {
    const { clock, fraction, isAwaited, pausedTime, eagerMsMax } = this.#options;
    const { timeoutMs, failures, successes, ...pace } = paceOf(check);
    const isMessage = check.message !== undefined;
    const everyMs = isMessage ? messageEveryMs : pace.everyMs;
    const results = new Results();
    const repeated = new RepeatedCheck({
      probe,
      clock,
      // Spread the probes of replicas that are adopted together.
      firstMs: this.#ready === undefined || this.#ready ? fraction() * everyMs : 0,
      everyMs,
      timeoutMs,
      isAwaited,
      pausedTime,
      eagerMsMax,
      isEager: () => this.#ready === false && results.passes === 0,
      onResult: (response) => {
        results.add(response);
        if (results.passes >= successes) {
          this.#change(true);
          if (isMessage) repeated.stop(); // It is sent once.
        } else if (results.failures >= failures) {
          this.#change(false, { words: response.words, text: results.describeFailures(probe.subject) });
        }
      },
    });
    this.#stops.push(() => repeated.stop());
  }

  /** Without a ready check, a replica is ready once its first port accepts a connection (R2). */
  #awaitPort(): void {
    const { clock, portProbe, ageMs, isAwaited } = this.#options;
    if (portProbe === undefined || ageMs >= limits.closedPortMs) this.#ready = true;
    if (this.#ready === true || portProbe === undefined) return;
    const onReady = (): void => {
      this.stop();
      this.#change(true);
    };
    const port = new RepeatedCheck({
      probe: portProbe,
      clock,
      firstMs: 0,
      everyMs: portTimeoutMs,
      timeoutMs: portTimeoutMs,
      isAwaited,
      isEager: () => true,
      onResult: ({ passed }) => passed && onReady(),
    });
    this.#stops.push(clock.after(limits.closedPortMs - ageMs, onReady), () => port.stop());
  }

  #change(ready: boolean, failure?: { readonly words: string; readonly text: string }): void {
    if (ready === this.#ready && failure?.words === this.#failureWords) return;
    this.#ready = ready;
    this.#failure = failure?.text;
    this.#failureWords = failure?.words;
    this.#options.onChange();
  }
}
