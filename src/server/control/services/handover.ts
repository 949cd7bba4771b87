// Stop-first replacement: the new replica is prepared on its node while the old one still runs.
//
// H1. The new replica is placed `held`: its agent fetches the image or the files, runs the build and keeps the data of its
//     volumes, but does not start it.
// H2. Old replicas stop only after their successors are prepared. With `recreate`, that means all successors.
// H3. An old replica that serves does not stop while the rollout's allowance is used up by other indexes, or the rollout is paused or has failed.
// H4. A held replica is released when its predecessors have ended. If its node lacks capacity by then, it is placed again.
// H5. A replica that has nothing to prepare, or whose agent cannot hold it, is placed after the old one has stopped.
// Apps and replicas of the last good version have no held successor when they move. Trials prepare their target (trials.ts).

import { hasOwnFiles } from '../../../model/manifest/workload-rules.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { misfitWhileHeld, freeCapacityOf } from '../../../model/scheduling/fit.ts';
import { isBoundElsewhere } from '../../../model/services/binding.ts';
import { isRecreated, lacksCapacity, predecessorsOf } from '../../../model/services/recreate.ts';
import { isHeld, isLive, isReady, isReserving } from '../../../model/services/replica.ts';
import type { View } from '../../state/view.ts';
import { type ControlCommand, type CreateCommand, creation, releasing, stopping } from '../plan.ts';
import type { Slot } from './slots.ts';

/**
 * H1, H5: the command that creates a held successor of `old` on `node`, or undefined if `old` simply stops.
 */
export function heldCreation(
  service: Service,
  {
    index,
    node: name,
    old,
  }: { readonly index: number; readonly node: string; readonly old: readonly Assignment[] },
  view: View,
): CreateCommand | undefined {
  const node = view.nodes.get(name);
  const needsPreparation =
    hasOwnFiles(service.spec) || (service.spec.volumes ?? service.spec.namedFiles) !== undefined;
  if (!needsPreparation || !old.some(isReserving) || node === undefined) return undefined;
  if (misfitWhileHeld(service, node, freeCapacityOf(node, view.assignmentsOfNode(name))) !== undefined)
    return undefined;
  return { ...creation(service, index, name), held: true };
}

export const hasHeld = ({ current }: Slot): boolean => current !== undefined && isHeld(current);

/** Its node must also be ready: the old replica must not stop for a successor that may never start. */
const isPrepared = ({ current }: Slot, { nodes }: View): boolean =>
  current?.status.preparation === 'done' && nodes.get(current.spec.node)?.status.state === 'ready';

interface Handover {
  readonly service: Service;
  readonly slots: readonly Slot[];
  readonly view: View;
  /** False while the rollout is paused, has failed, or has more successors to place first. */
  readonly mayStop: boolean;
  /** False while other indexes use up the allowance (H3). */
  readonly mayStopServing: boolean;
}

/** The next commands for the slots that have a held replica. */
export function handOver(handover: Handover): readonly ControlCommand[] {
  const { service, slots, view } = handover;
  const held = slots.filter(hasHeld);
  const siblings = view.assignmentsOfService(service.metadata.name);
  const releases = held.flatMap(({ current }) => {
    if (current === undefined) return [];
    if (isBoundElsewhere(service, current.spec)) return stopping(current, service, 'data-elsewhere');
    if (predecessorsOf(service, current, siblings).length > 0) return [];
    const node = view.nodes.get(current.spec.node);
    const fits =
      node !== undefined && !lacksCapacity(service, node, view.assignmentsOfNode(current.spec.node));
    return fits ? releasing(current, service) : stopping(current, service, 'not-serving'); // H4
  });
  const stops = vacated(held, handover).flatMap(({ old }) => old.filter(isLive));
  return [...stops.map((one) => stopping(one, service, 'stop-first')), ...releases];
}

/** H2, H3: the slots whose old replicas stop now. */
function vacated(
  held: readonly Slot[],
  { service, slots, view, mayStop, mayStopServing }: Handover,
): readonly Slot[] {
  if (!mayStop) return [];
  if (isRecreated(service)) return held.every((slot) => isPrepared(slot, view)) ? slots : [];
  return held.filter((slot) => isPrepared(slot, view) && (mayStopServing || !slot.old.some(isReady)));
}
