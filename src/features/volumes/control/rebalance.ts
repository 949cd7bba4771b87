// Plans the moves of `orion rebalance --with-data`, without making them. Each is planned on the result of the previous ones.
// R1. A group moves at most once, from the fullest node first, and only while its services are ready and its copies are whole.
// R2. A synchronous volume moves only to its mirror. Any other move would leave it without one for a while.
// R3. Copies move afterwards, so that the apps of each node would spread over the others if it were lost. Those of privileged data
//     move only to trusted nodes.
// R4. Nothing moves to another architecture, where its data may be unreadable, unless a holder is there already.

import { present } from '../../../lib/assert.ts';
import { obstacleInHolds } from '../../../model/holds/admission.ts';
import { scopeOfVolumes } from '../../../model/holds/scope.ts';
import type { Assignment, Node, Volume } from '../../../model/objects.ts';
import { type App, appOf, runsOnce } from '../../../model/scheduling/app.ts';
import { isOpenNode } from '../../../model/scheduling/node.ts';
import { isActiveReplica, isReady } from '../../../model/services/replica.ts';
import { obstacleToBegin } from '../../../model/volumes/beginning.ts';
import { copyCommandLevels } from '../../../model/volumes/copy-commands.ts';
import { obstacleToCopyMove } from '../../../model/volumes/copy-moves.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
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
import { proxyNodesOf } from '../../../server/control/scheduler/proxy-nodes.ts';
import { isMovable } from '../../../server/control/scheduler/rebalance.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { copyLimits } from '../limits.ts';
import { copiesWanted, hasCurrentCopy, isCopied, isDiscarding, isServed, isTrustedWith } from './copies.ts';
import { groupsIn } from './groups.ts';
import { loadOfGroup, loadOfNode } from './loads.ts';
import { bytesToSend, lacksSpace, type SpaceFacts } from './space.ts';

/** A node after the moves that are planned so far. */
interface Site {
  readonly name: string;
  readonly node: Node;
  load: Load;
  replicas: readonly Assignment[];
  /** The volumes that the plan sends to it. */
  readonly incoming: Volume[];
}

/** A group after the moves that are planned so far. */
interface Tenant {
  readonly group: VolumeGroup;
  readonly app: App;
  readonly load: Load;
  owner: Site;
  holders: readonly string[];
}

/** `earlier`: the moves of replicas without data. Yields between steps. */
export function* planDataMoves(
  earlier: readonly PlannedMove[],
  facts: SpaceFacts,
): Generator<void, DataPlan> {
  const { view } = facts;
  if (groupsIn(view).length === 0) return {};
  const sites = sitesAfter(earlier, facts);
  const open = [...sites.values()].filter(
    ({ name, node }) => isOpenNode(node) && facts.states.current.has(name),
  );
  const tenants = groupsIn(view).flatMap((group): Tenant[] => {
    const owner = sites.get(group.node);
    if (owner?.node.status.state !== 'ready' || owner.node.spec.drain !== undefined) return [];
    const app = usersAsApp(group.volumes, rowsOf(view));
    return [{ group, app, load: loadOfGroup(group, facts), owner, holders: holdersOf(group) }];
  });
  const dataMoves: DataMove[] = [];
  const unmoved = new Set(tenants);
  while (dataMoves.length < copyLimits.plannedMovesMax) {
    const next = yield* bestMove(unmoved, open, facts);
    if (next === undefined) break;
    const { tenant, to } = next;
    const from = tenant.owner;
    dataMoves.push(plan('volume', tenant, { from, to }, facts));
    transfer(tenant.app.replicas, tenant.load, from, to);
    tenant.holders = tenant.holders.map((one) => (one === to.name ? from.name : one));
    tenant.owner = to;
    unmoved.delete(tenant); // R1
  }
  const staying: { volume: string; reason: string }[] = [];
  for (const tenant of tenants) {
    yield;
    const [to] = unmoved.has(tenant) ? emptierSites(tenant, open) : [];
    const reason = to && obstacleToMove(tenant, to, facts);
    if (reason !== undefined) staying.push({ volume: leadOf(tenant), reason });
    const copy =
      dataMoves.length < copyLimits.plannedMovesMax
        ? copyMoveOf(tenant, { tenants, sites, open }, facts)
        : undefined;
    if (copy === undefined) continue;
    dataMoves.push(plan('copy', tenant, copy, facts));
    tenant.holders = tenant.holders.map((one) => (one === copy.from.name ? copy.to.name : one));
  }
  return { ...(dataMoves.length > 0 && { dataMoves }), ...(staying.length > 0 && { staying }) };
}

function sitesAfter(moves: readonly PlannedMove[], facts: SpaceFacts): ReadonlyMap<string, Site> {
  const { view, memory } = facts;
  const sites = new Map<string, Site>();
  for (const node of view.nodes.values()) {
    const { name } = node.metadata;
    sites.set(name, {
      name,
      node,
      load: loadOfNode(name, facts),
      replicas: view.assignmentsOfNode(name),
      incoming: [],
    });
  }
  for (const move of moves) {
    const [from, to] = [sites.get(move.from), sites.get(move.to)];
    const replicas =
      move.app === undefined
        ? [view.assignments.get(move.assignment) ?? []].flat()
        : appOf(move.app, view).replicas;
    if (from !== undefined && to !== undefined)
      transfer(replicas, loadOf(replicas.filter(isActiveReplica), memory), from, to);
  }
  return sites;
}

function transfer(replicas: readonly Assignment[], load: Load, from: Site, to: Site): void {
  from.load = minus(from.load, load);
  from.replicas = from.replicas.filter((one) => !replicas.includes(one));
  to.load = plus(to.load, load);
  to.replicas = [...to.replicas, ...replicas];
}

interface Route {
  readonly from: Site;
  readonly to: Site;
}

/** Describes a move, and counts the space that it takes. */
function plan(kind: DataMove['kind'], tenant: Tenant, { from, to }: Route, facts: SpaceFacts): DataMove {
  const volumes = tenant.group.volumes.filter((one) => kind === 'volume' || isCopied(one));
  to.incoming.push(...volumes);
  const services = [...new Set(tenant.app.replicas.filter(isReady).map(({ spec }) => spec.service))];
  const sendBytes = bytesToSend(
    volumes.filter((one) => currentMirrorOf(one) !== to.name),
    to.name,
    facts,
  );
  return { kind, volume: leadOf(tenant), services, from: from.name, to: to.name, sendBytes };
}

/** A copy can be requested only through a volume that has copies. */
const leadOf = ({ group: { volumes } }: Tenant): string =>
  present(volumes.find(isCopied) ?? volumes[0], 'a group has a volume').metadata.name;

const pressureWith = ({ node, load }: LoadedNode, more: Load): number => pressureOf(node, plus(load, more));

/** The nodes to which a move is worthwhile, the emptiest first. */
const emptierSites = ({ load, owner }: Tenant, open: readonly Site[]): readonly Site[] =>
  open
    .filter((to) => isWorthMoving(load, owner, to))
    .sort((a, b) => pressureWith(a, load) - pressureWith(b, load));

/** Of the moves from the fullest node, the one that evens out the most memory, and then the one that sends the least. */
function* bestMove(
  tenants: Iterable<Tenant>,
  open: readonly Site[],
  facts: SpaceFacts,
): Generator<void, { readonly tenant: Tenant; readonly to: Site } | undefined> {
  const options = [];
  for (const tenant of tenants) {
    yield;
    const { owner, load, group } = tenant;
    const to = emptierSites(tenant, open).find((site) => obstacleToMove(tenant, site, facts) === undefined);
    if (to === undefined) continue;
    options.push({
      tenant,
      to,
      pressure: pressureOf(owner.node, owner.load),
      peak: Math.max(stepOf(owner.node, minus(owner.load, load)), stepOf(to.node, plus(to.load, load))),
      bytes: bytesToSend(group.volumes, to.name, facts),
    });
  }
  return options.sort((a, b) => b.pressure - a.pressure || a.peak - b.peak || a.bytes - b.bytes)[0];
}

function obstacleToMove(tenant: Tenant, to: Site, facts: SpaceFacts): string | undefined {
  const {
    group: { volumes },
    app,
  } = tenant;
  const rows = rowsOf(facts.view);
  const obstacle =
    obstacleInHolds('drain', scopeOfVolumes(volumes, rows)) ??
    obstacleToBegin({ kind: 'move', to: to.name, volumes }, rows);
  if (obstacle !== undefined) return obstacle;
  const busy = app.replicas.find((one) => isActiveReplica(one) && (!isReady(one) || runsOnce(one)));
  if (busy !== undefined) return `${busy.spec.service} ${runsOnce(busy) ? 'has not ended' : 'is not ready'}`; // R1
  const fixed = app.members.find((one) => !isMovable(one) || one.spec.placement.plugin !== undefined);
  if (fixed !== undefined) return `the rollout or the placement of ${fixed.metadata.name} permits no move`;
  if (proxyNodesOf(app.members, facts.view).includes(tenant.owner.name))
    return `its own proxy is on ${tenant.owner.name}`;
  if (volumes.some((one) => one.spec.sync === true && currentMirrorOf(one) !== to.name))
    return `it is synchronous, and ${to.name} has no current mirror of it`; // R2
  return obstacleToSend(tenant, to, facts);
}

/** What keeps both the group and its copy from going to a node. */
function obstacleToSend({ group, app, owner }: Tenant, to: Site, facts: SpaceFacts): string | undefined {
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
  readonly tenants: readonly Tenant[];
  readonly sites: ReadonlyMap<string, Site>;
  /** The sites that take new data. */
  readonly open: readonly Site[];
}

/** R3. Between nearly empty nodes, only the numbers of copies count. */
function copyMoveOf(tenant: Tenant, { tenants, sites, open }: Cluster, facts: SpaceFacts): Route | undefined {
  const { group, owner, holders } = tenant;
  if (facts.view.level < copyCommandLevels['volume.moveCopy'] || tenant.load.replicas === 0) return undefined;
  if (
    holders.length > copiesWanted(group) ||
    group.volumes.some(({ status }) => status.operation !== undefined)
  )
    return undefined;
  const neighbours = tenants.filter((one) => one.owner === owner && one.load.replicas > 0);
  const afterLoss = (site: Site): LoadedNode & { readonly site: Site } => {
    const held = neighbours.filter((one) => one.holders.includes(site.name));
    const bytes = held.reduce((sum, { load }) => sum + load.bytes, site.load.bytes);
    return { site, node: site.node, load: { bytes, replicas: held.length } };
  };
  const copy = { bytes: tenant.load.bytes, replicas: 1 };
  const [from] = holders
    .flatMap((name) => sites.get(name) ?? [])
    .map(afterLoss)
    .sort((a, b) => pressureOf(b.node, b.load) - pressureOf(a.node, a.load));
  if (from === undefined) return undefined;
  const obstacleOn = (site: Site): string | undefined =>
    obstacleToCopyMove(
      { ...group, node: owner.name },
      { holders, from: from.site.name, to: site.name },
      rowsOf(facts.view),
    ) ?? obstacleToSend(tenant, site, facts);
  const to = open
    .map(afterLoss)
    .filter((one) => isWorthMoving(copy, from, one) && isTrustedWith(group, one.site.name, facts.view))
    .sort((a, b) => pressureWith(a, copy) - pressureWith(b, copy))
    .find(({ site }) => obstacleOn(site) === undefined);
  return to && { from: from.site, to: to.site };
}
