// Decides on which node an app runs (src/model/scheduling/app.ts). Pure.
// P1. A move stops the whole app, so an app stays unless it has to leave: its node is down or drained, no longer matches a
//     placement, or cannot take a replica that the app needs, or its data is on another node. The exception is a proxy for
//     the engine's socket (socket-proxies.ts).
// P2. An app that has to leave keeps running until another node fits all of it.
// P3. A member that cannot start because of its node moves the app only in the revision with which the app was placed. A
//     later rollout with a wrong image must not stop the other members. Nor does it move while an earlier revision of a member
//     serves. Each node is tried once.
// P4. An app prefers the node of its running replicas, then that of its released data, then the one on which it was
//     adopted or that has its project's files, then one whose engine has the networks that it joins, then, while it is down, one
//     that would not be crowded, then one that has its images, then the least used one; with `binpack` in any member, the most
//     used one (D14 of scheduler.ts).
// P5. If the best node may reconnect at any moment, the app waits for it (D9 of scheduler.ts).
// P6. A path that its node lacks moves a running app only if a rollout has added the mount, or a member that has joined needs it.
//     One that has vanished, or is not reported yet, stops nothing.
// P7. An app that runs keeps to the node that its trials prepare. If one fails, it tries the other nodes, and then waits.
// P8. An app waits for its node while that has lost contact, unless a failover has taken its data elsewhere, and given up its replicas.
// P9. An app that runs stays on a node that no longer enforces strict isolation. Only its new replicas wait.
//
// For the capacity of an app, a job counts as one task, and a service with `scale` as its `min`, or at least 1. Members that
// wait for `dependsOn` count too. A stopped member needs no labels or devices, but its data still binds the app.

import { limits } from '../../../lib/limits.ts';
import type { Assignment, Node, Service } from '../../../model/objects.ts';
import {
  type App,
  isJobMember,
  isUnmet,
  misfitOfApp,
  misfitText,
  movedByUser,
  type Need,
  needsOf,
  nodeOfApp,
  obstacleToMove,
  pinsOf,
  pinsText,
  splitDataHint,
  combinedReservation,
} from '../../../model/scheduling/app.ts';
import { failureOf } from '../../../model/scheduling/avoidance.ts';
import { countForgone } from '../../../model/scheduling/devices.ts';
import {
  type FreeCapacity,
  hasReportedPaths,
  isCapacityFilter,
  meetsPlacement,
} from '../../../model/scheduling/fit.ts';
import { ignoringIsolation } from '../../../model/scheduling/isolation.ts';
import {
  assumingPaths,
  ignoringPaths,
  isSamePath,
  isUnreported,
  requiredPaths,
  unmetPaths,
} from '../../../model/scheduling/paths.ts';
import { returnHint, unbindHint } from '../../../model/services/binding.ts';
import { isActiveReplica, isFaultOfNode, isLive, isReady } from '../../../model/services/replica.ts';
import {
  isDoneTrial,
  isFailedTrial,
  needsTrial,
  trialFailure,
  trialsOn,
} from '../../../model/services/trials.ts';
import { adoptedLabel } from '../../../model/volumes/conversion.ts';
import { placeProblem } from '../../../model/volumes/places.ts';
import { isCrowded, type Load, memoryRankOf } from './load.ts';
import { byUse, type Claim, type Use } from './standings.ts';

/** A node as it would be without the app. */
export interface Site {
  readonly node: Node;
  readonly free: FreeCapacity;
  readonly use: Use;
  /** This alone includes the app. Undefined if no memory has been measured. */
  readonly load: Load | undefined;
  readonly assignments: readonly Assignment[];
  /** The number of members whose image it has. */
  readonly images: number;
  readonly hasSession: boolean;
}

export interface Sites {
  readonly on: (node: string) => Site | undefined;
  /** Sorted by name. */
  readonly all: () => readonly Site[];
}

export type AppDecision =
  /** `node` is undefined for an app that has nothing to run, and never had. */
  | { readonly kind: 'stay'; readonly node: string | undefined }
  /** Also to its own node, if a member that has joined still runs elsewhere. */
  | {
      readonly kind: 'move';
      readonly node: string;
      readonly reason?: string | undefined;
      readonly avoided?: readonly string[] | undefined;
    }
  | {
      readonly kind: 'wait';
      readonly explanation: string;
      readonly isProvisional: boolean;
      /** Some node is about to report whether it has the mounted paths. */
      readonly awaitsPaths?: true;
      /** Nodes that it could move to if other replicas released capacity. */
      readonly full: readonly Site[];
    };

/** The explanation of a replica that waits for its app. */
export const waitText = (app: string, explanation = ''): string =>
  `it runs with the app ${app}: ${explanation}`;

const wait = (explanation: string, isProvisional = false, full: readonly Site[] = []): AppDecision => ({
  kind: 'wait',
  explanation,
  isProvisional,
  full,
});

/** For an app without data: its volumes would be created on a broken disk, and then bind it to that node. */
function diskFaultOf({ members }: App, site: Site | undefined): string | undefined {
  const needsDisk = members.some(
    (one) => !isJobMember(one) && one.spec.volumes !== undefined && one.spec.stopped !== true,
  );
  return site !== undefined && needsDisk && placeProblem(site.node) !== undefined
    ? `${site.node.metadata.name} has no working disk for volumes`
    : undefined;
}

export function decideApp(app: App, sites: Sites): AppDecision {
  const pins = pinsOf(app);
  if (pins.length > 1) return wait(`${pinsText(pins)}: ${splitDataHint}`);
  const home = nodeOfApp(app);
  const needs = needsOf(app);
  const active = app.replicas.filter(isActiveReplica);
  const fault =
    pins.length === 0 ? (startFailureOf(app, home) ?? diskFaultOf(app, sites.on(home ?? ''))) : undefined;
  if (needs.length + active.length === 0 && fault === undefined) return { kind: 'stay', node: home };
  if (home === undefined) return chooseNode(app, sites);
  const site = sites.on(home);
  const hasLeft = active.length === 0 && pins.some(({ node }) => node !== home); // P8
  if (site?.node.status.state === 'unknown' && !hasLeft) return wait(`${home} has lost contact`, true);
  const hasStrays = active.some(({ spec }) => spec.node !== home);
  const reason = reasonToLeave(app, {
    home,
    site,
    needs: hasStrays || needs.some(isUnmet) ? needs : undefined,
  });
  if (reason !== undefined) return chooseNode(app, sites, { reason });
  if (fault !== undefined) {
    const avoided = [
      ...(app.members.find(({ status }) => status.appNode?.avoided)?.status.appNode?.avoided ?? []),
      home,
    ];
    if (avoided.length <= limits.nodesAvoidedMax) return chooseNode(app, sites, { reason: fault, avoided }); // P3
  }
  if (!hasStrays) return requestedMove(app, sites) ?? { kind: 'stay', node: home };
  const obstacle = obstacleToMove(app, home);
  return obstacle === undefined ? { kind: 'move', node: home } : wait(obstacle);
}

/** The move that a user has asked for. */
function requestedMove(app: App, sites: Sites): AppDecision | undefined {
  const node = app.replicas.find(({ spec }) => spec.trial === 'requested')?.spec.node;
  const site = node === undefined ? undefined : sites.on(node);
  return site && optionalMove(app, site, movedByUser);
}

/** A move that is given up if its node does not fit, or a service needs a new replica. */
export function optionalMove(app: App, site: Site, reason: string): AppDecision | undefined {
  if (pinsOf(app).length > 0) return undefined;
  const node = site.node.metadata.name;
  const needs = needsOf(app);
  if (needs.some((need) => !isJobMember(need.member) && isUnmet(need))) return undefined;
  if (misfitOfApp(app, needs, site.node, site.free) !== undefined) return undefined;
  if (!site.hasSession) return wait(`${node} has no live session`, true); // P5
  const obstacle = obstacleToMove(app, node) ?? failedTrialOn(app, node);
  return obstacle === undefined ? { kind: 'move', node, reason } : wait(obstacle);
}

/** P7. A failure no longer counts once its service has no replica to lose, as after the loss of its node. */
function failedTrialOn(app: App, node: string): string | undefined {
  const runs = ({ spec }: Assignment): boolean =>
    app.replicas.some((one) => one.spec.service === spec.service && needsTrial(one));
  const failed = trialsOn(node, app.replicas).find((one) => isFailedTrial(one) && runs(one));
  return failed === undefined || pinsOf(app).length > 0 ? undefined : trialFailure(failed);
}

/** P1. `needs`: undefined if no replica has to be created. */
function reasonToLeave(
  app: App,
  {
    home,
    site,
    needs,
  }: { readonly home: string; readonly site: Site | undefined; readonly needs: readonly Need[] | undefined },
): string | undefined {
  const pins = pinsOf(app).filter(({ node }) => node !== home);
  if (pins.length > 0) return pinsText(pins);
  if (site === undefined) return `${home} is gone`;
  const { node, free } = site;
  const isPermitted = app.members.every(({ spec }) => spec.stopped === true || meetsPlacement(spec, node));
  if (needs === undefined && isPermitted && node.spec.drain === undefined) return undefined;
  const runs = app.replicas.some((one) => isActiveReplica(one) && one.spec.node === home);
  const kept = runs ? ignoringIsolation(node) : node; // P9
  const viewed = mayLeaveForPath(app, node) ? assumingPaths(kept, app.members) : ignoringPaths(kept);
  const misfit = misfitOfApp(app, needs ?? [], viewed, free);
  return misfit && `${home} ${misfitText(misfit, viewed, free)}`;
}

/** Whether the app may move because its node lacks a path (P6). */
function mayLeaveForPath({ members, replicas }: App, home: Node): boolean {
  const active = replicas.filter(isActiveReplica);
  const isAtHome = ({ spec }: Assignment): boolean => spec.node === home.metadata.name;
  if (!active.some(isAtHome)) return true;
  return members.some(({ metadata, spec }) => {
    const own = active.filter((one) => one.spec.service === metadata.name);
    const used = own.filter(isAtHome).flatMap((one) => requiredPaths(one.spec.workload));
    const lacking = unmetPaths(spec, home).filter((path) => !isUnreported(path));
    return own.length > 0 && lacking.some((path) => !used.some((one) => isSamePath(one, path)));
  });
}

/** Describes a failed start that lets the app move: one in the revision with which it was placed (P3). */
function startFailureOf({ members, replicas }: App, home: string | undefined): string | undefined {
  const isEarlier = ({ spec }: Assignment): boolean =>
    members.some(({ metadata, status }) => metadata.name === spec.service && spec.revision < status.revision);
  if (replicas.some((one) => isReady(one) && isEarlier(one))) return undefined;
  for (const { metadata, status } of members) {
    if (status.appNode?.revision !== status.revision) continue;
    const own = replicas.filter(
      (one) => one.spec.service === metadata.name && isLive(one) && one.spec.node === home,
    );
    const failed = own.find(isFaultOfNode);
    if (failed !== undefined && own.every(({ spec }) => spec.revision === status.revision))
      return `${metadata.name} could not start on ${home}: ${failureOf(failed)}`;
  }
  return undefined;
}

/** The best node for all of `app`, whether or not it has one. */
export function chooseNode(
  app: App,
  sites: Sites,
  { reason, avoided }: { readonly reason?: string; readonly avoided?: readonly string[] } = {},
): AppDecision {
  const [pin] = pinsOf(app);
  const needs = needsOf(app, true);
  const permitted = pin === undefined ? sites.all() : [sites.on(pin.node) ?? []].flat();
  const checked = permitted
    .filter(({ node }) => avoided?.includes(node.metadata.name) !== true)
    .map((site) => ({ site, misfit: misfitOfApp(app, needs, site.node, site.free) }));
  const [best] = checked
    .flatMap(({ site, misfit }) => (misfit === undefined ? site : []))
    .sort(orderFor(app));
  if (best !== undefined) {
    const node = best.node.metadata.name;
    if (!best.hasSession) return wait(`${node} has no live session`, true); // P5
    const obstacle = obstacleToMove(app, node) ?? failedTrialOn(app, node);
    return obstacle === undefined ? { kind: 'move', node, reason, avoided } : wait(obstacle);
  }
  const awaited = checked.find(({ misfit }) => misfit?.filter === hasReportedPaths)?.site.node.metadata.name;
  if (awaited !== undefined) {
    const explanation = `${awaited} has yet to report the mounted paths`;
    return { kind: 'wait', explanation, isProvisional: true, awaitsPaths: true, full: [] };
  }
  const counts = new Map<string, { count: number; readonly text: (count: number) => string }>();
  const full: Site[] = [];
  for (const { site, misfit } of checked) {
    if (misfit === undefined) continue;
    const { filter, asking, member } = misfit;
    const text = (count: number): string => filter.explain(count, asking) + (member ? ` for ${member}` : '');
    counts.set(text(1), { count: (counts.get(text(1))?.count ?? 0) + 1, text });
    const isFull = isCapacityFilter(filter) && member === undefined && site.hasSession;
    if (isFull && obstacleToMove(app, site.node.metadata.name) === undefined) full.push(site);
  }
  if (pin === undefined) {
    const lines = [...counts.values()].map(({ count, text }) => text(count));
    if (avoided !== undefined) lines.push(`it could not start on ${avoided.join(', ')}`);
    return wait(lines.join(', ') || 'there is no node', false, full);
  }
  const [{ site, misfit } = {}] = checked;
  const state = site && misfit ? misfitText(misfit, site.node, site.free) : 'is gone';
  return wait(
    `${pinsText([pin])}, which ${state}: ${returnHint(site?.node, pin.member)}${unbindHint(pin.member, site?.node)}`,
    false,
    full,
  );
}

const count = (nodes: readonly string[], { node }: Site): number =>
  nodes.filter((name) => name === node.metadata.name).length;

const failedRank = 3;

/** P7. The lowest is the best: prepared, being prepared, untried, failed. */
function rankByTrials(replicas: readonly Assignment[]): (site: Site) => number {
  const failed = new Set(replicas.filter(isFailedTrial).map(({ spec }) => spec.node));
  return ({ node: { metadata } }) => {
    if (failed.has(metadata.name)) return failedRank;
    const trials = trialsOn(metadata.name, replicas);
    if (trials.length === 0) return failed.size < limits.nodesAvoidedMax ? 2 : 4;
    return trials.every(isDoneTrial) ? 0 : 1;
  };
}

/** After its trials, prefers the node of the app's running replicas, then that of its data or its adoption, then one with its engine networks, then one with its optional devices, and then goes by usage (P4). */
function orderFor({ members, replicas }: App): (a: Site, b: Site) => number {
  const running = replicas.filter(isActiveReplica).map(({ spec }) => spec.node);
  const released = members.flatMap(({ status }) => status.bindings ?? []).map(({ node }) => node);
  const homes = members.flatMap(
    ({ metadata, status }) => metadata.labels[adoptedLabel] ?? status.site?.origins?.[0]?.node ?? [],
  );
  const wanted = members
    .flatMap(({ spec }) => spec.networks ?? [])
    .filter(({ engine }) => engine !== undefined);
  const joinable = ({ node }: Site): number =>
    wanted.filter(({ name }) => node.status.engineNetworks?.includes(name)).length;
  const direction = members.some(({ spec }) => spec.placement.strategy === 'binpack') ? -1 : 1;
  const rank = rankByTrials(replicas);
  // A failed trial is reported in a condition, which must not change with the measurements.
  const memoryRank = (site: Site): number =>
    site.load === undefined || rank(site) === failedRank
      ? 0
      : memoryRankOf(site.node, site.load, direction < 0);
  const crowding = (site: Site): number =>
    Number(site.load !== undefined && rank(site) !== failedRank && isCrowded(site.node, site.load));
  return (a, b) =>
    rank(a) - rank(b) ||
    count(running, b) - count(running, a) ||
    count(released, b) - count(released, a) ||
    count(homes, b) - count(homes, a) ||
    joinable(b) - joinable(a) ||
    countForgone(members, a.node) - countForgone(members, b.node) ||
    (running.length > 0 ? 0 : crowding(a) - crowding(b) || b.images - a.images) ||
    memoryRank(a) - memoryRank(b) ||
    direction * byUse(a.use, b.use) ||
    Number(b.hasSession) - Number(a.hasSession);
}

/** Reserves capacity on `node` for the replicas that `app` does not have there yet, such as those that wait for `dependsOn`. */
export function claimOfApp(app: App, node: string): Claim | undefined {
  const isThere = (one: Assignment): boolean => isActiveReplica(one) && one.spec.node === node;
  const missing = needsOf(app).filter(({ replicas }) => !replicas.some(isThere));
  const service: Service | undefined = missing.length === 0 ? undefined : combinedReservation(app, missing);
  return service && { service, node, appReplicas: missing.map(({ member }) => member) };
}
