// Derives the status of a service from its assignments, and that of a node from the replicas placed on it.
// The entry that changes any of these rows also updates the status, so readers never see them disagree.

import type { ConditionUpdate } from '../../model/conditions.ts';
import type { Assignment, Node, Service } from '../../model/objects.ts';
import { askedOf } from '../../model/scheduling/every-node.ts';
import { allocated } from '../../model/scheduling/fit.ts';
import { nodesFor } from '../../model/scheduling/node-indexes.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { stoppedReason } from '../../model/services/progress.ts';
import { isCompleted, isLive, isReady } from '../../model/services/replica.ts';
import { isAsleep, sleepingReason, sleepText } from '../../model/services/sleep.ts';
import { isStopped } from '../../model/services/updates.ts';
import { withConditions } from './conditions.ts';
import { same } from './same.ts';

interface StatusOptions {
  /** All assignments with the service's name. */
  readonly assignments: readonly Assignment[];
  readonly isNodeReady: (node: string) => boolean;
  readonly time: string;
  /** Sorted by name. */
  readonly nodes: () => Iterable<Node>;
}

/** Updates the numbers of replicas and the condition Available. The controllers set the other conditions and `observedGeneration`. */
export function withServiceStatus(service: Service, options: StatusOptions): Service {
  const { spec } = service;
  const { nodes: _nodes, ...rest } = service.status;
  const status =
    spec.everyNode === true
      ? { ...rest, nodes: nodesFor(service, options.assignments, options.nodes()) }
      : rest;
  const asked = askedOf({ spec, status });
  const { running, current, serving, completed, unready } = tally(service, options);
  const count = (indexes: ReadonlySet<number>, but?: ReadonlySet<number>): number => {
    let found = 0;
    for (const index of indexes) if (asked.has(index) && but?.has(index) !== true) found += 1;
    return found;
  };
  const availability =
    resting(service) ??
    available({
      running: count(serving),
      completed: count(completed, serving),
      unready: count(unready, serving),
      desired: asked.size,
    });
  return {
    ...service,
    status: {
      ...status,
      desired: asked.size,
      running,
      ready: current.size,
      conditions: withConditions(status.conditions, [availability], options.time),
    },
  };
}

/** Sets of indexes, so that a replica and its successor count once. */
interface Tally extends Readonly<Record<'serving' | 'completed' | 'unready', ReadonlySet<number>>> {
  /** Serving, and of the current revision. */
  readonly current: ReadonlySet<number>;
  /** Number of running processes. */
  readonly running: number;
}

/** Counts in a single pass, because every change of a replica recounts its whole service. */
function tally({ metadata, status }: Service, { assignments, isNodeReady }: StatusOptions): Tally {
  const serving = new Set<number>();
  const current = new Set<number>();
  const completed = new Set<number>();
  const unready = new Set<number>();
  let running = 0;
  for (const one of assignments) {
    const { state } = one.status;
    if (state !== 'running' && state !== 'exited') continue;
    const { serviceUid, revision, index, node } = one.spec;
    if (serviceUid !== metadata.uid) continue;
    if (state === 'running') running += 1;
    if (isReady(one)) {
      if (!isNodeReady(node)) continue;
      serving.add(index);
      if (revision === status.revision) current.add(index);
    } else if (state === 'running' && isLive(one)) unready.add(index);
    else if (revision === status.revision && isCompleted(one)) completed.add(index);
  }
  return { running, current, serving, completed, unready };
}

/** The Available condition of a stopped or sleeping service. */
function resting(service: Service): ConditionUpdate | undefined {
  const { spec } = service;
  const type = 'Available';
  if (isStopped(service)) return { type, status: 'False', reason: stoppedReason, message: 'it is stopped' };
  return isAsleep(spec)
    ? { type, status: 'True', reason: sleepingReason, message: sleepText(spec) }
    : undefined;
}

/** Replicas of any revision count, so a service stays available during a successful rollout. */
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

/** Compares the fields of a node that `withServiceStatus` reads. */
export const isSameForServices = (before: Node | undefined, after: Node | undefined): boolean =>
  before?.status.state === after?.status.state &&
  before?.status.leaving === after?.status.leaving &&
  isWitness(before) === isWitness(after) &&
  same(before?.metadata.labels, after?.metadata.labels);

export function withNodeStatus(node: Node, assignments: readonly Assignment[]): Node {
  return { ...node, status: { ...node.status, allocated: allocated(assignments) } };
}
