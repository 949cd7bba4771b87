// The health of one process of a replica: what the agent reports, and when it restarts the process.
//
// H1. The agent resumes from an earlier agent's results.
// H2. Changed checks apply at once. A changed liveness check gets a full start period for its first success, so that a mistake in
//     a manifest does not kill running replicas within seconds.
// H3. Only changes are reported. The reason why a replica is unready may change often, so it is reported `explainMs` after the
//     last report.
// H4. An image's HEALTHCHECK applies if the manifest has no check. It is the ready check, and a replica that fails it after
//     passing it is restarted, as in Swarm. One that has never passed is only unready, as in Docker: it may be recovering a
//     database.
// H5. A model server has a default ready check and a longer start period, because loading takes minutes. The check replaces that of
//     its image, which assumes a fixed port.
// H6. A fault of its network makes a replica unready, whatever its checks say. It restarts nothing, and is not saved.

import { isDeepStrictEqual } from 'node:util';
import { type Check, type Health, startSecondsDefault } from '../../src/model/services/health.ts';
import type { ImageCheck } from '../runtimes/runtime.ts';
import { Liveness } from './liveness.ts';
import type { Probe } from './probe.ts';
import { Readiness } from './readiness.ts';
import type { CheckTime } from './repeated-check.ts';

/** Saved for the next agent. */
export interface KnownHealth {
  /** Undefined if no agent has checked the process yet. */
  readonly ready: boolean | undefined;
  /** Its live check has passed. */
  readonly hasLived: boolean;
}

export interface HealthReport {
  readonly ready: boolean | undefined;
  /** Why it is not ready: which check failed, and how. */
  readonly failure: string | undefined;
  /** It is unready, although it was ready before or its start period is over. */
  readonly isOverdue: boolean;
}

export interface ReplicaHealthOptions extends CheckTime {
  /** Undefined if the process cannot be probed this way. */
  readonly probeOf: (check: Check) => Probe | undefined;
  /** Probes the first port. Undefined without ports. */
  readonly portProbe: Probe | undefined;
  /** H5. Undefined for other programs. */
  readonly modelProbe?: Probe | undefined;
  /** The image's HEALTHCHECK applies if the manifest has no check (H4). */
  readonly imageCheck?: ImageCheck | undefined;
  /** How long the process has run. */
  readonly ageMs: number;
  readonly known: KnownHealth;
  readonly onReport: () => void;
  readonly onKnown: (known: KnownHealth) => void;
  /** The process must be restarted. Called once, with a description of the failure. */
  readonly onUnhealthy: (message: string) => void;
}

/** H5. A busy server may respond slowly. */
const modelCheck: Check = { timeoutSeconds: 30 };
const modelStartSeconds = 300;

const explainMs = 10_000;
/** The longest pause of an image's check while a replica starts, in milliseconds; Docker's default start interval. */
const imageStartEveryMs = 5_000;

const named = (probe: Probe, subject: string): Probe => ({
  subject,
  ask: (settle) => probe.ask(settle),
  close: () => probe.close?.(),
});

export class ReplicaHealth {
  readonly #options: ReplicaHealthOptions;
  readonly #startedMs: number;
  #health: Health;
  #readiness: Readiness;
  #liveness: Liveness | undefined;
  #hasLived: boolean;
  #wasReady: boolean;
  #pathFault: string | undefined;
  #reported: HealthReport;
  #reportedMs: number;
  readonly #cancels = new Map<'explain' | 'overdue', () => void>();

  constructor(health: Health | undefined, options: ReplicaHealthOptions) {
    const { clock, ageMs, known } = options;
    this.#options = options;
    this.#reportedMs = clock.monotonicMs();
    this.#startedMs = this.#reportedMs - ageMs;
    this.#health = health ?? {};
    this.#hasLived = known.hasLived;
    this.#readiness = this.#checkReady(known.ready);
    this.#wasReady = this.#readiness.ready !== false;
    this.#liveness = this.#checkLive(this.#startedMs);
    this.#reported = this.report;
    this.#reportKnown();
    this.#awaitStart();
  }

  get report(): HealthReport {
    if (this.#pathFault !== undefined) return { ready: false, failure: this.#pathFault, isOverdue: true }; // H6
    const { ready, failure } = this.#readiness;
    const hadTime = this.#wasReady || this.#options.clock.monotonicMs() >= this.#startedMs + this.#startMs;
    return { ready, failure, isOverdue: ready === false && failure !== undefined && hadTime };
  }

  /** False if the liveness check may soon cause a restart. */
  get isStable(): boolean {
    return this.#liveness?.isPassing ?? true;
  }

  // H2
  change(health: Health = {}): void {
    const before = this.#health;
    if (isDeepStrictEqual(before, health)) return;
    const imageCheck = this.#imageCheck;
    this.#health = health;
    if (!isDeepStrictEqual(before.ready, health.ready) || imageCheck !== this.#imageCheck) {
      this.#readiness.stop();
      this.#readiness = this.#checkReady(this.#readiness.ready);
    }
    const isNewCheck = !isDeepStrictEqual(before.live, health.live);
    if (isNewCheck || imageCheck !== this.#imageCheck) this.#hasLived = false;
    this.#liveness?.stop();
    this.#liveness = this.#checkLive(isNewCheck ? this.#options.clock.monotonicMs() : this.#startedMs);
    this.#awaitStart();
    this.#onChange();
  }

  setPathFault(fault: string | undefined): void {
    if (fault === this.#pathFault) return;
    this.#pathFault = fault;
    this.#onChange();
  }

  stop(): void {
    this.#readiness.stop();
    this.#liveness?.stop();
    for (const cancel of this.#cancels.values()) cancel();
  }

  get #startMs(): number {
    const ofProgram = this.#options.modelProbe ? modelStartSeconds : (this.#imageCheck?.startSeconds ?? 0);
    return (this.#health.startSeconds ?? Math.max(startSecondsDefault, ofProgram)) * 1_000;
  }

  get #imageCheck(): ImageCheck | undefined {
    const { ready, live } = this.#health;
    return (ready ?? live ?? this.#options.modelProbe) === undefined ? this.#options.imageCheck : undefined;
  }

  #checkReady(isReady: boolean | undefined): Readiness {
    const { clock, fraction, isAwaited, pausedTime, probeOf, portProbe, modelProbe } = this.#options;
    const ofImage = this.#imageCheck?.check;
    const of = this.#health.ready ?? ofImage;
    const found = of && probeOf(of);
    const probe = found && ofImage ? named(found, "the image's HEALTHCHECK") : found;
    const isStarting = (): boolean => clock.monotonicMs() < this.#startedMs + this.#startMs;
    return new Readiness({
      clock,
      fraction,
      isAwaited,
      pausedTime,
      check: of === undefined ? modelProbe && { of: modelCheck, probe: modelProbe } : probe && { of, probe },
      portProbe,
      ageMs: clock.monotonicMs() - this.#startedMs,
      isReady,
      eagerMsMax: ofImage && (() => (isStarting() ? imageStartEveryMs : Number.POSITIVE_INFINITY)),
      onChange: () => (ofImage === undefined ? this.#onChange() : this.#onImageCheck()),
    });
  }

  /** Restarts a replica that fails the check of its image only if it has passed before (H4). */
  #onImageCheck(): void {
    const { ready, failure } = this.#readiness;
    if (ready === true) this.#hasLived = true;
    if (!this.#hasLived || failure === undefined) {
      this.#onChange();
      return;
    }
    this.stop();
    this.#options.onUnhealthy(failure);
  }

  /** `sinceMs` is the beginning of the start period. */
  #checkLive(sinceMs: number): Liveness | undefined {
    const { clock, fraction, pausedTime, probeOf, onUnhealthy } = this.#options;
    const check = this.#health.live;
    const probe = check && probeOf(check);
    if (check === undefined || probe === undefined) return undefined;
    return new Liveness({
      clock,
      fraction,
      pausedTime,
      check,
      probe,
      hasPassed: this.#hasLived,
      countsFromMs: sinceMs + this.#startMs,
      onFirstPass: () => {
        this.#hasLived = true;
        this.#reportKnown();
      },
      onFailed: (message) => {
        this.stop();
        onUnhealthy(message);
      },
    });
  }

  /** Reports a replica that is still unready at the end of its start period. */
  #awaitStart(): void {
    const leftMs = this.#startedMs + this.#startMs - this.#options.clock.monotonicMs();
    if (leftMs <= 0 || this.#readiness.ready === true) return;
    this.#after('overdue', leftMs, () => {
      this.#awaitStart(); // timers of Node may be a fraction of a millisecond early
      this.#onChange();
    });
  }

  /** Reports a change of state at once, and a new reason only after `explainMs` (H3). */
  #onChange(): void {
    const report = this.report;
    if (report.ready !== this.#reported.ready || report.isOverdue !== this.#reported.isOverdue)
      return this.#report();
    if (report.failure === this.#reported.failure) return;
    const leftMs = this.#reportedMs + explainMs - this.#options.clock.monotonicMs();
    this.#after('explain', Math.max(0, leftMs), () => this.#report());
  }

  #report(): void {
    const before = this.#reported;
    this.#reported = this.report;
    this.#reportedMs = this.#options.clock.monotonicMs();
    if (isDeepStrictEqual(before, this.#reported)) return;
    if (this.#reported.ready === true) {
      this.#wasReady = true;
      this.#cancels.get('overdue')?.();
    }
    if (this.#reported.ready !== before.ready) this.#reportKnown();
    this.#options.onReport();
  }

  #reportKnown(): void {
    this.#options.onKnown({ ready: this.#readiness.ready, hasLived: this.#hasLived });
  }

  #after(what: 'explain' | 'overdue', delayMs: number, callback: () => void): void {
    this.#cancels.get(what)?.();
    this.#cancels.set(what, this.#options.clock.after(delayMs, callback));
  }
}
