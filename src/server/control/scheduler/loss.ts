// Simulates the loss of a node: where each of its replicas would be placed, or why it would not. Pure: it
// runs the scheduler on the rows without that node.
// L1. Higher priorities are placed first. Replicas that they preempt (preemption.ts) are placed after them,
//     and also listed.
// L2. At most `controlLimits.dryRunReplicasMax` replicas are planned.
// L3. The plan is made in steps, between which rows may change.

import type { Assignment, Service } from '../../../model/objects.ts';
import { isAskedFor } from '../../../model/scheduling/every-node.ts';
import { isEnded, isLive, priorityOf } from '../../../model/services/replica.ts';
import type { PlannedReplica } from '../../../protocol/api/dry-run.ts';
import type { View } from '../../state/view.ts';
import { controlLimits } from '../limits.ts';
import { preempt } from './preemption.ts';
import { type Reservation, SchedulingPass, type SchedulingView } from './scheduler.ts';

/** Node evaluations per step. */
const stepNodes = 1_000;

interface Displaced {
  readonly service: Service;
  readonly assignment: Assignment;
}

/** As in a dry run, `liveNodes` is undefined on a follower, which treats all ready nodes as live. */
export function* planLoss(
  view: View,
  node: string,
  { liveNodes, wallMs }: { readonly liveNodes: ReadonlySet<string> | undefined; readonly wallMs: number },
): Generator<void, readonly PlannedReplica[]> {
  const gone = new Set(view.assignmentsOfNode(node));
  const left = without(view, node, gone);
  const ready = [...left.nodes.values()].filter(({ status }) => status.state === 'ready');
  const live = liveNodes ?? new Set(ready.map(({ metadata }) => metadata.name));
  const placed: Reservation[] = [];
  const newPass = (): SchedulingPass =>
    new SchedulingPass({ view: left, liveNodes: live, reservations: placed, wallMs });
  const planned: PlannedReplica[] = [];
  let pass = newPass();
  let evaluated = 0;
  const queue = displacedOf([...gone], view);
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    if (planned.length >= controlLimits.dryRunReplicasMax) break; // L2
    evaluated += live.size;
    if (evaluated >= stepNodes) yield; // L3
    if (evaluated >= stepNodes) evaluated = 0;
    const { service } = next;
    const { index } = next.assignment.spec;
    const replica = { service: service.metadata.name, index };
    const placement = pass.place(service, index);
    if (placement.kind === 'placed') {
      placed.push(reservation(next, placement.node));
      planned.push({ ...replica, node: placement.node });
      continue;
    }
    const preemption = preempt(service, { index, own: [] }, { view: left, pass });
    if (preemption === undefined) {
      planned.push({ ...replica, node: null, reason: placement.explanation });
      continue;
    }
    const ids = new Set(preemption.commands.map(({ assignmentId }) => assignmentId));
    const victims = view.assignmentsOfNode(preemption.node).filter(({ metadata }) => ids.has(metadata.name));
    for (const victim of victims) gone.add(victim);
    queue.push(...displacedOf(victims, view));
    queue.sort(byPriority); // L1
    placed.push(reservation(next, preemption.node));
    planned.push({ ...replica, node: preemption.node });
    pass = newPass();
  }
  return planned;
}

/** The `assignments` that would be rescheduled. */
function displacedOf(assignments: readonly Assignment[], { services }: View): Displaced[] {
  const seen = new Set<string>(); // an index can have two replicas during a rollout
  return assignments
    .flatMap((assignment) => {
      const { spec } = assignment;
      const replica = `${spec.serviceUid} ${spec.index}`;
      const service = services.get(spec.service);
      const isWanted = isLive(assignment) && !isEnded(assignment) && spec.workload.restart !== 'never';
      if (!isWanted || service?.metadata.uid !== spec.serviceUid || service.spec.everyNode === true)
        return [];
      if (!isAskedFor(service, spec) || seen.has(replica)) return [];
      seen.add(replica);
      return [{ service, assignment }];
    })
    .sort(byPriority);
}

const byPriority = (a: Displaced, b: Displaced): number => priorityOf(b.service) - priorityOf(a.service);

function reservation({ service, assignment }: Displaced, node: string): Reservation {
  const { metadata, status } = service;
  const { index } = assignment.spec;
  return { service: metadata.name, serviceUid: metadata.uid, revision: status.revision, index, node };
}

/** `view` without `node` and without the assignments in `gone`, including those added to it later. */
function without(view: View, node: string, gone: ReadonlySet<Assignment>): SchedulingView {
  const left = (rows: readonly Assignment[]): readonly Assignment[] => rows.filter((row) => !gone.has(row));
  return {
    nodes: {
      size: view.nodes.size - 1,
      get: (name) => (name === node ? undefined : view.nodes.get(name)),
      values: () => [...view.nodes.values()].filter(({ metadata }) => metadata.name !== node),
    },
    services: view.services,
    assignmentsOfNode: (name) => left(view.assignmentsOfNode(name)),
    assignmentsOfService: (name) => left(view.assignmentsOfService(name)),
  };
}
