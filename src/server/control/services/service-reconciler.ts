// Compares a service with its spec, and returns the commands that reconcile the two.
// Pure: it reads the whole view. The same view gives the same commands, and a service that matches its spec
// gives none.
// V1. Each requested index gets one replica, and all others are stopped (rollout-steps.ts).
// V2. A replica whose program has exited permanently keeps its slot, so that it does not run a second time.
//     So does a replica that runs at most once and whose node went silent: it may have run.
// V3. A new revision replaces the previous one step by step (rollout-steps.ts), as far as its rules allow
//     (rollout-progress.ts).
// V4. A failed rollout reverts to the last complete revision, or stops where it is (rollout-turn.ts).
// V5. A replica that cannot start because of its node is tried on another one, and its node is avoided for a
//     while.
// V6. A replica moves if its placement no longer permits its node, the node is being drained, or it shares a
//     node with another replica despite `apart` (relocation.ts).
// V7. A replica that fits no node preempts services with a lower priority (preemption.ts).
// V8. The first replicas wait for the services that `dependsOn` names (dependencies.ts).
// V9. The conditions of a changed spec are applied before its first new replica. Creating one marks the spec
//     as observed, and readers would mistake the previous spec's conditions for those of this one.
// V10. Replicas that share a node are spread again after a node has returned (spreading.ts).
// V11. Models that do not fit together take turns (model-queue.ts).
// V12. A replica that serves does not stop for one that is only planned: after its node has returned (returns.ts), or
//      after a scale-down (excess.ts).
// V13. While a rollout has failed or is paused, missing replicas start with the last good version (fallback.ts).

import { limits } from '../../../lib/limits.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { failureOf, nodesUsable, nodesUsableType } from '../../../model/scheduling/avoidance.ts';
import { isEnded, isFaultOfNode, isLive } from '../../../model/services/replica.ts';
import { resumedMembers } from '../../../model/services/resumption.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { isAsleep } from '../../../model/services/sleep.ts';
import { isStopped } from '../../../model/services/updates.ts';
import type { View } from '../../state/view.ts';
import { type ControlCommand, stopping } from '../plan.ts';
import { claimOfApp } from '../scheduler/app-placement.ts';
import { preempt } from '../scheduler/preemption.ts';
import type { SchedulingPass } from '../scheduler/scheduler.ts';
import type { Claim } from '../scheduler/standings.ts';
import { awaited } from './dependencies.ts';
import { excessOf, withSurplus } from './excess.ts';
import { planFallback, recordFallback } from './fallback.ts';
import { hookSteps } from './hooks.ts';
import { waitForTurn } from './model-queue.ts';
import { idleOf, isMisplaced, relocate, replacedOf } from './relocation.ts';
import { awaitsReport, endOverlaps } from './returns.ts';
import { progressOf, type Sightings } from './rollout-progress.ts';
import { type Situation, type Steps, stepsFor } from './rollout-steps.ts';
import { failureBefore, turnOf } from './rollout-turn.ts';
import { type Findings, reportOn, reportQueued, reportStop, reportWait } from './service-conditions.ts';
import { currentOf, type Slot, slotsOf } from './slots.ts';
import { abandonSpread, planSpread } from './spreading.ts';
import { awaitsDependents } from './stop-order.ts';
import { nodeBeingFreed } from './swap-deadlock.ts';

export interface ServicePlan {
  readonly commands: readonly ControlCommand[];
  /** True if a replica fits no node, so the service should be planned again when a node changes. */
  readonly unplaced: boolean;
  /** Capacity that a replica waits for. */
  readonly claim?: Claim | undefined;
  /** When to plan again even if the state is unchanged, in milliseconds since 1970. */
  readonly requeueAtMs?: number | undefined;
}

/**
 * Plans the service `name`, and records its placements in `pass`. `ledSinceMs`: when this peer became the
 * leader, in milliseconds since 1970. A deleted service needs nothing: the entry that deleted it asked its
 * replicas to stop.
 */
export function reconcileService(
  name: string,
  {
    view,
    pass,
    ledSinceMs,
    sightings,
  }: {
    readonly view: View;
    readonly pass: SchedulingPass;
    readonly ledSinceMs: number;
    readonly sightings: Sightings;
  },
): ServicePlan {
  const service = view.services.get(name);
  if (service === undefined) {
    sightings.delete(name);
    return { commands: [], unplaced: false };
  }
  const assignments = view.assignmentsOfService(name);
  const slots = slotsOf(service, assignments);
  const unwanted = (): readonly ControlCommand[] =>
    excessOf({ service, slots, view, pass }).map((one) => stopping(one, service, 'unwanted'));
  if (isStopped(service)) {
    const stops = unwanted();
    const claim = claimUntilResumed(service, assignments);
    if (stops.length > 0 && awaitsDependents(service, view, pass.wallMs))
      return {
        commands: reportStop(service),
        unplaced: true,
        requeueAtMs: pass.wallMs + limits.controlTickMs,
        claim,
      };
    return { commands: [...stops, ...reportStop(service)], unplaced: false, claim };
  }
  if (awaitsReport(assignments, view)) return { commands: [], unplaced: true }; // V12
  const overlaps = endOverlaps(service, assignments, view);
  if (overlaps.length > 0) return { commands: overlaps, unplaced: false };
  const excess = isAsleep(service.spec) ? [] : unwanted(); // Z3 of scale-to-zero.ts
  const rollout = progressOf({ service, slots, view, wallMs: pass.wallMs, ledSinceMs, sightings });
  const situation = { service, slots, rollout, view, pass };
  const wait = planWait(situation);
  if (wait !== undefined)
    return {
      ...wait,
      commands: [...excess, ...wait.commands],
      claim: claimUntilResumed(service, assignments),
    };
  return planReplicas(situation, excess);
}

/** Keeps the capacity of a service that an update has stopped from others, until it has replicas again. An app claims for its members. */
function claimUntilResumed(service: Service, assignments: readonly Assignment[]): Claim | undefined {
  const { spec, status } = service;
  const node = status.volumes?.[0]?.node ?? status.resumesOn?.[0];
  if (status.resumesOn === undefined || spec.app !== undefined || node === undefined) return undefined;
  return claimOfApp({ name: '', members: [service], replicas: isStopped(service) ? [] : assignments }, node);
}

/** The plan of a service whose replicas may start. `excess`: the stops of those that it does not ask for. */
function planReplicas(situation: Situation, excess: readonly ControlCommand[]): ServicePlan {
  const { service, slots, rollout, view, pass } = situation;
  const current = currentOf(slots);
  const retried = retriesElsewhere(service, current.filter(isFaultOfNode), pass);
  const changing = slots.filter(({ old }) => old.length > 0);
  const { requeueAtMs } = rollout;
  const failed = current.filter((one) => hasFailed(one) && !retried.includes(one));
  const turn =
    abandonSpread(situation) ??
    turnOf({ service, rollout, failed, view }) ??
    recordFallback(situation, { retried });
  if (turn !== undefined) return { commands: [turn], unplaced: false, requeueAtMs };
  const crowded = crowdedOf(service, current);
  const misplaced = current.filter(
    (one) => !retried.includes(one) && (crowded.includes(one) || isMisplaced(service, one, view)),
  );
  const succeeded = changing.flatMap(({ current, old }) => (current === undefined ? [] : old.filter(isLive)));
  const fallback = planFallback(situation); // V13
  const isFailed = failed.length > 0 || service.status.fallback?.failure !== undefined;
  const rolled = withSurplus(fallback.slots, situation); // V12
  const rolling = stepsFor({ ...situation, slots: rolled, hasFailed: isFailed, succeeded });
  const isSteady = rolling.isSteady && fallback.slots.length === slots.length;
  const move = isSteady ? relocate({ service, misplaced, view, pass }) : undefined; // V6
  const spread = planSpread(situation, excess.length + misplaced.length === 0); // V10
  const planned = {
    commands: [...fallback.commands, ...rolling.commands, ...(move?.commands ?? []), ...spread.commands],
    obstacles: [...rolling.obstacles, ...(move?.obstacle === undefined ? [] : [move.obstacle])],
    waiting: rolling.waiting,
  };
  const steps = withPreemption(service, slots, { steps: planned, view, pass });
  const hooks = hookSteps(service, view);
  const conditions = reportOn(service, slots, {
    obstacle: fallback.obstacles[0] ?? steps.obstacles[0],
    misplaced,
    view,
    retried,
    usable: usableNodes(service, retried, pass),
    started: hooks.started,
    spread: spread.warning,
    hasResumed: resumedMembers(service, () => view.services.values()).length > 0,
    rollout,
    revertedFor: failureBefore(service, rollout, view),
  });
  const idle = [...retried, ...idleOf({ service, misplaced, pass })]; // V5, V6
  const stops = [
    ...excess,
    ...idle.map((one) => stopping(one, service, 'not-serving')),
    ...replacedOf(service, changing, view).map((one) => stopping(one, service, 'replaced')),
  ];
  const commands = inOrder(service, { stops, steps: steps.commands, conditions }, retried.length > 0);
  return {
    commands: [...commands, ...hooks.commands],
    unplaced:
      steps.obstacles.length + steps.waiting.length > 0 ||
      steps.claim !== undefined ||
      service.status.fallback !== undefined,
    requeueAtMs,
    claim: steps.claim ?? claimOf(service, steps.waiting, { view, pass }),
  };
}

/** V8, V11. Undefined if replicas may start. */
function planWait(situation: Situation): ServicePlan | undefined {
  const { service, slots, view } = situation;
  const { wallMs } = situation.pass;
  const earlier = awaited(service, view);
  const wait = earlier ?? (slots.length === 0 ? undefined : situation.pass.waitForHome(service));
  const again = earlier === undefined && { requeueAtMs: wallMs + limits.controlTickMs };
  if (wait === 'searching') return { commands: [], unplaced: true, ...again };
  if (wait !== undefined) {
    const turn = recordFallback(situation, { isBlocked: wait.failure !== undefined });
    if (turn !== undefined) return { commands: [turn], unplaced: true };
    const fallback = service.status.fallback === undefined ? [] : planFallback(situation).commands; // V13
    const replaced = replacedOf(service, slots, view).map((one) => stopping(one, service, 'replaced'));
    return { commands: [...reportWait(service, wait), ...replaced, ...fallback], unplaced: true, ...again };
  }
  const message = waitForTurn(service, view, wallMs);
  if (message === undefined) return undefined;
  // The queue also moves when no capacity is freed, such as when a model ahead is deleted.
  return {
    commands: reportQueued(service, message),
    unplaced: true,
    requeueAtMs: wallMs + limits.controlTickMs,
  };
}

function inOrder(
  { metadata, status }: Service,
  { stops, steps, conditions }: Readonly<Record<'stops' | 'steps' | 'conditions', readonly ControlCommand[]>>,
  isRetrying: boolean,
): readonly ControlCommand[] {
  // Stopping a failed replica deletes its row, so what it showed about its node is recorded first.
  if (isRetrying) return [...conditions, ...stops, ...steps];
  const isChanged = status.observedGeneration > 0 && status.observedGeneration < metadata.generation;
  return isChanged ? [...stops, ...conditions, ...steps] : [...stops, ...steps, ...conditions]; // V9
}

type Planned = Omit<Steps, 'isSteady'>;

/** Adds a preemption for a replica that fits no node (V7). */
function withPreemption(
  service: Service,
  slots: readonly Slot[],
  { steps, view, pass }: { readonly steps: Planned; readonly view: View; readonly pass: SchedulingPass },
): Planned & { readonly claim?: Claim } {
  if (steps.commands.some(({ kind }) => kind === 'assignment.stop')) return steps; // the capacity that it frees may be enough
  for (const { index, isProvisional } of steps.obstacles) {
    const own = replacedIn(slots, index);
    const preemption = isProvisional ? undefined : preempt(service, { index, own }, { view, pass });
    if (preemption === undefined) continue;
    const { node, commands } = preemption;
    return {
      commands: [...steps.commands, ...commands],
      obstacles: [],
      waiting: steps.waiting,
      claim: { service, node },
    };
  }
  return steps;
}

/** Where the first of the `waiting` replicas will find capacity. */
function claimOf(
  service: Service,
  waiting: readonly Slot[],
  planning: { readonly view: View; readonly pass: SchedulingPass },
): Claim | undefined {
  for (const slot of waiting) {
    const node = nodeBeingFreed(service, slot, planning);
    if (node !== undefined) return { service, node };
  }
  return undefined;
}

/** The assignments that leave when replica `index` is placed again. */
function replacedIn(slots: readonly Slot[], index: number): readonly Assignment[] {
  const slot = slots.find((one) => one.index === index);
  return [...(slot?.current === undefined ? [] : [slot.current]), ...(slot?.old ?? [])].filter(isLive);
}

/** V5: the failed replicas that fit another node. */
function retriesElsewhere(
  service: Service,
  failed: readonly Assignment[],
  pass: SchedulingPass,
): readonly Assignment[] {
  const avoided = new Set(pass.avoided(service).keys());
  return failed.filter((one) => {
    const { index, node } = one.spec;
    if (!avoided.has(node) && avoided.size >= limits.nodesAvoidedMax) return false;
    if (pass.wouldPlace(service, index, [one]).kind === 'unplaced') return false;
    avoided.add(node);
    return true;
  });
}

/**
 * The condition about the nodes that `service` avoids; undefined if it avoids none and had no such condition.
 */
function usableNodes(
  service: Service,
  retried: readonly Assignment[],
  pass: SchedulingPass,
): Findings['usable'] {
  const avoided = new Map(pass.avoided(service));
  const untilMs = pass.wallMs + limits.nodeAvoidMs;
  for (const one of retried)
    avoided.set(one.spec.node, { node: one.spec.node, untilMs, failure: failureOf(one) });
  const hasCondition = service.status.conditions.some(({ type }) => type === nodesUsableType);
  return avoided.size > 0 || hasCondition ? nodesUsable(service, avoided.values()) : undefined;
}

/** V6: for an `apart` service, all but the first replica on each node; `current` is in index order. */
function crowdedOf({ spec }: Service, current: readonly Assignment[]): readonly Assignment[] {
  if (spec.placement.apart !== true) return [];
  const nodes = new Set<string>();
  return current.filter((one) => {
    const { node, workload } = one.spec;
    if (isEnded(one)) return false;
    const isCrowded = nodes.has(node) && workload.restart !== 'never';
    nodes.add(node);
    return isCrowded;
  });
}
