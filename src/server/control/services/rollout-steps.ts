// The next steps of a service towards its spec: missing replicas start, and a new revision replaces the
// previous one.
// S1. An empty slot gets exactly one replica, whatever blocks the rollout, unless fallback.ts has taken the slot.
// S2. An old replica stops once the new one of its index is healthy. At most `surge` new replicas run next to
//     the old ones that they replace, and at most `unavailable` indexes lack a healthy replica because their
//     old one stopped first.
// S3. An old replica that holds the port or the capacity that its successor needs stops first, one index at a
//     time, regardless of `unavailable`. The same applies if two services wait for each other's capacity
//     (swap-deadlock.ts). Indexes without a serving replica come first.
// S4. Nothing more is replaced while the rollout is paused, has failed, or waits for its canary.
// S5. With `recreate`, all old replicas exit before a new one starts. An old replica with data, or on the host's
//     network, exits before its successor starts.
// S6. Whenever an old replica stops first, its successor is prepared beforehand (handover.ts).
// S7. A bound replica that waits for its node does not keep others from starting, but counts as missing for
//     the rollout.
// S8. An old replica that must exit first only because its image is still unknown stops at once, and alone. The rollout
//     then starts first, so a replica that serves next to it, or returns, stays.
// S9. The replicas on a node share the files that they write next to their source. Once a new one is ready to take those over, all
//     old ones on its node stop.

import { unreachable } from '../../../lib/assert.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { bindingOf, boundNode, isBoundElsewhere } from '../../../model/services/binding.ts';
import { isRecreated, mustEndFirst } from '../../../model/services/recreate.ts';
import { isHeld, isLive, isReady, isServing } from '../../../model/services/replica.ts';
import type { StopCause } from '../../../model/services/stop-cause.ts';
import { dataOfSpec } from '../../../model/services/written-data.ts';
import type { View } from '../../state/view.ts';
import { controlLimits } from '../limits.ts';
import { type ControlCommand, creation, stopping } from '../plan.ts';
import type { SchedulingPass } from '../scheduler/scheduler.ts';
import { handOver, hasHeld, heldCreation } from './handover.ts';
import type { RolloutProgress } from './rollout-progress.ts';
import { currentOf, type Obstacle, type Slot } from './slots.ts';
import { outlook, nodeBeingFreed } from './swap-deadlock.ts';

/** The input of every part of a service's plan. */
export interface Situation {
  readonly service: Service;
  readonly slots: readonly Slot[];
  readonly rollout: RolloutProgress;
  readonly view: View;
  readonly pass: SchedulingPass;
}

interface Planning extends Situation {
  /** A new replica has failed permanently: old replicas stay (S4). */
  readonly hasFailed: boolean;
  /** Old replicas whose successors already exist. */
  readonly succeeded: readonly Assignment[];
}

export interface Steps {
  readonly commands: readonly ControlCommand[];
  /** Replicas that fit no node, and for which no capacity is being freed. */
  readonly obstacles: readonly Obstacle[];
  /** The slots whose replica waits for capacity that others are releasing. */
  readonly waiting: readonly Slot[];
  /** Nothing is missing, in progress, or left to be replaced. */
  readonly isSteady: boolean;
}

/** The commands for one or more indexes. */
interface Step {
  readonly commands: readonly ControlCommand[];
  readonly obstacle?: Obstacle;
  readonly waiting?: Slot;
}

const none: Step = { commands: [] };

export function stepsFor(planning: Planning): Steps {
  const { service, slots, rollout } = planning;
  const commands: ControlCommand[] = [];
  /** Indexes in transition from their old replica to a healthy new one. */
  const moving = new Set<number>();
  const isEveryNode = service.spec.everyNode === true; // a full node blocks no other
  const obstacles: Obstacle[] = [];
  const waiting: Slot[] = [];
  /** A replica fit no node, so the following ones would not either. */
  let isFull = false;
  const take = (step: Step): void => {
    commands.push(...step.commands);
    if (step.obstacle !== undefined) obstacles.push(step.obstacle);
    if (step.waiting !== undefined) waiting.push(step.waiting);
  };
  for (const slot of slots) {
    if (commands.length >= controlLimits.controlCommandsMax) break; // the rest follow once these settle
    if (slot.current !== undefined) {
      if (!rollout.isHealthy(slot.current)) moving.add(slot.index);
      else if (
        rollout.hold !== 'paused' &&
        !isOnWrongNode(slot, service) &&
        !isSilent(slot.current, planning)
      )
        take(stops(slot.old, service, 'replaced')); // S2
      if (isOnWrongNode(slot, service) && !isHeld(slot.current))
        take(stops([slot.current], service, 'data-elsewhere'));
    } else if (!slot.old.some(isLive)) {
      const isBound = boundNode(service, slot.index) !== undefined; // S7
      const step: Step = isBound || !isFull ? fill(slot, planning) : none;
      isFull ||= !isBound && !isEveryNode && (step.obstacle !== undefined || step.waiting !== undefined);
      if (isBound || slot.isVacating || step.commands.length > 0) moving.add(slot.index);
      take(step);
    }
  }
  const left = slots.filter((slot) => slot.current === undefined && slot.old.some(isLive));
  const held = slots.filter(hasHeld).length;
  const others = moving.size - held;
  const isHalted = planning.hasFailed || rollout.hold !== undefined; // S4
  let next = none;
  if (left.length > 0 && !isHalted && commands.length < controlLimits.controlCommandsMax) {
    next = isRecreated(service) ? clear(left, planning) : replaceSome(left, moving, planning);
    take(next);
  }
  if (held > 0) {
    const isIncomplete = isRecreated(service) && (next.commands.length > 0 || next.obstacle !== undefined);
    const mayStop = !planning.hasFailed && rollout.hold !== 'paused' && !isIncomplete;
    const mayStopServing = others < Math.max(1, rollout.rules.unavailable);
    commands.push(...handOver({ ...planning, mayStop, mayStopServing }));
  }
  if (!planning.hasFailed && rollout.hold !== 'paused') {
    const stopped = new Set(
      commands.flatMap((one) => (one.kind === 'assignment.stop' ? one.assignmentId : [])),
    );
    const writers = awaitedWriters(planning).filter(({ metadata }) => !stopped.has(metadata.name));
    take(stops(writers, service, 'stop-first'));
  }
  const isSteady =
    moving.size === 0 && waiting.length === 0 && (left.length === 0 || rollout.hold !== undefined);
  return { commands, obstacles, waiting, isSteady };
}

/** The old replicas whose files a new one waits for (S9). */
function awaitedWriters({ service, slots, view }: Planning): readonly Assignment[] {
  const nodes = currentOf(slots)
    .filter(({ status }) => status.data?.written && status.state === 'starting' && status.pid === undefined)
    .map(({ spec }) => spec.node);
  if (nodes.length === 0) return [];
  return view
    .assignmentsOfService(service.metadata.name)
    .filter(
      (one) => isLive(one) && one.spec.revision !== service.status.revision && nodes.includes(one.spec.node),
    );
}

/** The new replica started on another node before the old one was bound. */
const isOnWrongNode = ({ current, old }: Slot, service: Service): boolean =>
  current !== undefined &&
  isBoundElsewhere(service, current.spec) &&
  old.some((one) => isLive(one) && !isBoundElsewhere(service, one.spec));

/** Its last report says that it is ready, but its node has lost contact since. */
const isSilent = (replica: Assignment, { view }: Planning): boolean =>
  isReady(replica) && !isServing(replica, view.nodes.get(replica.spec.node));

const isHeldCreation = (command: ControlCommand): boolean =>
  command.kind === 'assignment.create' && command.held === true;

const blockersOf = (index: number, { service, view }: Planning): readonly Assignment[] =>
  mustEndFirst(service, index, view.assignmentsOfService(service.metadata.name));

/** Whether replica `index` stops first whatever its image declares (S5, S8). */
const mustStopFirst = (service: Service, index: number): boolean =>
  isRecreated(service) ||
  service.spec.volumes !== undefined ||
  dataOfSpec(service.spec).length > 0 ||
  bindingOf(service, index) !== undefined;

const stops = (replicas: readonly Assignment[], service: Service, cause: StopCause): Step => ({
  commands: replicas.map((one) => stopping(one, service, cause)),
});

/** Gives an empty slot its replica, whatever blocks the rollout (S1). */
function fill(slot: Slot, planning: Planning): Step {
  const { service, pass, succeeded } = planning;
  const { index } = slot;
  if (blockersOf(index, planning).length > 0) return none; // S5
  const placement = pass.place(service, index, succeeded);
  if (placement.kind === 'placed') return { commands: [creation(service, index, placement.node)] };
  if (slot.isVacating) return { commands: [], waiting: slot };
  if (placement.lacksCapacity && outlook(service, slot, planning) !== 'never') {
    return { commands: [], waiting: slot };
  }
  return { commands: [], obstacle: { index, ...placement } };
}

/** S2: replaces as many of the slots `left` as allowed, and adds their indexes to `moving`. */
function replaceSome(left: readonly Slot[], moving: Set<number>, planning: Planning): Step {
  const { slots, rollout, view } = planning;
  const { surge, unavailable, canary } = rollout.rules;
  const isServed = ({ current, old }: Slot): boolean =>
    (current !== undefined && rollout.isHealthy(current)) ||
    old.some((one) => isServing(one, view.nodes.get(one.spec.node)));
  let surging = slots.filter(
    ({ current, old }) => current !== undefined && !isHeld(current) && old.some(isLive),
  ).length;
  let missing = slots.filter((slot) => hasHeld(slot) || !isServed(slot)).length;
  let untried = rollout.isCanary ? (canary?.replicas ?? 0) - (slots.length - left.length) : left.length;
  const commands: ControlCommand[] = [];
  const unserved = left.filter((slot) => !isServed(slot));
  for (const slot of new Set([...unserved, ...left])) {
    if (untried <= 0 || moving.size >= surge + unavailable) break;
    if (commands.length >= controlLimits.controlCommandsMax) break;
    const mayStop = !isServed(slot) || missing < unavailable;
    const step = replace(slot, planning, { mayStart: surging < surge, mayStop, isFirst: moving.size === 0 });
    if (step === none) continue; // a later slot that is not serving may still be replaced
    if (step.commands.length === 0) return { ...step, commands };
    if (step.commands.some((one) => one.kind === 'assignment.create' && !isHeldCreation(one))) surging += 1;
    else if (isServed(slot)) missing += 1;
    commands.push(...step.commands);
    moving.add(slot.index);
    untried -= 1;
  }
  return { commands };
}

/**
 * `mayStart`: a new replica may run next to the old one. `mayStop`: the old one may stop first. `isFirst`:
 * nothing else moves.
 */
function replace(
  slot: Slot,
  planning: Planning,
  {
    mayStart,
    mayStop,
    isFirst,
  }: { readonly mayStart: boolean; readonly mayStop: boolean; readonly isFirst: boolean },
): Step {
  const { service, pass, succeeded } = planning;
  const { index } = slot;
  const live = slot.old.filter(isLive);
  const blockers = blockersOf(index, planning);
  const isUnknownImage = blockers.length > 0 && !blockers.some(isReady) && !mustStopFirst(service, index);
  if (mayStart && isUnknownImage && pass.wouldPlace(service, index, live).kind === 'placed')
    return stops(blockers.filter(isLive), service, 'not-serving'); // S8
  if (mayStart && blockers.length === 0) {
    const placement = pass.place(service, index, [...live, ...succeeded]);
    if (placement.kind === 'placed') return { commands: [creation(service, index, placement.node)] };
    if (placement.isDeferred === true) return { commands: [], obstacle: { index, ...placement } };
  }
  return mayStop || (mayStart && isFirst) ? stopFirst(slot, live, planning) : none; // S3
}

/** Stops the old replicas before a new one starts (S5). */
function clear(left: readonly Slot[], planning: Planning): Step {
  const [first] = left;
  if (first === undefined) return none;
  const live = planning.slots.flatMap(({ old }) => old.filter(isLive));
  const step = stopFirst(first, live, planning);
  // Once a successor is held, the handover decides when the old replicas stop.
  return planning.slots.some(hasHeld) ? { ...step, commands: step.commands.filter(isHeldCreation) } : step;
}

/** If the successor in `slot` would fit without `live`, prepares it or stops `live`. */
function stopFirst(slot: Slot, live: readonly Assignment[], planning: Planning): Step {
  const { service, view, pass } = planning;
  const { index } = slot;
  const giveWay = (node: string | undefined): Step => {
    const held = node === undefined ? undefined : heldCreation(service, { index, node, old: live }, view); // S6
    return held === undefined ? stops(live, service, 'stop-first') : { commands: [held] };
  };
  const freed = pass.wouldPlace(service, index, live);
  if (freed.kind === 'placed') return giveWay(freed.node);
  const placement = pass.wouldPlace(service, index, []);
  if (placement.kind === 'placed') return none;
  const chances = placement.lacksCapacity ? outlook(service, slot, planning) : 'never';
  switch (chances) {
    case 'giveWay':
      return giveWay(nodeBeingFreed(service, slot, planning));
    case 'later':
      return { commands: [], waiting: slot };
    case 'never':
      return { commands: [], obstacle: { index, ...placement } };
    default:
      return unreachable(chances);
  }
}
