// Apps: the services and jobs of a manifest with `together`. Apply, the controllers and the clients share these functions.
//
// G1. An app has at most one node, which is in the status of every member. Only one entry changes it, for all members.
// G2. A replica is created only on that node, and only when no replica of the app may still run on another one. As for any service,
//     a replica on a node that is down is not waited for. Only a step or job may outlast a move (Y4 of src/server/state/apply/app.ts).
// G3. Data of any member pins the whole app.
// G4. A node must meet the requirements of every member that is not stopped, and have capacity for all of them at once.
// G5. A replica that has ended for good stays in its slot when the app moves, so a one-shot step does not run again.
// G6. Apps whose containers share a namespace, such as the network of a VPN, are placed as one app, under the first of their names.

import { jobNameOf } from '../jobs/jobs.ts';
import type { Assignment, Job, Node, Service } from '../objects.ts';
import { activeBindings } from '../services/binding.ts';
import { dependencyFailed } from '../services/dependencies.ts';
import { conditionOf, progressingType } from '../services/progress.ts';
import {
  holdsSlot,
  isActiveReplica,
  isEnded,
  isHeld,
  isReserving,
  isUnknown,
  priorityOf,
} from '../services/replica.ts';
import { isOnDemand } from '../services/sleep.ts';
import {
  canIsolate,
  type FitFilter,
  type FreeCapacity,
  milli,
  misfitOfCapacity,
  misfitWhileHeld,
} from './fit.ts';
import { withoutAppPaths } from './paths.ts';

export interface App {
  readonly name: string;
  /** Its services, then its jobs as `job/NAME` (jobs.ts), each sorted by name. */
  readonly members: readonly Service[];
  /** The assignments of all members. */
  readonly replicas: readonly Assignment[];
}

export interface AppRows {
  membersOf(app: string): readonly Service[];
  assignmentsOfService(name: string): readonly Assignment[];
}

/** G6. The app as which `member` is placed. Undefined if it is in none. */
export const placedAppOf = ({ spec, status }: Service | Job): string | undefined =>
  status.joinedApps?.[0] ?? spec.app;

/** G6. The members of the app `name`, and of those that are placed with it. */
export function placedMembersOf(name: string, rows: Pick<AppRows, 'membersOf'>): readonly Service[] {
  const own = rows.membersOf(name);
  return own[0]?.status.joinedApps?.flatMap((app) => rows.membersOf(app)) ?? own;
}

export function appOf(name: string, rows: AppRows): App {
  const members = placedMembersOf(name, rows);
  return {
    name: members[0]?.status.joinedApps?.[0] ?? name,
    members,
    replicas: members.flatMap(({ metadata }) => rows.assignmentsOfService(metadata.name)),
  };
}

/** An app has at most one node, which is in the status of every member (G1). */
export const nodeOfApp = ({ members }: Pick<App, 'members'>): string | undefined =>
  members.find(({ status }) => status.appNode !== undefined)?.status.appNode?.name;

/** Whether `member` is in an app that is not on `node`. */
export const hasAppLeft = (member: Service | Job | undefined, node: string): boolean =>
  member?.spec.app !== undefined && member.status.appNode?.name !== node;

export const isJobMember = ({ metadata }: Service): boolean => jobNameOf(metadata.name) !== undefined;

/** The service with the highest priority, which is that of the whole app. */
export const leadOf = ({ members }: Pick<App, 'members'>): Service | undefined =>
  members.filter((one) => !isJobMember(one)).sort((a, b) => priorityOf(b) - priorityOf(a))[0];

/** The priority that protects the replicas of `service` from preemption. */
export const effectivePriority = (service: Service | undefined, rows: Pick<AppRows, 'membersOf'>): number =>
  priorityOf(
    service?.spec.app === undefined ? service : leadOf({ members: placedMembersOf(service.spec.app, rows) }),
  );

export interface Pin {
  readonly node: string;
  /** The first member with data on that node. */
  readonly member: Service;
}

/** G3: one for each node with data. With more than one, the app cannot run. */
export function pinsOf({ members }: Pick<App, 'members'>): readonly Pin[] {
  const pins = new Map<string, Pin>();
  for (const member of members) {
    for (const { node } of [...(member.status.volumes ?? []), ...activeBindings(member)])
      if (!pins.has(node)) pins.set(node, { node, member });
  }
  return [...pins.values()];
}

/** `db has data on pi-1, and web on pi-2` */
export const pinsText = (pins: readonly Pin[]): string =>
  pins
    .map(({ member, node }, at) => `${member.metadata.name} ${at === 0 ? 'has data ' : ''}on ${node}`)
    .join(', and ');

/** The reason of a move that `service.move` has requested. */
export const movedByUser = 'a user moved it';

export const splitDataHint =
  'bring the data to one node (copy mounted directories, then run `orion unbind SERVICE --to NODE`), or remove `together`';

/** It may have started, and cannot be started again elsewhere. */
export const runsOnce = (replica: Assignment): boolean =>
  isActiveReplica(replica) && replica.spec.workload.restart === 'never' && !isHeld(replica);

/** G2, G3: why no replica of `app` may be created on `node` now, whatever its capacity. */
export function obstacleInApp(app: App, node: string): string | undefined {
  if (nodeOfApp(app) !== node) return `the app ${app.name} is not on ${node}`;
  const pins = pinsOf(app).filter((pin) => pin.node !== node);
  if (pins.length > 0) return pinsText(pins);
  const other = app.replicas.find((one) => isReserving(one) && one.spec.node !== node);
  return other && `${other.spec.service} has to end on ${other.spec.node} first`;
}

/** Whether its new revision does not work. A revision that only lacks a node recovers by a move. */
function isBroken(member: Service): boolean {
  const reason = conditionOf(member, progressingType)?.reason;
  const lacksNode = member.status.conditions.some(
    ({ type, status }) => type === 'Placed' && status === 'False',
  );
  return reason === 'ReplicaFailed' || (reason === 'DeadlineExceeded' && !lacksNode);
}

/** Whether a missing replica of `service` could start with `revision`. */
export const canStartAgain = (
  { status: { revision: current, fallback } }: Service,
  revision: number,
): boolean => revision === current || (revision === fallback?.revision && fallback.hasNewerData !== true);

/** Why the replicas that `app` has on other nodes than `node` must not be stopped now. */
export function obstacleToMove({ members, replicas }: App, node: string): string | undefined {
  const leaving = replicas.filter((one) => isActiveReplica(one) && one.spec.node !== node);
  const once = leaving.find(runsOnce);
  if (once !== undefined)
    return `${once.spec.service} runs only once, and has not ended on ${once.spec.node}`;
  const haltedReasons = new Set(['Paused', 'Canary', ...(members.some(isBroken) ? [dependencyFailed] : [])]);
  for (const member of members) {
    const { metadata } = member;
    const progressing = conditionOf(member, progressingType);
    if (progressing === undefined || !(isBroken(member) || haltedReasons.has(progressing.reason))) continue;
    if (leaving.some(({ spec }) => spec.service === metadata.name && !canStartAgain(member, spec.revision)))
      return `the rollout of ${metadata.name} has halted: ${progressing.message}`;
  }
  return undefined;
}

/** A replica that a member asks for. */
export interface Need {
  readonly member: Service;
  /** The replicas of its member with its index. */
  readonly replicas: readonly Assignment[];
}

/**
 * The replicas that `app` asks for now, without those that have ended for good. A job counts as one task, and a service with `scale`
 * at its minimum, so that load never moves an app. `withIdle`: also sleeping services, and jobs without an active run.
 */
export function needsOf({ members, replicas }: App, withIdle = false): readonly Need[] {
  return members.flatMap((member): Need[] => {
    const { metadata, spec, status } = member;
    const own = replicas.filter((one) => one.spec.service === metadata.name);
    if (isJobMember(member)) return withIdle || status.desired > 0 ? [{ member, replicas: own }] : [];
    if (spec.stopped === true) return [];
    const asked = Math.min(spec.replicas, Math.max(1, spec.scale?.min ?? spec.replicas));
    const length = withIdle && isOnDemand(spec) ? 1 : asked;
    const needs = Array.from({ length }, () => ({ member, replicas: [] as Assignment[] }));
    for (const one of own)
      if (one.spec.serviceUid === metadata.uid) needs[one.spec.index]?.replicas.push(one);
    return needs.filter((need) => !currentOf(need).some((one) => isEnded(one) || isUnknown(one)));
  });
}

const currentOf = ({ member, replicas }: Need): readonly Assignment[] =>
  replicas.filter((one) => holdsSlot(one) && one.spec.revision === member.status.revision);

/** Whether a replica has to be created for `need`. */
export const isUnmet = (need: Need): boolean =>
  isJobMember(need.member) ? !need.replicas.some(isReserving) : currentOf(need).length === 0;

/** One replica that reserves as much as all `needs` of `app` together, with the priority of the app. */
export function combinedReservation(app: App, needs: readonly Need[]): Service | undefined {
  const lead = leadOf(app) ?? app.members[0];
  if (lead === undefined) return undefined;
  const specs = needs.map(({ member }) => member.spec);
  const total = (of: (spec: Service['spec']) => number): number =>
    specs.reduce((sum, one) => sum + of(one), 0);
  const gpuMemory = total((one) => one.resources.gpuMemory ?? 0);
  const resources = {
    cpu: total((one) => milli(one.resources.cpu)) / 1_000,
    memory: total((one) => one.resources.memory),
    ...(gpuMemory > 0 && { gpuMemory }),
  };
  const placement = { ...lead.spec.placement, gpus: total((one) => one.placement.gpus ?? 0) };
  return {
    ...lead,
    spec: { ...lead.spec, resources, placement, ports: specs.flatMap(({ ports }) => ports) },
  };
}

export interface AppMisfit {
  readonly filter: FitFilter;
  /** The member that fails the filter, or the sum of all. */
  readonly asking: Service;
  /** The name of that member, if the filter concerns only it. */
  readonly member: string | undefined;
}

/** G4. `free`: the capacity of `node` without the replicas of `app`. */
export function misfitOfApp(
  app: App,
  needs: readonly Need[],
  node: Node,
  free: FreeCapacity,
): AppMisfit | undefined {
  // The jobs of an app that resumes after an update do not keep it from a cordoned node.
  const resumes = app.members.some(({ status }) => status.resumesOn?.includes(node.metadata.name));
  const open = resumes ? { ...node, spec: { ...node.spec, schedulable: true } } : node;
  for (const member of app.members.filter(({ spec }) => spec.stopped !== true)) {
    const asking = { ...member, spec: withoutAppPaths(member.spec, app.members) };
    const filter = misfitWhileHeld(asking, open, free);
    if (filter === undefined) continue;
    const isOfNode = filter.name === 'ready' || filter.name === 'usable';
    return { filter, asking, member: isOfNode ? undefined : asking.metadata.name };
  }
  // A stopped member also isolates the others.
  const isolated = app.members.find((member) => !canIsolate.check(member, node, free));
  if (isolated !== undefined) return { filter: canIsolate, asking: isolated, member: isolated.metadata.name };
  const asking = combinedReservation(app, needs);
  const filter = asking && misfitOfCapacity(asking, node, free);
  return asking && filter && { filter, asking, member: undefined };
}

/** A predicate that follows the name of `node`, such as `is drained`. */
export function misfitText({ filter, asking, member }: AppMisfit, node: Node, free: FreeCapacity): string {
  const detail = filter.detail(asking, node, free);
  if (filter.name === 'ready' || filter.name === 'usable') return detail;
  return `cannot take ${member ?? 'the whole app'} (${filter.name}: ${detail})`;
}

/** Of the `assignments` of a node, those that compete with `app` for capacity. Stopping ones only delay its start. */
export function competingReplicas(
  { replicas }: App,
  assignments: readonly Assignment[],
): readonly Assignment[] {
  const own = new Set(replicas.map(({ metadata }) => metadata.name));
  return assignments.filter(({ metadata, spec }) => spec.desired === 'running' && !own.has(metadata.name));
}
