// Plans moves that balance the nodes, without making them. Pure: each move is planned on the result of the
// previous one.
// B1. Replicas move to where their service has fewer: by the values of `spreadBy`, then by nodes. When all
//     services are balanced, they move from fuller nodes to emptier ones (load.ts).
// B2. Each move improves one of these measures and worsens no earlier one, so planning terminates.
// B3. Only settled services move, and only replicas that the scheduler may place freely and run next to a
//     replacement.
// B4. An app moves as one, which interrupts it. So apps move last, each at most once, and only if they have no data.
// B5. An adopted app moves only to its home, whatever the load.

import type { Assignment, Node, Service } from '../../../model/objects.ts';
import {
  type App,
  appOf,
  isJobMember,
  misfitOfApp,
  needsOf,
  nodeOfApp,
  pinsOf,
  runsOnce,
  placedAppOf,
} from '../../../model/scheduling/app.ts';
import { avoidedNodes } from '../../../model/scheduling/avoidance.ts';
import {
  misfit,
  type FreeCapacity,
  freeBeside,
  freeCapacityOf,
  freeWith,
  freeWithout,
} from '../../../model/scheduling/fit.ts';
import { sharesData } from '../../../model/services/binding.ts';
import { resultOf } from '../../../model/services/progress.ts';
import { isRecreated } from '../../../model/services/recreate.ts';
import { isLive, isReady, isReserving, isTrial } from '../../../model/services/replica.ts';
import { homeOfMembers } from '../../../model/volumes/home.ts';
import type { PlannedMove } from '../../../protocol/api/rebalance.ts';
import type { View } from '../../state/view.ts';
import { controlLimits } from '../limits.ts';
import { isWorthMoving, type Load, loadOf, type MeasuredMemory, minus, plus, pressureOf } from './load.ts';
import type { PlanningFacts } from './scheduler.ts';

interface Place {
  readonly node: Node;
  free: FreeCapacity;
  load: Load;
}

interface Cluster {
  readonly places: readonly Place[];
  /** The places that may get replicas. */
  readonly targets: readonly Place[];
  readonly memory: MeasuredMemory | undefined;
}

/** How full a node is for a service, the most important measure first (B1). */
type Fullness = readonly [value: number, own: number, pressure: number];

export function* planRebalance(
  view: View,
  { liveNodes, wallMs, memory }: PlanningFacts,
): Generator<void, readonly PlannedMove[]> {
  const places = [...view.nodes.values()].map((node): Place => {
    const assignments = view.assignmentsOfNode(node.metadata.name);
    return {
      node,
      free: freeCapacityOf(node, assignments),
      load: loadOf(assignments.filter(isReserving), memory),
    };
  });
  const usable = places.filter(({ node }) => liveNodes?.has(node.metadata.name) ?? true);
  const services = [...view.services.values()].filter((service) => mayMove(service, view));
  const standing = new Map(
    services.map((service) => [service, view.assignmentsOfService(service.metadata.name)]),
  );
  const moves: PlannedMove[] = [];
  for (let isByLoad = false; ;) {
    const movedBefore = moves.length;
    for (const [service, rows] of standing) {
      yield;
      const avoided = avoidedNodes(service, wallMs);
      const targets = usable.filter(({ node }) => !avoided.has(node.metadata.name));
      const next = nextMove(service, rows, { places, targets, memory }, isByLoad);
      if (next === undefined) continue;
      const { row, from, to } = next;
      standing.set(
        service,
        rows.map((one) => (one === row ? moved(row, to.node) : one)),
      );
      from.free = freeWithout(from.free, row);
      from.load = minus(from.load, loadOf([row], memory));
      to.free = freeWith(to.free, service);
      to.load = plus(to.load, loadOf([row], memory));
      const { service: name, index } = row.spec;
      const names = { from: from.node.metadata.name, to: to.node.metadata.name };
      moves.push({ service: name, index, assignment: row.metadata.name, ...names });
      if (moves.length === controlLimits.dryRunReplicasMax) return moves;
    }
    if (moves.length > movedBefore) continue;
    if (isByLoad) break;
    isByLoad = true; // B1
  }
  for (const name of new Set([...view.services.values()].flatMap((one) => placedAppOf(one) ?? []))) {
    yield;
    moves.push(...moveOfApp(appOf(name, view), { places, targets: usable, memory }));
  }
  return moves.slice(0, controlLimits.dryRunReplicasMax);
}

/** Whether a member of an app is settled, and may be placed freely. */
export const isMovable = (member: Service): boolean =>
  member.spec.placement.strategy === 'spread' &&
  member.status.bindings === undefined &&
  (isJobMember(member) || member.spec.stopped === true || resultOf(member.status.conditions) === 'complete');

/** B4. Updates the places. */
function moveOfApp(app: App, { places, targets, memory }: Cluster): readonly PlannedMove[] {
  const rows = app.replicas.filter(isReserving);
  const from = places.find(({ node }) => node.metadata.name === nodeOfApp(app));
  const [first] = rows;
  if (from === undefined || first === undefined || pinsOf(app).length > 0) return [];
  if (app.replicas.some(isTrial)) return []; // It is about to move.
  if (!app.members.every(isMovable) || !rows.every((row) => isReady(row) && !runsOnce(row))) return [];
  const avoided = new Set(app.members.flatMap(({ status }) => status.appNode?.avoided ?? []));
  const needs = needsOf(app, true);
  const load = loadOf(rows, memory);
  const home = homeOfMembers(app.members, (name) => places.some(({ node }) => node.metadata.name === name));
  const isBetter = (place: Place): boolean =>
    home === undefined
      ? isWorthMoving(load, from, place)
      : place !== from && place.node.metadata.name === home; // B2, B5
  const [to] = targets
    .filter((place) => isBetter(place) && !avoided.has(place.node.metadata.name))
    .filter(({ node, free }) => misfitOfApp(app, needs, node, free) === undefined)
    .sort((a, b) => pressureOf(a.node, plus(a.load, load)) - pressureOf(b.node, plus(b.load, load)));
  if (to === undefined) return [];
  from.free = rows.reduce(freeWithout, from.free);
  from.load = minus(from.load, load);
  to.free = freeBeside(to.free, rows);
  to.load = plus(to.load, load);
  const { service, index, node } = first.spec;
  return [
    { service, index, assignment: first.metadata.name, from: node, to: to.node.metadata.name, app: app.name },
  ];
}

/** Only a settled service moves, and only if it may be placed freely and run next to a replacement (B3). */
function mayMove(service: Service, view: View): boolean {
  const { spec, status, metadata } = service;
  if (spec.everyNode === true || spec.restart === 'never' || spec.placement.strategy !== 'spread')
    return false;
  if (spec.placement.plugin !== undefined || spec.app !== undefined) return false;
  if (isRecreated(service) || spec.rollout?.surge === 0) return false;
  if (view.assignmentsOfService(metadata.name).some((row) => sharesData(service, row))) return false;
  if (resultOf(status.conditions) !== 'complete') return false;
  const rows = view.assignmentsOfService(metadata.name);
  return rows.every((row) => isLive(row) && row.spec.successor === undefined);
}

const moved = (row: Assignment, node: Node): Assignment => ({
  ...row,
  spec: { ...row.spec, node: node.metadata.name },
});

function nextMove(
  service: Service,
  rows: readonly Assignment[],
  { places, targets, memory }: Cluster,
  isByLoad: boolean,
): { readonly row: Assignment; readonly from: Place; readonly to: Place } | undefined {
  const { spreadBy } = service.spec.placement;
  const valueOf = ({ metadata }: Node): string | undefined =>
    spreadBy === undefined ? undefined : metadata.labels[spreadBy];
  const placeOf = new Map(places.map((place) => [place.node.metadata.name, place]));
  const own = new Map<string, number>();
  const values = new Map<string | undefined, number>();
  const count = (node: Node, more: number): void => {
    own.set(node.metadata.name, (own.get(node.metadata.name) ?? 0) + more);
    values.set(valueOf(node), (values.get(valueOf(node)) ?? 0) + more);
  };
  for (const { spec } of rows) {
    const place = placeOf.get(spec.node);
    if (place !== undefined) count(place.node, 1);
  }
  const fullness = ({ node, load }: Place): Fullness => [
    values.get(valueOf(node)) ?? 0,
    own.get(node.metadata.name) ?? 0,
    pressureOf(node, load),
  ];
  const replica = loadOf([service], memory);
  const asTarget = (place: Place): Fullness => fullness({ ...place, load: plus(place.load, replica) });
  const fitting = targets.filter(({ node, free }) => misfit(service, node, free) === undefined);
  // The fullest node of each value: if none of its replicas gains by a move, no other one there does.
  const fullest = new Map<string | undefined, Place>();
  for (const place of places) {
    if (!own.has(place.node.metadata.name)) continue;
    const before = fullest.get(valueOf(place.node));
    if (before === undefined || compare(fullness(place), fullness(before)) > 0)
      fullest.set(valueOf(place.node), place);
  }
  for (const from of [...fullest.values()].sort((a, b) => compare(fullness(b), fullness(a)))) {
    count(from.node, -1);
    let to: Place | undefined;
    for (const place of fitting) {
      if (place !== from && (to === undefined || compare(asTarget(place), asTarget(to)) < 0)) to = place;
    }
    const spread = to === undefined ? 0 : bySpread(fullness(to), fullness(from));
    count(from.node, 1);
    const row = rows.find(({ spec }) => spec.node === from.node.metadata.name);
    if (to === undefined || row === undefined || spread > 0) continue;
    if (spread < 0 || (isByLoad && isWorthMoving(replica, from, to))) return { row, from, to }; // B2
  }
  return undefined;
}

const bySpread = (a: Fullness, b: Fullness): number => a[0] - b[0] || a[1] - b[1];

const compare = (a: Fullness, b: Fullness): number => bySpread(a, b) || a[2] - b[2];
