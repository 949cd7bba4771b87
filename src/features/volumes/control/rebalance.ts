// Plans the moves of `orion rebalance --with-data`, without making them. It first brings groups home, then moves others from full
// nodes to emptier ones, and then their copies. Each move is planned on a model of the cluster that has the
// result of the previous ones.
//
// R1. A group moves at most once, from the fullest node first, and only while its services are ready and its
//     copies are whole.
// R2. A synchronous volume moves only to its mirror. Any other move would leave it without one for a while.
// R3. Copies move afterwards, so that the apps of each node would spread over the others if it were lost.
//     Those of privileged data move only to trusted nodes.
// R4. Nothing moves to another architecture, where its data may be unreadable, unless a holder is there
//     already.
// R5. A group with a home moves only there, whatever the load, and also if its mirror is elsewhere. Its copy does not leave there.

import { present } from '../../../lib/assert.ts';
import { obstacleInHolds } from '../../../model/holds/admission.ts';
import { scopeOfVolumes } from '../../../model/holds/scope.ts';
import type { Assignment, Node, Volume } from '../../../model/objects.ts';
import { type App, appOf, runsOnce } from '../../../model/scheduling/app.ts';
import { isOpenNode } from '../../../model/scheduling/node.ts';
import { isActiveReplica, isReady } from '../../../model/services/replica.ts';
import { obstacleToBegin } from '../../../model/volumes/beginning.ts';
import { obstacleToCopyMove } from '../../../model/volumes/copy-moves.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { homeOfVolumes } from '../../../model/volumes/home.ts';
import { currentMirrorOf } from '../../../model/volumes/mirrors.ts';
import { misfitOfUsers, usersAsApp } from '../../../model/volumes/operations.ts';
import type { DataMove, DataPlan, PlannedMove } from '../../../protocol/api/rebalance.ts';
import {
  isWorthMoving,
  type Load,
  type LoadedNode,
  loadOf,
  minus,
  plus,
  pressureOf,
  stepOf,
} from '../../../server/control/scheduler/load.ts';
import { isMovable } from '../../../server/control/scheduler/rebalance.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { copyLimits } from '../limits.ts';
import { copiesWanted, hasCurrentCopy, isCopied, isDiscarding, isServed, isTrustedWith } from './copies.ts';
import { groupsIn } from './groups.ts';
import { loadOfGroup, loadOfNode } from './loads.ts';
import { bytesToSend, lacksSpace, type SpaceFacts } from './space.ts';

/** A node after the moves that are planned so far. */
interface PlannedNode {
  readonly name: string;
  readonly node: Node;
  load: Load;
  replicas: readonly Assignment[];
  /** The volumes that the plan sends to it. */
  readonly incoming: Volume[];
}

/** A group after the moves that are planned so far. */
interface PlannedGroup {
  readonly group: VolumeGroup;
  readonly app: App;
  readonly load: Load;
  readonly home: string | undefined;
  owner: PlannedNode;
  holders: readonly string[];
}

/** `earlier`: the moves of replicas without data. Yields between steps. */
export function* planDataMoves(
  earlier: readonly PlannedMove[],
  facts: SpaceFacts,
): Generator<void, DataPlan> {
  const { view } = facts;
  if (groupsIn(view).length === 0) return {};
  const nodes = nodesAfter(earlier, facts);
  const open = [...nodes.values()].filter(
    ({ name, node }) => isOpenNode(node) && facts.states.current.has(name),
  );
  const groups = groupsIn(view).flatMap((group): PlannedGroup[] => {
    const owner = nodes.get(group.node);
    if (owner?.node.status.state !== 'ready' || owner.node.spec.drain !== undefined) return [];
    const app = usersAsApp(group.volumes, rowsOf(view));
    const home = homeOfVolumes(group.volumes, (name) => nodes.has(name));
    return [{ group, app, load: loadOfGroup(group, facts), home, owner, holders: holdersOf(group) }];
  });
  const dataMoves: DataMove[] = [];
  const staying: { volume: string; reason: string }[] = [];
  const unmoved = new Set(groups.filter(({ home }) => home === undefined)); // R5
  const move = (planned: PlannedGroup, to: PlannedNode): void => {
    const from = planned.owner;
    dataMoves.push(recordMove('volume', planned, { from, to }, facts));
    transfer(planned.app.replicas, planned.load, from, to);
    planned.holders = planned.holders.map((one) => (one === to.name ? from.name : one));
    planned.owner = to;
    unmoved.delete(planned); // R1
  };
  for (const planned of groups.filter(({ home, owner }) => (home ?? owner.name) !== owner.name)) {
    if (dataMoves.length >= copyLimits.plannedMovesMax) break;
    yield;
    const to = open.find(({ name }) => name === planned.home);
    const reason = to ? obstacleToMove(planned, to, facts) : `its home ${planned.home} is down or cordoned`;
    if (reason !== undefined) staying.push({ volume: representativeVolume(planned), reason });
    else if (to !== undefined) move(planned, to);
  }
  while (dataMoves.length < copyLimits.plannedMovesMax) {
    const next = yield* bestMove(unmoved, open, facts);
    if (next === undefined) break;
    move(next.planned, next.to);
  }
  for (const planned of groups) {
    yield;
    const [to] = unmoved.has(planned) ? emptierNodes(planned, open) : [];
    const reason = to && obstacleToMove(planned, to, facts);
    if (reason !== undefined) staying.push({ volume: representativeVolume(planned), reason });
    const copy =
      dataMoves.length < copyLimits.plannedMovesMax
        ? bestCopyMove(planned, { groups, nodes, open }, facts)
        : undefined;
    if (copy === undefined) continue;
    dataMoves.push(recordMove('copy', planned, copy, facts));
    planned.holders = planned.holders.map((one) => (one === copy.from.name ? copy.to.name : one));
  }
  return { ...(dataMoves.length > 0 && { dataMoves }), ...(staying.length > 0 && { staying }) };
}

function nodesAfter(moves: readonly PlannedMove[], facts: SpaceFacts): ReadonlyMap<string, PlannedNode> {
  const { view, memory } = facts;
  const nodes = new Map<string, PlannedNode>();
  for (const node of view.nodes.values()) {
    const { name } = node.metadata;
    nodes.set(name, {
      name,
      node,
      load: loadOfNode(name, facts),
      replicas: view.assignmentsOfNode(name),
      incoming: [],
    });
  }
  for (const move of moves) {
    const [from, to] = [nodes.get(move.from), nodes.get(move.to)];
    const replicas =
      move.app === undefined
        ? [view.assignments.get(move.assignment) ?? []].flat()
        : appOf(move.app, view).replicas;
    if (from !== undefined && to !== undefined)
      transfer(replicas, loadOf(replicas.filter(isActiveReplica), memory), from, to);
  }
  return nodes;
}

function transfer(replicas: readonly Assignment[], load: Load, from: PlannedNode, to: PlannedNode): void {
  from.load = minus(from.load, load);
  from.replicas = from.replicas.filter((one) => !replicas.includes(one));
  to.load = plus(to.load, load);
  to.replicas = [...to.replicas, ...replicas];
}

interface Route {
  readonly from: PlannedNode;
  readonly to: PlannedNode;
}

/** Describes a move, and counts the space that it takes. */
function recordMove(
  kind: DataMove['kind'],
  planned: PlannedGroup,
  { from, to }: Route,
  facts: SpaceFacts,
): DataMove {
  const volumes = planned.group.volumes.filter((one) => kind === 'volume' || isCopied(one));
  to.incoming.push(...volumes);
  const services = [...new Set(planned.app.replicas.filter(isReady).map(({ spec }) => spec.service))];
  const sendBytes = bytesToSend(
    volumes.filter((one) => currentMirrorOf(one) !== to.name),
    to.name,
    facts,
  );
  return { kind, volume: representativeVolume(planned), services, from: from.name, to: to.name, sendBytes };
}

/** A copy can be requested only through a volume that has copies. */
const representativeVolume = ({ group: { volumes } }: PlannedGroup): string =>
  present(volumes.find(isCopied) ?? volumes[0], 'a group has a volume').metadata.name;

const pressureWith = ({ node, load }: LoadedNode, more: Load): number => pressureOf(node, plus(load, more));

/** The nodes to which a move is worthwhile, the emptiest first. */
const emptierNodes = ({ load, owner }: PlannedGroup, open: readonly PlannedNode[]): readonly PlannedNode[] =>
  open
    .filter((to) => isWorthMoving(load, owner, to))
    .sort((a, b) => pressureWith(a, load) - pressureWith(b, load));

/** Of the moves from the fullest node, the one that evens out the most memory, and then the one that sends the least. */
function* bestMove(
  groups: Iterable<PlannedGroup>,
  open: readonly PlannedNode[],
  facts: SpaceFacts,
): Generator<void, { readonly planned: PlannedGroup; readonly to: PlannedNode } | undefined> {
  const options = [];
  for (const planned of groups) {
    yield;
    const { owner, load, group } = planned;
    const to = emptierNodes(planned, open).find((site) => obstacleToMove(planned, site, facts) === undefined);
    if (to === undefined) continue;
    options.push({
      planned,
      to,
      pressure: pressureOf(owner.node, owner.load),
      peak: Math.max(stepOf(owner.node, minus(owner.load, load)), stepOf(to.node, plus(to.load, load))),
      bytes: bytesToSend(group.volumes, to.name, facts),
    });
  }
  return options.sort((a, b) => b.pressure - a.pressure || a.peak - b.peak || a.bytes - b.bytes)[0];
}

function obstacleToMove(planned: PlannedGroup, to: PlannedNode, facts: SpaceFacts): string | undefined {
  const {
    group: { volumes },
    app,
  } = planned;
  const rows = rowsOf(facts.view);
  const obstacle =
    obstacleInHolds('drain', scopeOfVolumes(volumes, rows)) ??
    obstacleToBegin({ kind: 'move', to: to.name, volumes }, rows);
  if (obstacle !== undefined) return obstacle;
  const busy = app.replicas.find((one) => isActiveReplica(one) && (!isReady(one) || runsOnce(one)));
  if (busy !== undefined) return `${busy.spec.service} ${runsOnce(busy) ? 'has not ended' : 'is not ready'}`; // R1
  const fixed = app.members.find((one) => !isMovable(one) || one.spec.placement.plugin !== undefined);
  if (fixed !== undefined) return `the rollout or the placement of ${fixed.metadata.name} permits no move`;
  if (
    to.name !== planned.home &&
    volumes.some((one) => one.spec.sync === true && currentMirrorOf(one) !== to.name)
  )
    return `it is synchronous, and ${to.name} has no current mirror of it`; // R2
  return obstacleToSend(planned, to, facts);
}

/** What keeps both the group and its copy from going to a node. */
function obstacleToSend(
  { group, app, owner }: PlannedGroup,
  to: PlannedNode,
  facts: SpaceFacts,
): string | undefined {
  const { view, states } = facts;
  const holders = holdersOf(group);
  const isCopiedWhole = holders.length > 0 && holders.every((one) => hasCurrentCopy(group, one, states));
  if (!isServed(group, states) || (copiesWanted(group) > 0 && !isCopiedWhole))
    return 'its copies are not complete'; // R1
  if (isDiscarding(group, to.name, states)) return `${to.name} is removing an earlier copy`;
  if (to.node.status.arch !== owner.node.status.arch && !holders.includes(to.name))
    return `${to.name} has another architecture`; // R4
  const sent = [...to.incoming, ...group.volumes].filter((one) => currentMirrorOf(one) !== to.name);
  if (lacksSpace(sent, to.name, facts)) return `${to.name} lacks disk space`;
  return misfitOfUsers(app, to.name, rowsOf(view), to.replicas);
}

interface Cluster {
  readonly groups: readonly PlannedGroup[];
  readonly nodes: ReadonlyMap<string, PlannedNode>;
  /** The nodes that take new data. */
  readonly open: readonly PlannedNode[];
}

/**
 * The move of a copy of the group that best spreads the load after the loss of its owner (R3). Between nearly
 * empty nodes, only the numbers of copies count.
 */
function bestCopyMove(
  planned: PlannedGroup,
  { groups, nodes, open }: Cluster,
  facts: SpaceFacts,
): Route | undefined {
  const { group, owner, holders } = planned;
  if (planned.load.replicas === 0) return undefined;
  if (
    holders.length > copiesWanted(group) ||
    group.volumes.some(({ status }) => status.operation !== undefined)
  )
    return undefined;
  const neighbours = groups.filter((one) => one.owner === owner && one.load.replicas > 0);
  const afterLoss = (site: PlannedNode): LoadedNode & { readonly site: PlannedNode } => {
    const held = neighbours.filter((one) => one.holders.includes(site.name));
    const bytes = held.reduce((sum, { load }) => sum + load.bytes, site.load.bytes);
    return { site, node: site.node, load: { bytes, replicas: held.length } };
  };
  const copy = { bytes: planned.load.bytes, replicas: 1 };
  const [from] = holders
    .filter((name) => name !== planned.home)
    .flatMap((name) => nodes.get(name) ?? [])
    .map(afterLoss)
    .sort((a, b) => pressureOf(b.node, b.load) - pressureOf(a.node, a.load));
  if (from === undefined) return undefined;
  const obstacleOn = (site: PlannedNode): string | undefined =>
    obstacleToCopyMove(
      { ...group, node: owner.name },
      { holders, from: from.site.name, to: site.name },
      rowsOf(facts.view),
    ) ?? obstacleToSend(planned, site, facts);
  const to = open
    .map(afterLoss)
    .filter((one) => isWorthMoving(copy, from, one) && isTrustedWith(group, one.site.name, facts.view))
    .sort((a, b) => pressureWith(a, copy) - pressureWith(b, copy))
    .find(({ site }) => obstacleOn(site) === undefined);
  return to && { from: from.site, to: to.site };
}
