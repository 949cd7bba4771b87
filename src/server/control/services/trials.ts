// Plans the trials of planned moves (src/model/services/trials.ts).

import { limits } from '../../../lib/limits.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { boundNode } from '../../../model/services/binding.ts';
import { isReserving, isTrial } from '../../../model/services/replica.ts';
import { isDoneTrial, isFailedTrial, trialsOn } from '../../../model/services/trials.ts';
import { rowsOf } from '../../state/rows.ts';
import { trialFor, versionToStart } from '../../state/trials.ts';
import type { View } from '../../state/view.ts';
import { type ControlCommand, creation } from '../plan.ts';
import type { Placement, SchedulingPass } from '../scheduler/scheduler.ts';
import { isMisplaced } from './relocation.ts';

/**
 * The commands that prepare `node` for `services`, possibly none while it is at work. Undefined once their replicas may stop.
 * `replicas`: those that leave, and their trials.
 */
export function preparation(
  services: readonly Service[],
  { node, replicas }: { readonly node: string; readonly replicas: readonly Assignment[] },
  view: View,
): readonly ControlCommand[] | undefined {
  const rows = rowsOf(view);
  const steps = services.flatMap((service): (readonly ControlCommand[])[] => {
    const wanted = trialFor(service, { node, leaving: replicas }, rows);
    if (wanted === undefined) return [];
    const trial = trialsOn(node, replicas).find(({ spec }) => spec.service === service.metadata.name);
    const failed = replicas.filter((one) => isFailedTrial(one) && one.spec.service === service.metadata.name);
    if (trial === undefined && failed.length < limits.nodesAvoidedMax)
      return [[{ ...creation(service, wanted.index, node), ...wanted }]];
    return trial !== undefined && isDoneTrial(trial) && !isSpent(trial, service, view) ? [] : [[]];
  });
  return steps.length === 0 ? undefined : steps.flat();
}

export const trialsOf = ({ metadata }: Service, index: number, view: View): readonly Assignment[] =>
  view.assignmentsOfService(metadata.name).filter((one) => isTrial(one) && one.spec.index === index);

/** Places replica `index` on a node that its trial has prepared, or is preparing. Undefined if none fits, or its data or app decides. */
export function placeOnTrial(
  service: Service,
  index: number,
  { view, pass }: { readonly view: View; readonly pass: SchedulingPass },
): Placement | undefined {
  if ((service.spec.app ?? service.spec.volumes ?? boundNode(service, index)) !== undefined) return undefined;
  const trials = trialsOf(service, index, view).filter((one) => !isFailedTrial(one));
  const trial = [...trials.filter(isDoneTrial), ...trials].find(({ spec }) =>
    pass.tryPlaceOn(service, spec.node),
  );
  return trial && { kind: 'placed', node: trial.spec.node };
}

/** Whether another revision would start now, or the replica no longer has to leave. The reconciler of an app knows the latter. */
export function isSpent(trial: Assignment, service: Service, view: View): boolean {
  const version = versionToStart(service, rowsOf(view));
  if (trial.spec.revision !== version.status.revision) return true;
  const isLeaving = (one: Assignment): boolean =>
    one.spec.index === trial.spec.index && isReserving(one) && isMisplaced(version, one, view);
  return service.spec.app === undefined && !view.assignmentsOfService(service.metadata.name).some(isLeaving);
}
