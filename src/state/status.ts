// Derived status: that of a service follows from its assignments, that of a node from the replicas placed on it.
// The entry that changes any of these rows also updates the status, so that readers never see them disagree.

import { askedOf, nodesFor } from '../protocol/every-node.ts';
import { allocated } from '../protocol/fit.ts';
import type { Assignment, Node, Service } from '../protocol/objects.ts';
import { isCompleted, isLive, isReady } from '../protocol/replica.ts';
import { stoppedReason } from '../protocol/progress.ts';
import { isAsleep, sleepingReason, sleepText } from '../protocol/sleep.ts';
import { type ConditionUpdate, withConditions } from './conditions.ts';

/**
 * Updates the numbers of replicas and the condition Available of `service`. `assignments` are all that bear its name. The controllers
 * set the other conditions and `observedGeneration`.
 */
export function withServiceStatus(
  service: Service,
  options: {
    readonly assignments: readonly Assignment[];
    readonly isNodeReady: (node: string) => boolean;
    readonly time: string;
    /** In the order of names. */
    readonly nodes: () => Iterable<Node>;
    /** From level 2 on a replica that completed counts as available. */
    readonly level: number;
  },
): Service {
  const { metadata, spec } = service;
  const { nodes: _nodes, ...rest } = service.status;
  const nodes = spec.everyNode === true && {
    nodes: nodesFor(service, options.assignments, options.nodes()),
  };
  const status = { ...rest, ...nodes };
  const asked = askedOf({ spec, status });
  const own = options.assignments.filter((assignment) => assignment.spec.serviceUid === metadata.uid);
  const serving = own.filter(
    (assignment) => isReady(assignment) && options.isNodeReady(assignment.spec.node),
  );
  const completed = own.filter(
    (assignment) =>
      options.level >= 2 && assignment.spec.revision === status.revision && isCompleted(assignment),
  );
  const askedIndexesIn = (assignments: readonly Assignment[]): ReadonlySet<number> =>
    new Set(assignments.map((assignment) => assignment.spec.index).filter((i) => asked.has(i)));
  const served = askedIndexesIn(serving);
  // A replica that another one replaces beside it counts once.
  const current = serving.filter((assignment) => assignment.spec.revision === status.revision);
  const done = [...askedIndexesIn(completed)].filter((index) => !served.has(index)).length;
  const unready = own.filter((one) => isLive(one) && one.status.state === 'running' && !isReady(one));
  const waiting = [...askedIndexesIn(unready)].filter((index) => !served.has(index)).length;
  return {
    ...service,
    status: {
      ...status,
      desired: asked.size,
      running: own.filter((assignment) => assignment.status.state === 'running').length,
      ready: new Set(current.map((assignment) => assignment.spec.index)).size,
      conditions: withConditions(
        status.conditions,
        [
          resting(spec) ??
            available({ running: served.size, completed: done, unready: waiting, desired: asked.size }),
        ],
        options.time,
      ),
    },
  };
}

/** Of a service that is meant to have no replicas now. */
function resting(spec: Service['spec']): ConditionUpdate | undefined {
  const type = 'Available';
  if (spec.stopped === true)
    return { type, status: 'False', reason: stoppedReason, message: 'it is stopped' };
  return isAsleep(spec)
    ? { type, status: 'True', reason: sleepingReason, message: sleepText(spec) }
    : undefined;
}

/** A replica counts whatever its revision: a rollout that goes well is available throughout. */
function available({
  running,
  completed,
  unready,
  desired,
}: Readonly<Record<'running' | 'completed' | 'unready' | 'desired', number>>): ConditionUpdate {
  const have = running + completed;
  if (completed > 0 && have >= desired) {
    return {
      type: 'Available',
      status: 'True',
      reason: running === 0 ? 'ReplicasCompleted' : 'ReplicasRun',
      message:
        running === 0
          ? `${completed} of ${desired} replica(s) completed`
          : `${running} of ${desired} replica(s) run on ready nodes, and ${completed} completed`,
    };
  }
  return {
    type: 'Available',
    status: have >= desired ? 'True' : 'False',
    reason: have >= desired ? 'ReplicasRun' : 'ReplicasMissing',
    message:
      have < desired && unready > 0
        ? `${have} of ${desired} replica(s) are available; ${unready} run without being ready`
        : `${have} of ${desired} replica(s) run on ready nodes`,
  };
}

export function withNodeStatus(node: Node, assignments: readonly Assignment[]): Node {
  return { ...node, status: { ...node.status, allocated: allocated(assignments) } };
}
