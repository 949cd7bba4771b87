// Plans drains with the functions that carry them out, and that report their obstacles.
// P1. Each move is made in the sandbox before the next one is planned, so two never count on the same capacity.
// P2. Volumes are planned last, because their copies take longer than the start of a replica.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf, appNamesOf } from '../../model/apps.ts';
import type { Assignment, Node } from '../../model/objects.ts';
import { placedAppOf } from '../../model/scheduling/app.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { isActiveReplica } from '../../model/services/replica.ts';
import { usersAsApp } from '../../model/volumes/operations.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import type { Departure, NodeDrain } from '../../protocol/api/plans.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { type Moving, obstacleTo } from '../../server/control/drains.ts';
import { type PlanningFacts, SchedulingPass } from '../../server/control/scheduler/scheduler.ts';
import { drainNode } from '../../server/state/apply/maintenance.ts';
import { rowsOf } from '../../server/state/rows.ts';
import type { Sandbox } from '../../server/state/sandbox.ts';
import type { View } from '../../server/state/view.ts';
import { drainRefusal } from '../../views/explain/quorum.ts';
import { groupsOn, planEvacuation, rankedTargets } from '../volumes/control/evacuation.ts';
import type { SpaceFacts } from '../volumes/control/space.ts';
import { obstacleInSpace } from './move.ts';

type DrainFacts = Omit<SpaceFacts, 'view'> & PlanningFacts & { readonly cluster: ClusterView };

type Fate = Pick<Departure, 'to' | 'obstacle'>;

/** Throws NOT_FOUND. */
export function* planDrains(
  names: readonly string[],
  sandbox: Sandbox,
  facts: DrainFacts,
): Generator<void, readonly NodeDrain[]> {
  const { view } = sandbox;
  const drains = [...new Set(names)].map((name) => {
    const quorum = drainRefusal(findObject(view, 'Node', name), [...view.nodes.values()], facts.cluster);
    sandbox.apply((overlay) => drainNode(overlay, { kind: 'node.drain', name }));
    return quorum === undefined ? { node: name } : { node: name, quorum };
  });
  const plans: NodeDrain[] = [];
  for (const drain of drains)
    plans.push({
      ...drain,
      departures: yield* departuresFrom(findObject(view, 'Node', drain.node), sandbox, facts),
    });
  return plans;
}

function* departuresFrom(
  node: Node,
  sandbox: Sandbox,
  facts: DrainFacts,
): Generator<void, readonly Departure[]> {
  const { view } = sandbox;
  const { name: from } = node.metadata;
  const groups = groupsOn(node, view).map((volumes) => ({
    volumes,
    users: usersAsApp(volumes, rowsOf(view)),
  }));
  const carried = new Set(groups.flatMap(({ users }) => users.members.map(({ metadata }) => metadata.name)));
  const leaving = view
    .assignmentsOfNode(from)
    .filter((one) => isActiveReplica(one) && !carried.has(one.spec.service))
    .filter(({ spec }) => view.services.get(spec.service)?.spec.everyNode !== true);
  const departures: Departure[] = [];
  const depart = (departure: Departure, replicas: readonly Assignment[]): void => {
    departures.push(departure);
    if (departure.to !== undefined) relocate(sandbox, replicas, departure.to); // P1
  };
  for (const [name, replicas] of groupBy(leaving, (one) => unitOf(one, view))) {
    yield;
    const kind = replicas[0]?.spec.workload.app === undefined ? 'replica' : 'app';
    depart({ kind, name, ...fateOfReplicas(replicas, node, view, facts) }, replicas);
  }
  for (const { volumes, users } of groups) {
    yield; // P2
    const name = appNamesOf(users.members).join(', ') || `volume/${volumes[0].metadata.name}`;
    depart(
      { kind: 'volumes', name, ...fateOfVolumes(volumes, from, { ...facts, view }) },
      users.replicas.filter(isActiveReplica),
    );
  }
  const planned = new Set([...carried, ...leaving.map(({ spec }) => spec.service)]);
  const idle = [...view.services.values()].filter(
    (one) => !planned.has(one.metadata.name) && activeBindings(one).some((binding) => binding.node === from),
  );
  for (const name of new Set(idle.map(appNameOf)))
    if (departures.every((one) => one.name !== name))
      departures.push({
        kind: 'app',
        name,
        obstacle: `its data is in a directory of ${from}, and has no copy`,
      });
  return departures;
}

/** The name of what moves as one. */
function unitOf({ spec }: Assignment, view: View): string {
  const service = view.services.get(spec.service);
  return (service && placedAppOf(service)) ?? spec.workload.app ?? `${spec.service}/${spec.index}`;
}

/** `replicas`: one, or those of an app. */
function fateOfReplicas(replicas: readonly Assignment[], node: Node, view: View, facts: DrainFacts): Fate {
  if (node.status.state !== 'ready') return { obstacle: `${node.metadata.name} does not respond` };
  const { liveNodes = new Set<string>(), wallMs, memory } = facts;
  const pass = new SchedulingPass({ view, liveNodes, reservations: [], wallMs, memory });
  const obstacle = replicas.map((one) => obstacleTo(one, node, { view, pass: () => pass })).find(Boolean);
  if (obstacle !== undefined) return { obstacle };
  const [replica] = replicas;
  const service = replica && view.services.get(replica.spec.service);
  if (replica === undefined || service === undefined) return {};
  const { app } = service.spec;
  const next =
    app === undefined ? pass.wouldPlace(service, replica.spec.index, replicas) : pass.decisionOn(app);
  return next.kind === 'placed' || next.kind === 'move' ? { to: next.node } : {};
}

function fateOfVolumes(volumes: Moving, from: string, facts: SpaceFacts): Fate {
  const plan = planEvacuation(volumes, findObject(facts.view, 'Node', from), facts.view);
  if (plan.kind === 'blocked') return { obstacle: plan.obstacle };
  const [to = ''] = rankedTargets(plan.targets, volumes, facts);
  const obstacle = obstacleInSpace(volumes, to, facts);
  return obstacle === undefined ? { to } : { obstacle };
}

/** An assignment never changes its node, so each gets a successor. */
function relocate(sandbox: Sandbox, replicas: readonly Assignment[], node: string): void {
  sandbox.apply((overlay) => {
    for (const one of replicas) {
      overlay.delete(one);
      const metadata = { ...one.metadata, name: `${one.metadata.name}-moved` };
      overlay.put('assignment', { ...one, metadata, spec: { ...one.spec, node } });
    }
    return { kind: 'done' };
  });
}
