// Keeps the last good version (src/server/state/last-good.ts) running while a rollout has failed or is paused.
// F1. `status.fallback` records the state, before anything acts on it. So a failure outlives its replica, a stop and a new leader.
// F2. A recorded failure ends when its replica recovers or is tried on another node, and with a new revision. Until then
//     the rollout replaces nothing.
// F3. A missing replica starts with the last good version. So does one whose new revision fits no node, even before the deadline.
// F4. A successor that has failed or is held counts as missing, also one that the current revision has overtaken. It keeps trying,
//     unless it is in the way.
// F5. If a later revision has run on the data of a missing replica, that one waits for a user. Only a pause starts the new revision.
// F6. With `recreate`, two revisions never run side by side, so there is no fallback while a new replica serves.
// F7. Replicas of the last good version leave a drained node, one at a time. One that stops first waits for a trial (trials.ts).
//
// A change of `health`, `hooks`, `placement`, `dependsOn` or a dependency retries a failed rollout. There is no fallback with
// `restart: never` after it has finished, nor to a revision that was applied with zero replicas and never had a ready one. After a new
// image has failed on an app's data, an old replica that still runs is not restarted either.

import type { Assignment, Service } from '../../../model/objects.ts';
import { indexesOf } from '../../../model/scheduling/every-node.ts';
import { isBoundElsewhere, sharesData } from '../../../model/services/binding.ts';
import type { Fallback } from '../../../model/services/fallback-schema.ts';
import { isRecreated, mustEndFirst, runsAlone } from '../../../model/services/recreate.ts';
import { isHeld, isLive, isReady } from '../../../model/services/replica.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { type LastGood, lastGoodOf } from '../../state/last-good.ts';
import { revisionWithData } from '../../state/later-images.ts';
import { rowsOf } from '../../state/rows.ts';
import { same } from '../../state/same.ts';
import { type ControlCommand, creation, rolloutKey, stopping } from '../plan.ts';
import { preempt } from '../scheduler/preemption.ts';
import { awaited } from './dependencies.ts';
import { isMisplaced } from './relocation.ts';
import type { Situation } from './rollout-steps.ts';
import { setbackOf } from './setbacks.ts';
import { currentOf, isSettled, isStuck, type Obstacle, type Slot } from './slots.ts';
import { outlook } from './swap-deadlock.ts';
import { placeOnTrial, preparation, trialsOf } from './trials.ts';

export interface FallbackPlan {
  readonly commands: readonly ControlCommand[];
  readonly obstacles: readonly Obstacle[];
  /** The slots that are left to the rollout. */
  readonly slots: readonly Slot[];
}

interface Findings {
  /** Failed replicas that are tried on another node. */
  readonly retried?: readonly Assignment[];
  /** A dependency has failed. */
  readonly isBlocked?: boolean;
}

const lastGoodIn = ({ service, rollout, view }: Situation): LastGood | undefined =>
  rollout.isOver ? undefined : lastGoodOf(service, rowsOf(view));

/** F1: the command that updates `status.fallback`, or undefined if that is up to date. */
export function recordFallback(situation: Situation, findings: Findings): ControlCommand | undefined {
  const fallback = fallbackOf(situation, findings);
  if (same(fallback, situation.service.status.fallback)) return undefined;
  return { kind: 'rollout.fallback', ...rolloutKey(situation.service), ...(fallback && { fallback }) };
}

function fallbackOf(situation: Situation, { retried = [], isBlocked }: Findings): Fallback | undefined {
  const good = lastGoodIn(situation);
  if (good === undefined) return undefined;
  const failure = good.isRepeated ? undefined : failureOf(situation, retried);
  if (failure === undefined && isBlocked !== true && situation.rollout.hold !== 'paused') return undefined;
  const appRevision = revisionWithData(situation.service, rowsOf(situation.view));
  return {
    revision: good.service.status.revision,
    ...(indexesOf(situation.service).some(good.hasNewerData) && { hasNewerData: true }),
    ...(appRevision !== undefined && { appRevision }),
    ...(failure !== undefined && { failure }),
  };
}

const isPrepared = (one: Assignment): boolean => isHeld(one) && one.status.preparation === 'done';

/** The failure to record for the current revision, if any (F2). */
function failureOf(
  { service, slots, rollout, view }: Situation,
  retried: readonly Assignment[],
): Fallback['failure'] {
  const current = currentOf(slots);
  const known = service.status.fallback?.failure;
  const culprit = current.find(({ metadata }) => metadata.name === known?.replica);
  const hasEnded =
    culprit === undefined
      ? slots.length > 0 && current.filter(rollout.isHealthy).length === slots.length
      : rollout.isHealthy(culprit) ||
        retried.includes(culprit) ||
        (isPrepared(culprit) && !hasFailed(culprit));
  if (known !== undefined && !hasEnded) return known;
  const failed = current.find((one) => hasFailed(one) && !retried.includes(one));
  if (failed !== undefined)
    return { replica: failed.metadata.name, reason: 'ReplicaFailed', ...setbackOf(failed, view) };
  const late = current.find((one) => !isSettled(one) && !isPrepared(one) && !retried.includes(one));
  if (late === undefined || rollout.delay === undefined) return undefined;
  return { replica: late.metadata.name, reason: 'DeadlineExceeded', ...rollout.delay };
}

/** The commands for missing replicas. Requires that `status.fallback` is up to date. */
export function planFallback(situation: Situation): FallbackPlan {
  const { service, slots, view } = situation;
  const { fallback } = service.status;
  const good = lastGoodIn(situation);
  if (good === undefined || (isRecreated(service) && currentOf(slots).some(isReady)))
    return { commands: [], obstacles: [], slots }; // F6
  const missing = slots.filter((slot) =>
    fallback === undefined ? fitsNoNode(slot, good, situation) : isMissing(slot, fallback),
  );
  const startable = missing.filter(({ index }) => !good.hasNewerData(index));
  const waiting = missing.filter(({ current }) => current === undefined && fallback?.failure !== undefined); // F5
  const taken = new Set([...startable, ...waiting]);
  const rest = slots.filter((slot) => !taken.has(slot));
  if (awaited(good.service, view) !== undefined) return { commands: [], obstacles: [], slots: rest };
  const steps = startable.map((slot) => start(slot, good.service, situation));
  const moves = fallback !== undefined && missing.length === 0 ? move(good, situation) : [];
  const commands = [...steps.flatMap((step) => ('explanation' in step ? [] : step)), ...moves];
  // With `recreate`, every slot stops the same replicas.
  const distinct = new Map(
    commands.map((one) => [one.kind === 'assignment.stop' ? one.assignmentId : one, one]),
  );
  return {
    commands: [...distinct.values()],
    obstacles: steps.filter((step) => 'explanation' in step),
    slots: rest,
  };
}

const liveIn = ({ current, old }: Slot): readonly Assignment[] =>
  [...(current === undefined ? [] : [current]), ...old].filter(isLive);

/** Whether the slot has no live replica other than failed or held successors (F4). */
function isMissing(slot: Slot, { revision, failure }: Fallback): boolean {
  const isBroken = (one: Assignment): boolean =>
    one.metadata.name === failure?.replica ||
    (isStuck(one) && (failure !== undefined || one !== slot.current));
  return liveIn(slot).every(
    (one) => one.spec.revision > revision && (isHeld(one) || (!isSettled(one) && isBroken(one))),
  );
}

/** F3: the slot is empty, and only the last good version fits a node. */
function fitsNoNode(slot: Slot, good: LastGood, situation: Situation): boolean {
  const { service, view, pass } = situation;
  if (liveIn(slot).length > 0 || slot.isVacating) return false;
  const placement = pass.wouldPlace(service, slot.index, []);
  if (placement.kind === 'placed' || placement.isProvisional) return false;
  if (placement.lacksCapacity && outlook(service, slot, situation) !== 'never') return false;
  // The rollout has emptied the slot in order to preempt, and would stop the last good version again.
  if (preempt(service, { index: slot.index, own: [] }, { view, pass }) !== undefined) return false;
  return pass.wouldPlace(good.service, slot.index, []).kind === 'placed';
}

/** Starts a replica of `earlier` in `slot`, or stops those of later revisions that are in its way (F4). */
function start(
  slot: Slot,
  earlier: Service,
  { service, view, pass }: Situation,
  replaced?: Assignment,
): readonly ControlCommand[] | Obstacle {
  const { index } = slot;
  const { revision } = earlier.status;
  const successors = liveIn(slot).filter(({ spec }) => spec.revision > revision);
  const blockers = new Set([
    ...mustEndFirst(earlier, index, view.assignmentsOfService(service.metadata.name)),
    ...(runsAlone(service) ? successors : []),
  ]);
  if (blockers.size === 0 && !slot.isVacating) {
    const placement =
      placeOnTrial(earlier, index, { view, pass }) ?? pass.place(earlier, index, replaced && [replaced]);
    const fields = { fallback: revision, ...(replaced && { replaces: replaced.metadata.name }) };
    if (placement.kind === 'placed') return [{ ...creation(service, index, placement.node), ...fields }];
  }
  const leaving = [...new Set([...blockers, ...successors])];
  if (slot.isVacating || leaving.some(isReady)) return [];
  const placement = pass.wouldPlace(earlier, index, leaving);
  if (placement.kind === 'unplaced') return { index, ...placement };
  if (blockers.size === 0 && pass.wouldPlace(earlier, index, []).kind === 'placed') return []; // It waits for a better node.
  return leaving.filter(isLive).map((one) => stopping(one, service, 'not-serving'));
}

/** F7. The replica that is replaced stops by M5 of relocation.ts. */
function move(good: LastGood, situation: Situation): readonly ControlCommand[] {
  const { service, slots, view, pass } = situation;
  const earlier = good.service;
  const own = slots.flatMap(liveIn).filter(({ spec }) => spec.revision === earlier.status.revision);
  const replica = own.find((one) => isMisplaced(earlier, one, view) && !good.hasNewerData(one.spec.index));
  const slot = slots.find(({ index }) => index === replica?.spec.index);
  if (replica === undefined || slot === undefined || slots.some(({ isVacating }) => isVacating)) return [];
  if (own.some((one) => one.spec.successor !== undefined || (one !== replica && !isReady(one)))) return [];
  if (runsAlone(service) || sharesData(earlier, replica)) {
    const target =
      placeOnTrial(earlier, slot.index, situation) ?? pass.wouldPlace(earlier, slot.index, [replica]);
    if (target.kind === 'unplaced') return [];
    const replicas = [replica, ...trialsOf(service, slot.index, view)];
    const trials = isBoundElsewhere(service, replica.spec)
      ? undefined
      : preparation([service], { node: target.node, replicas }, view);
    return trials ?? [stopping(replica, service, 'stop-first')];
  }
  const step = start(slot, earlier, situation, replica);
  return 'explanation' in step ? [] : step;
}
