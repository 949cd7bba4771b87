// The leader's controller for updates (schema.ts). On each tick, it does or awaits the work of the current
// step of each update, and then proposes `update.advance` or `update.fail`. It owns only timers and calls in
// flight, so a new leader repeats the current step.

import { unreachable } from '../../lib/assert.ts';
import { isOrionError, passingCodes } from '../../lib/errors.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import type { CommandBody } from '../../model/command.ts';
import { deadlineOfUpdate } from '../../model/holds/deadline.ts';
import { restoreAttemptNumber, restoreIdOf } from '../../model/holds/undo-restores.ts';
import type { UpdateRun } from '../../model/services/update-schema.ts';
import { activeUpdate, updateActivity } from '../../model/services/updates.ts';
import { secondsText } from '../../model/volumes/ages.ts';
import type { Controller } from '../../server/control/leader-loop.ts';
import { awaitedLease } from '../../server/state/lease-successors.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { RowChange } from '../../server/state/view.ts';
import { type ConditionTimer, startupVerdict } from './control/verdict.ts';
import { groupsOfApp, planRestore } from './control/way-back.ts';
import { obstacleInVersions } from './later-data.ts';
import { updateLimits } from './limits.ts';
import { type Failure, Preparation, type PreparationParts } from './preparation.ts';
import { appIn } from './state/facts.ts';
import { interruptionReason } from './state/obstacles.ts';
import { replicasLeft } from './state/replicas.ts';

/** The result of a step. `waits` means that the next tick evaluates it again. */
type Outcome = 'done' | 'waits' | (Failure & { readonly staysStopped?: true });

/** This leader's in-memory state for one step of one update. */
interface StepAttempt {
  readonly step: string;
  readonly ended: AbortController;
  /** When this leader first saw the step, in monotonic milliseconds. */
  readonly sinceMs: number;
  /** For each condition, the time since which it has been true. */
  timers: ReadonlyMap<string, number>;
  isBusy: boolean;
}

export class UpdateController implements Controller {
  readonly #parts: PreparationParts & { readonly onError: (error: unknown) => void };
  readonly #attempts = new Map<string, StepAttempt>();
  #term = 0;
  /** False once a tick has found no update, so that an idle cluster reads no service. */
  #mayHaveUpdates = true;

  constructor(parts: PreparationParts & { readonly onError: (error: unknown) => void }) {
    this.#parts = parts;
  }

  start(term: number): void {
    this.stop();
    this.#term = term;
    this.#mayHaveUpdates = true;
  }

  stop(): void {
    this.#abortOtherAttempts(new Set());
  }

  onChanges(changes: readonly RowChange[]): void {
    this.#mayHaveUpdates ||= changes.some(
      ({ after }) => after?.kind === 'Service' && activeUpdate(after) !== undefined,
    );
  }

  tick(): void {
    if (!this.#mayHaveUpdates) return;
    const { view, clock } = this.#parts;
    const keys = new Set<string>();
    for (const service of view.services.values()) {
      const run = activeUpdate(service);
      if (run === undefined) continue;
      const app = appIn(rowsOf(view), appNameOf(service));
      if (app === undefined) continue;
      const step = [run.id, run.step, run.isUndo].join();
      const { sinceMs = clock.monotonicMs() } =
        [...this.#attempts.values()].find((one) => one.step === step) ?? {};
      // An interruption ends the calls in flight.
      const interruption = interruptionReason(app) ?? stepTimeout(app, run, clock.monotonicMs() - sinceMs);
      const key = [step, interruption].join();
      if (keys.has(key)) continue;
      keys.add(key);
      const stepAttempt = this.#attempts.get(key) ?? {
        step,
        sinceMs,
        ended: new AbortController(),
        timers: new Map(),
        isBusy: false,
      };
      this.#attempts.set(key, stepAttempt);
      if (!stepAttempt.isBusy) void this.#continue(app, run, stepAttempt, interruption);
    }
    this.#abortOtherAttempts(keys);
    this.#mayHaveUpdates = keys.size > 0;
  }

  #abortOtherAttempts(kept: ReadonlySet<string>): void {
    for (const [key, { ended }] of this.#attempts) {
      if (kept.has(key)) continue;
      ended.abort();
      this.#attempts.delete(key);
    }
  }

  async #continue(
    app: AppMembers,
    run: UpdateRun,
    stepAttempt: StepAttempt,
    interruption: string | undefined,
  ): Promise<void> {
    const { clock, propose, onError } = this.#parts;
    const [term, { signal }, earlier] = [this.#term, stepAttempt.ended, stepAttempt.timers];
    const timers = new Map<string, number>();
    const lastedMs: ConditionTimer = (condition) => {
      timers.set(condition, earlier.get(condition) ?? clock.monotonicMs());
      return clock.monotonicMs() - (timers.get(condition) ?? 0);
    };
    const atStep = { fence: { term }, id: run.id, step: run.step };
    Object.assign(stepAttempt, { timers, isBusy: true });
    try {
      const outcome =
        interruption !== undefined
          ? { message: interruption }
          : await this.#runStep(app, run, lastedMs, signal);
      if (outcome === 'waits' || signal.aborted) return;
      const command: CommandBody =
        outcome === 'done'
          ? { kind: 'update.advance', ...atStep }
          : { kind: 'update.fail', ...atStep, ...outcome };
      const { result } = await propose(term, command);
      // The earlier revision cannot run any more.
      if (result.kind === 'refused' && result.code !== 'STALE')
        await propose(term, {
          kind: 'update.fail',
          ...atStep,
          message: result.message,
          ...(run.step === 'restoring' && { staysStopped: true }),
        });
    } catch (error) {
      if (!signal.aborted && !isOrionError(error, ...passingCodes)) onError(error);
    } finally {
      stepAttempt.isBusy = false;
    }
  }

  async #runStep(
    app: AppMembers,
    run: UpdateRun,
    lastedMs: ConditionTimer,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const { view } = this.#parts;
    const { step, keptAt, skipsTrial = false } = run;
    const preparation = new Preparation(this.#parts, app, this.#term, signal);
    switch (step) {
      case 'preparing':
        return (
          (await (run.isUndo === true ? preparation.prepareUndo(keptAt) : preparation.prepare(skipsTrial))) ??
          'done'
        );
      case 'stopping': {
        const [left] = replicasLeft(rowsOf(view), app);
        const { totalMs = 0 } = deadlineOfUpdate(step, app);
        // A lost replica may run on until its lease ends.
        const isLeased = app.services.some((one) => awaitedLease(one, undefined, rowsOf(view)) !== undefined);
        if (left === undefined) return isLeased ? 'waits' : 'done';
        return lastedMs(step) > totalMs
          ? { message: `${left.spec.service} did not end on ${left.spec.node}` }
          : 'waits';
      }
      case 'keeping':
        return (keptAt === undefined ? undefined : await preparation.keep(keptAt)) ?? 'done';
      case 'restoring':
        return keptAt === undefined ? 'done' : this.#restore(app, { ...run, keptAt }, lastedMs);
      case 'starting': {
        const verdict = startupVerdict(view, app, lastedMs);
        if (typeof verdict === 'object') return { message: verdict.failure };
        return verdict === 'works' ? 'done' : 'waits';
      }
      default:
        return unreachable(step);
    }
  }

  /**
   * Restores one group of volumes after the other. The id of each attempt includes its number, so the
   * volumes' results show the progress, also to a new leader.
   */
  async #restore(
    app: AppMembers,
    run: UpdateRun & { readonly keptAt: string },
    lastedMs: ConditionTimer,
  ): Promise<Outcome> {
    const { view, propose } = this.#parts;
    const groups = groupsOfApp(view, app).map((group) => {
      const results = group.volumes.flatMap(({ status }) => status.results ?? []);
      return { group, last: results.find(({ id }) => restoreAttemptNumber(run.id, id) !== undefined) };
    });
    if (groups.some(({ group }) => group.volumes.some(({ status }) => status.operation))) return 'waits';
    const left = groups.filter(({ last }) => last === undefined || last.error !== undefined);
    const failure = (message: string): Outcome => ({
      message,
      ...(left.length < groups.length && { staysStopped: true }),
    });
    const plans = left.map(({ group }) => planRestore(this.#parts, group, run.keptAt, app.name));
    const at = plans.findIndex((one) => one !== undefined);
    const [plan, { last } = {}] = [plans.find((one) => typeof one === 'string') ?? plans[at], left[at]];
    if (plan === undefined) return 'done';
    const attempt = (restoreAttemptNumber(run.id, last?.id ?? '') ?? 0) + 1;
    if (attempt > updateLimits.restoreAttemptsMax) return failure(last?.error ?? '');
    let obstacle = typeof plan === 'string' ? plan : undefined;
    // A node may have left since a user's undo was prepared. A failed update has kept its data itself, only once.
    if (typeof plan === 'object' && run.failure === undefined)
      obstacle = await obstacleInVersions(this.#parts, app, plan);
    if (typeof plan === 'object' && obstacle === undefined) {
      const { result } = await propose(this.#term, {
        kind: 'volume.begin',
        id: restoreIdOf(run.id, attempt),
        ...plan.request,
      });
      if (result.kind === 'refused') obstacle = result.message;
    }
    return obstacle !== undefined && lastedMs('blocked') > updateLimits.keeperMs
      ? failure(obstacle)
      : 'waits';
  }
}

/**
 * The failure message if the step has exceeded its time limit. `stopping` has a check of its own, which names
 * the replica and also waits for leases.
 */
function stepTimeout(app: AppMembers, run: UpdateRun, inStepMs: number): string | undefined {
  const { totalMs = Infinity } = run.step === 'stopping' ? {} : deadlineOfUpdate(run.step, app);
  return inStepMs > totalMs
    ? `${updateActivity(run)} took more than ${secondsText(totalMs / 1_000)}`
    : undefined;
}
