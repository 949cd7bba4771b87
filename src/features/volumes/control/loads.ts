// Estimates the memory and replicas that a group needs, and that a node has to carry
// (src/server/control/scheduler/load.ts). The choices of holders and of targets use this to spread apps over
// the nodes. Pure.

import type { Assignment } from '../../../model/objects.ts';
import { isJobMember, needsOf } from '../../../model/scheduling/app.ts';
import { isActiveReplica, isTrial } from '../../../model/services/replica.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { PlannedReplica } from '../../../protocol/api/dry-run.ts';
import { type Load, loadOf, plus } from '../../../server/control/scheduler/load.ts';
import type { VolumeFacts } from './copies.ts';
import { groupsIn } from './groups.ts';

/** The replicas that its services ask for, whether or not they run at this moment. */
export function loadOfGroup({ users }: VolumeGroup, { view, memory }: VolumeFacts): Load {
  const members = users.filter((one) => !isJobMember(one));
  const replicas = members.flatMap(({ metadata }) => view.assignmentsOfService(metadata.name));
  return loadOf(
    needsOf({ name: '', members, replicas }).map(({ member }) => member),
    memory,
  );
}

/** The node of a group once its operation has ended. */
const destinationOf = ({ node, volumes }: VolumeGroup): string => volumes[0]?.status.operation?.to ?? node;

/** Includes the replicas that are on their way to the node. */
export function loadOfNode(node: string, facts: VolumeFacts): Load {
  const groups = groupsIn(facts.view).filter((group) => group.node === node || destinationOf(group) === node);
  const users = new Set(groups.flatMap((group) => group.users.map(({ metadata }) => metadata.name)));
  const others = assignmentsOn(node, facts).filter(
    (one) => !users.has(one.spec.service) && (isActiveReplica(one) || isTrial(one)),
  );
  return groups
    .filter((group) => destinationOf(group) === node)
    .reduce((sum, group) => plus(sum, loadOfGroup(group, facts)), loadOf(others, facts.memory));
}

export const assignmentsOn = (node: string, { view, arrivals }: VolumeFacts): readonly Assignment[] => [
  ...view.assignmentsOfNode(node),
  ...(arrivals?.get(node) ?? []),
];

/** The facts at the time of a failover, before which the replicas without data have taken their new nodes. */
export function afterPlacement<Facts extends VolumeFacts>(
  placement: readonly PlannedReplica[],
  facts: Facts,
): Facts {
  const arrivals = new Map<string, readonly Assignment[]>();
  for (const { service, index, node } of placement) {
    const replica = facts.view
      .assignmentsOfService(service)
      .find((one) => one.spec.index === index && isActiveReplica(one));
    if (node !== null && replica !== undefined) arrivals.set(node, [...(arrivals.get(node) ?? []), replica]);
  }
  return { ...facts, arrivals };
}
