// Whether the process of a replica serves.
//
// R1. By its ready check: after `successes` in a row it is ready, after `failures` in a row it is not.
// R2. Without one: when its first port accepts a connection, at the latest `closedPortMs` after its start; without ports at once.
// R3. The result of an earlier agent holds until a check says otherwise.

import { limits } from '../../src/lib/limits.ts';
import type { Check } from '../../src/model/services/health.ts';
import type { Probe } from './probe.ts';
import { paceOf, RepeatedCheck, type CheckTime } from './repeated-check.ts';
import { Results } from './results.ts';

export interface ReadinessOptions extends CheckTime {
  /** Undefined: R2. */
  readonly check: { readonly of: Check; readonly probe: Probe } | undefined;
  /** Of the first port; undefined without ports. */
  readonly portProbe: Probe | undefined;
  /** How long the process has run. */
  readonly ageMs: number;
  /** R3. Undefined: nobody has checked the process yet. */
  readonly isReady: boolean | undefined;
  /** See `RepeatedCheckOptions`. */
  readonly eagerMsMax?: (() => number) | undefined;
  /** `ready` or `failure` has changed. */
  readonly onChange: () => void;
}

const portTimeoutMs = 1_000;
/** For a check by message, which costs little: it reads what the program has sent. */
const messageEveryMs = 500;

export class Readiness {
  readonly #options: ReadinessOptions;
  #ready: boolean | undefined;
  #failure: string | undefined;
  /** While it is the same, the failure is, too: what a command writes may differ each time. */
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

  /** The last answer of a check that failed; undefined while it passes, and while none has failed. */
  get failure(): string | undefined {
    return this.#failure;
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  // R1
  #repeat({ of: check, probe }: NonNullable<ReadinessOptions['check']>): void {
    const { clock, fraction, isAwaited, eagerMsMax } = this.#options;
    const { timeoutMs, failures, successes, ...pace } = paceOf(check);
    const isMessage = check.message !== undefined;
    const everyMs = isMessage ? messageEveryMs : pace.everyMs;
    const results = new Results();
    const repeated = new RepeatedCheck({
      probe,
      clock,
      // Replicas that are found again together are not all asked at once.
      firstMs: this.#ready === undefined || this.#ready ? fraction() * everyMs : 0,
      everyMs,
      timeoutMs,
      isAwaited,
      eagerMsMax,
      isEager: () => this.#ready === false && results.passes === 0,
      onAnswer: (answer) => {
        results.add(answer);
        if (results.passes >= successes) {
          this.#change(true);
          if (isMessage) repeated.stop(); // It is sent once.
        } else if (results.failures >= failures) {
          this.#change(false, { words: answer.words, text: results.describeFailures(probe.subject) });
        }
      },
    });
    this.#stops.push(() => repeated.stop());
  }

  // R2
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
      onAnswer: ({ passed }) => passed && onReady(),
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
