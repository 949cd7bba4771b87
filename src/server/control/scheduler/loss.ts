// Simulates the loss of a node: where each of its replicas would be placed, or why it would not. Pure: it
// runs the scheduler on the rows without that node.
// L1. Higher priorities are placed first. Replicas that they preempt (preemption.ts) are placed after them,
//     and also listed.
// L2. At most `controlLimits.dryRunReplicasMax` replicas are planned.
// L3. The plan is made in steps, between which rows may change.
// L4. The replicas of an app go to one node, or none of them fits.
// L5. A service whose volumes fail over must fit on their new node. A failover takes longer than a move, so other
//     replicas of the same priority take their capacity first. The services then follow in the order of their failovers.

import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { placedAppOf } from '../../../model/scheduling/app.ts';
import { isAskedFor } from '../../../model/scheduling/every-node.ts';
import { isEnded, isLive, priorityOf } from '../../../model/services/replica.ts';
import type { PlannedReplica } from '../../../protocol/api/dry-run.ts';
import { Privileges } from '../../state/privileged.ts';
import type { View } from '../../state/view.ts';
import { controlLimits } from '../limits.ts';
import { type Forecast, forecastApp } from './forecast.ts';
import { preempt } from './preemption.ts';
import { type PlanningFacts, type Reservation, SchedulingPass, type SchedulingView } from './scheduler.ts';

/** Node evaluations per step. */
const stepNodes = 1_000;

interface Displaced {
  readonly service: Service;
  readonly assignment: Assignment;
}

interface LossOptions extends PlanningFacts {
  /** L5. The new node, by service. */
  readonly failovers?: ReadonlyMap<string, string>;
}

export function* planLoss(
  view: View,
  node: string,
  { liveNodes, wallMs, memory, failovers = new Map() }: LossOptions,
): Generator<void, readonly PlannedReplica[]> {
  const gone = new Set(view.assignmentsOfNode(node).filter((one) => !isEnded(one)));
  const left = without(failedOver(view, failovers), node, gone);
  const ready = [...left.nodes.values()].filter(({ status }) => status.state === 'ready');
  const live = liveNodes ?? new Set(ready.map(({ metadata }) => metadata.name));
  const placed: Reservation[] = [];
  const { mayPreempt } = Privileges.in(view);
  const newPass = (): SchedulingPass =>
    new SchedulingPass({ view: left, liveNodes: live, reservations: placed, wallMs, memory, mayPreempt });
  const planned: PlannedReplica[] = [];
  let pass = newPass();
  let evaluated = 0;
  const turns = new Map([...failovers.keys()].map((name, at) => [name, at]));
  const turnOf = ({ spec }: Assignment): number => turns.get(spec.service) ?? -1;
  const inFailoverOrder = [...gone].sort((a, b) => turnOf(a) - turnOf(b)); // L5
  let queue = displacedOf(inFailoverOrder, left);
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    if (planned.length >= controlLimits.dryRunReplicasMax) break; // L2
    evaluated += live.size;
    if (evaluated >= stepNodes) yield; // L3
    if (evaluated >= stepNodes) evaluated = 0;
    const app = placedAppOf(next.service);
    const moving =
      app === undefined ? [next] : [next, ...queue.filter(({ service }) => placedAppOf(service) === app)]; // L4
    if (app !== undefined) queue = queue.filter((one) => !moving.includes(one));
    const {
      node: to,
      reason,
      stopped = [],
    } = app === undefined ? placeReplica(next, left, pass) : forecastApp(app, left, pass);
    for (const one of moving) {
      const replica = { service: one.service.metadata.name, index: one.assignment.spec.index };
      planned.push({
        ...replica,
        node: to,
        ...(reason !== undefined && { reason }),
        ...(app !== undefined && { app }),
      });
      if (to !== null) placed.push(reservation(one, to));
    }
    if (app === undefined && stopped.length === 0) continue;
    for (const victim of stopped) gone.add(victim);
    queue = [...queue, ...displacedOf(stopped, left)].sort(byPriority); // L1
    pass = newPass();
    evaluated += left.nodes.size + placed.length; // The new pass counts these again.
  }
  return planned;
}

function placeReplica(
  { service, assignment }: Displaced,
  view: SchedulingView,
  pass: SchedulingPass,
): Forecast {
  const { index } = assignment.spec;
  const placement = pass.place(service, index);
  if (placement.kind === 'placed') return placement;
  return (
    preempt(service, { index, own: [] }, { view, pass }) ?? { node: null, reason: placement.explanation }
  );
}

/** The `assignments` that would be rescheduled. */
function displacedOf(assignments: readonly Assignment[], { services }: SchedulingView): Displaced[] {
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

const hasVolumes = ({ service }: Displaced): boolean => service.status.volumes !== undefined;

/** Higher priorities come first, and within one, the services without volumes (L1, L5). */
const byPriority = (a: Displaced, b: Displaced): number =>
  priorityOf(b.service) - priorityOf(a.service) || Number(hasVolumes(a)) - Number(hasVolumes(b));

function reservation({ service, assignment }: Displaced, node: string): Reservation {
  const { metadata, status } = service;
  const { index } = assignment.spec;
  return { service: metadata.name, serviceUid: metadata.uid, revision: status.revision, index, node };
}

/** `view` after the `failovers`, whose services may start on their new node even if it is cordoned. */
function failedOver(view: View, failovers: ReadonlyMap<string, string>): SchedulingView {
  const moved = (service: Service): Service => {
    const node = failovers.get(service.metadata.name);
    if (node === undefined) return service;
    const volumes = service.status.volumes?.map(({ name }) => ({ name, node }));
    return { ...service, status: { ...service.status, volumes } };
  };
  const resuming = (node: Node): Node => ({
    ...node,
    status: { ...node.status, resumable: [...failovers.keys()] },
  });
  return {
    nodes: new Map([...view.nodes.values()].map((node) => [node.metadata.name, resuming(node)])),
    services: {
      get(name) {
        const service = view.services.get(name);
        return service && moved(service);
      },
    },
    revisionsOf: (name) => view.revisionsOf(name),
    membersOf: (app) => view.membersOf(app).map(moved),
    assignmentsOfNode: (name) => view.assignmentsOfNode(name),
    assignmentsOfService: (name) => view.assignmentsOfService(name),
  };
}

/** `view` without `node` and without the assignments in `gone`, including those added to it later. */
function without(view: SchedulingView, node: string, gone: ReadonlySet<Assignment>): SchedulingView {
  const left = (rows: readonly Assignment[]): readonly Assignment[] => rows.filter((row) => !gone.has(row));
  return {
    nodes: {
      size: view.nodes.size - 1,
      get: (name) => (name === node ? undefined : view.nodes.get(name)),
      values: () => [...view.nodes.values()].filter(({ metadata }) => metadata.name !== node),
    },
    services: view.services,
    revisionsOf: (name) => view.revisionsOf(name),
    membersOf: (app) => view.membersOf(app),
    assignmentsOfNode: (name) => left(view.assignmentsOfNode(name)),
    assignmentsOfService: (name) => left(view.assignmentsOfService(name)),
  };
}
