// An *operation* is a move, a restore or an import: it gives volumes another node or other data. It is stored
// in `status.operation` of each volume, and has up to three steps. In `preparing`, the data is brought to the
// target while the app runs. In `stopping`, the app stops. In `finishing`, the rest is copied.
//
// This file finds the services that an operation affects, and the obstacles to it. An `obstacle…` function
// returns a message for the user, or undefined if there is none. Apply
// (src/features/volumes/apply-operations.ts) and the controllers share them, so that a controller proposes
// only what apply accepts.
//
// X1. An operation ends with one log entry that raises the epoch, or changes nothing.
// X2. Its *users* are the services and jobs that mount one of its volumes, and the members of their apps.
//     Those of a conversion (conversion.ts) include its apps.
// X3. From the step `stopping` on, no user gets a replica. The final copy and the commit wait until all
//     replicas have ended. The same holds for the other services and jobs whose version a restore changes
//     (version-changes.ts).
// X4. A move prepares its target with *held* replicas, which fetch the image and build, but do not start.
//     Only the end of the operation releases or stops them.
// X5. The target must fit all users. That is checked at the beginning, before they stop, and at the commit.
// X6. A volume that is not ready gets no replica during an operation, because that replica would create it
//     empty.

import { agentSupports } from '../capabilities.ts';
import { asService, isAttempt, jobNameOf } from '../jobs/jobs.ts';
import type { Assignment, Job, Node, Service, Volume } from '../objects.ts';
import {
  type App,
  type AppRows,
  effectivePriority,
  misfitOfApp,
  needsOf,
  obstacleToMove,
  placedMembersOf,
  competingReplicas,
  runsOnce,
} from '../scheduling/app.ts';
import { freeCapacityOf } from '../scheduling/fit.ts';
import { shownNodeState } from '../scheduling/node.ts';
import { isWitness, obstacleInWitness } from '../scheduling/witness.ts';
import { activeBindings, dataMountsOf } from '../services/binding.ts';
import { isHeld, isReserving } from '../services/replica.ts';
import { activeUpdate } from '../services/updates.ts';
import { mountsVolume, volumeNamesOf } from '../services/volumes.ts';
import { appsOf, isInConversionOf } from './conversion.ts';
import { currentMirrorOf, mayWriteUnseen, obstacleToImages } from './mirrors.ts';
import { disksOf, hasFailedPlace, obstacleInDisks, placeProblem } from './places.ts';
import { isRefillable } from './returning.ts';
import type { VolumeOperation } from './status-schema.ts';
import { versionChangesOf } from './version-changes.ts';

interface Tables {
  readonly volume: Volume;
  readonly service: Service;
  readonly job: Job;
  readonly node: Node;
}

export interface OperationRows extends AppRows {
  readonly level: number;
  get<Name extends keyof Tables>(table: Name, name: string): Tables[Name] | undefined;
  all<Name extends keyof Tables>(table: Name): readonly Tables[Name][];
  assignmentsOfNode(name: string): readonly Assignment[];
}

/** What an operation does, whether or not it has begun. */
export interface OperationIntent extends Pick<
  VolumeOperation,
  'kind' | 'to' | 'isOwnerOutdated' | 'emptied'
> {
  readonly volumes: readonly Volume[];
}

/** `name`: that of a service, or `job/NAME`. */
function userNamed(name: string, rows: OperationRows): Service | undefined {
  const job = rows.get('job', jobNameOf(name) ?? '');
  return job === undefined ? rows.get('service', name) : asService(job);
}

const withApp = (user: Service, rows: AppRows): readonly Service[] =>
  user.spec.app === undefined ? [user] : placedMembersOf(user.spec.app, rows);

const volumesOf = (user: Service, rows: OperationRows): readonly Volume[] =>
  volumeNamesOf(user.spec).flatMap((name) => rows.get('volume', name) ?? []);

/** The app whose conversion fills `volumes`, if any. */
export const convertedAppOf = (volumes: readonly Volume[]): string | undefined =>
  volumes[0]?.status.operation?.conversion?.app;

/** That app, and those that share an original with it. */
const convertedAppsOf = (volumes: readonly Volume[]): readonly string[] => [
  ...new Set(
    volumes.flatMap(({ status }) =>
      status.operation?.conversion ? appsOf(status.operation.conversion) : [],
    ),
  ),
];

/** The volumes that a conversion fills now for `app`. */
const volumesInConversion = (app: string, rows: OperationRows): readonly Volume[] =>
  rows.all('volume').filter((one) => isInConversionOf(app, one));

/** Lists the services and jobs that mount one of the volumes, and the others of their apps (X2). */
export function usersOf(volumes: readonly Volume[], rows: OperationRows): readonly Service[] {
  const users = volumes
    .flatMap(({ status }) => status.usedBy)
    .flatMap((name) => userNamed(name, rows) ?? [])
    .flatMap((user) => withApp(user, rows));
  users.push(...convertedAppsOf(volumes).flatMap((app) => rows.membersOf(app)));
  return [...new Map(users.map((user) => [user.metadata.name, user])).values()];
}

/** The users, and the other members of their apps whose version the operation changes. */
export function membersStoppedFor(volumes: readonly Volume[], rows: OperationRows): readonly Service[] {
  const users = usersOf(volumes, rows);
  const others = versionChangesOf(volumes).filter(({ name }) =>
    users.every((one) => one.metadata.name !== name),
  );
  return [...users, ...others.flatMap(({ name }) => userNamed(name, rows) ?? [])];
}

/** The volume whose restore has stopped `member` to change its version. */
const volumeRestoringVersion = ({ metadata }: Service, rows: OperationRows): Volume | undefined =>
  rows
    .all('volume')
    .find(
      ({ status: { operation } }) =>
        operation?.step === 'stopping' &&
        operation.version?.changes.some(({ name }) => name === metadata.name),
    );

/** The users of the volumes of `user`, which must all run on one node. */
export const usersSharingVolumes = (user: Service, rows: OperationRows): App =>
  usersAsApp(volumesOf(user, rows), rows);

/** Whether this is a held replica on the target, which only the end of the operation releases (X4). */
export const preparesTarget = (replica: Assignment, to: string): boolean =>
  isHeld(replica) && replica.spec.node === to;

/**
 * The replicas that must end before the data is final (X3). Those of earlier revisions and of deleted
 * services count.
 */
export function replicasToEnd({ volumes, to }: OperationIntent, rows: OperationRows): readonly Assignment[] {
  const ofUsers = membersStoppedFor(volumes, rows).flatMap(({ metadata }) =>
    rows.assignmentsOfService(metadata.name),
  );
  const mounting = volumes.flatMap(({ metadata, status }) =>
    rows
      .assignmentsOfNode(status.node ?? '')
      .filter(({ spec }) => mountsVolume(spec.workload, metadata.name)),
  );
  const isInPlace = volumes.some(({ status }) => status.node === to) || convertedAppOf(volumes) !== undefined;
  return [...new Set([...ofUsers, ...mounting])].filter(
    (one) => isReserving(one) && (isInPlace || !preparesTarget(one, to)),
  );
}

/** The volume whose operation keeps the controllers from changing the replicas of `user` (X3, X4, X6). */
export function suspendingVolume(user: Service, rows: OperationRows): Volume | undefined {
  if ((user.spec.volumes ?? user.spec.app) === undefined) return volumeRestoringVersion(user, rows);
  const { app } = user.spec;
  const [converted] = app === undefined ? [] : volumesInConversion(app, rows);
  if (converted !== undefined && converted.status.operation?.step !== 'preparing') return converted;
  const members = withApp(user, rows);
  const isPreparing = (to: string): boolean =>
    members.some(({ metadata }) =>
      rows.assignmentsOfService(metadata.name).some((one) => preparesTarget(one, to)),
    );
  return members
    .flatMap((member) => volumesOf(member, rows))
    .find(({ status: { operation, phase, node } }) => {
      if (operation === undefined) return false;
      if (operation.step !== 'preparing' || phase !== 'ready') return true;
      return operation.to !== node && isPreparing(operation.to);
    });
}

/** Whether the data on the node `name` can be reached, or may be soon. */
export const isAlive = (name: string | undefined, rows: OperationRows): boolean =>
  (rows.get('node', name ?? '')?.status.state ?? 'down') !== 'down';

/** Why the node `name` can neither send nor receive data now. */
export function obstacleOnNode(name: string, rows: OperationRows): string | undefined {
  const node = rows.get('node', name);
  if (node === undefined) return `there is no node "${name}"`;
  if (isWitness(node)) return obstacleInWitness(node);
  if (node.status.state !== 'ready') return `${name} is ${node.status.state}`;
  if (placeProblem(node) !== undefined)
    return `${name} has no working disk for volumes: see \`orion describe node ${name}\``;
  return agentSupports(node, 'level3') ? undefined : `the agent of ${name} cannot copy volumes: upgrade it`;
}

/** The users of `volumes` as one app, since they share a node. */
export function usersAsApp(volumes: readonly Volume[], rows: OperationRows): App {
  const members = usersOf(volumes, rows);
  const replicas = members.flatMap(({ metadata }) => rows.assignmentsOfService(metadata.name));
  return { name: '', members, replicas };
}

/** Why the operation cannot go on, with a hint (X5). */
export function obstacleToOperation(intent: OperationIntent, rows: OperationRows): string | undefined {
  const taken = intent.volumes.find(
    (one) => one.status.operation?.conversion && one.status.original && !isRefillable(one),
  );
  if (taken !== undefined) return `the volume ${taken.metadata.name} has data already`; // N3 of conversion.ts
  const app = usersAsApp(intent.volumes, rows);
  const isInPlace = intent.volumes.every(({ status }) => status.node === intent.to);
  const obstacle =
    obstacleInUsers(intent, app) ?? obstacleInDisks(rows.get('node', intent.to), disksOf(intent.volumes));
  if (obstacle !== undefined || isInPlace) return obstacle;
  const unmirrored =
    intent.kind === 'move' ? obstacleInMirrors(intent, rows) : obstacleInLostOwner(intent, rows);
  if (unmirrored !== undefined) return unmirrored;
  if (convertedAppOf(intent.volumes) !== undefined) return obstacleToConversion(intent, app, rows);
  const ignoresCordon = isRestoreOfUndo(intent, app);
  // The target comes first: a user should not follow the hint about a tie only to learn that the target is too small.
  return obstacleAtTarget(app, intent.to, rows, { ignoresCordon }) ?? obstacleInTies(intent, app, rows);
}

/** An undo has stopped the app already, so it gets the node with the kept data even if that is cordoned. */
const isRestoreOfUndo = ({ kind }: OperationIntent, { members }: App): boolean =>
  kind === 'restore' && members.some((one) => activeUpdate(one)?.step === 'restoring');

/** A failover or a restore may end on a node without synchronous volumes, but a move does not give them up. */
function obstacleInMirrors({ to, volumes }: OperationIntent, rows: OperationRows): string | undefined {
  const behind = volumes.find((one) => one.status.mirror?.node === to && currentMirrorOf(one) !== to);
  if (behind !== undefined)
    return `the mirror of ${behind.metadata.name} on ${to} is not current: wait for it`;
  const node = rows.get('node', to);
  return node !== undefined && volumes.some(({ status }) => status.device !== undefined)
    ? obstacleToImages(node, volumes, rows)
    : undefined;
}

/** Why a lost owner may still write to one of the volumes, with a hint (M5 of mirrors.ts). */
function obstacleInLostOwner({ volumes }: OperationIntent, rows: OperationRows): string | undefined {
  const volume = volumes.find(
    (one) => mayWriteUnseen(one) && rows.get('node', one.status.node ?? '')?.status.state === 'down',
  );
  if (volume === undefined) return undefined;
  const { node } = volume.status;
  return `${node} may only be cut off, and still write to the volume ${volume.metadata.name}: once it is turned off, run \`orion node remove ${node} --force\``;
}

/** Why the members of `app` cannot follow their volumes to another node. */
export const obstacleAtTarget = (
  app: App,
  to: string,
  rows: OperationRows,
  { ignoresCordon = false } = {},
): string | undefined =>
  misfitOfUsers(app, to, rows) ??
  (ignoresCordon ? undefined : obstacleInCordon(to, rows)) ??
  obstacleOnNode(to, rows) ??
  directoryLeftBehind(app, to);

/** The app stays where it is, so its data must be there, too. */
function obstacleToConversion(intent: OperationIntent, app: App, rows: OperationRows): string | undefined {
  const elsewhere = app.replicas.find(
    (one) => isReserving(one) && one.spec.node !== intent.to && dataMountsOf(one.spec.workload).length > 0,
  );
  if (elsewhere !== undefined) return `${elsewhere.spec.service} has its data on ${elsewhere.spec.node}`;
  return directoryLeftBehind(app, intent.to) ?? obstacleInTies(intent, app, rows);
}

/** An attempt of a job may be stopped, and is retried by the rules of its job. Nothing would start a one-shot service again. */
function obstacleInUsers({ kind, to }: OperationIntent, app: App): string | undefined {
  const replicas = app.replicas.filter((one) => !isAttempt(one));
  if (kind === 'move') return obstacleToMove({ ...app, replicas }, to);
  const once = replicas.find(runsOnce)?.spec.service;
  return once && `${once} runs only once, and has not ended: wait for it, or run \`orion stop ${once}\``;
}

export function obstacleInCordon(name: string, rows: OperationRows): string | undefined {
  const node = rows.get('node', name);
  return node?.spec.schedulable === false
    ? `${name} is ${shownNodeState(node)}: \`orion node uncordon ${name}\` lets it take replicas`
    : undefined;
}

/** Why the members of `app` could not run on the node `name`, even if it were not cordoned. `competing` replicas contend for its capacity. */
export function misfitOfUsers(
  app: App,
  name: string,
  rows: OperationRows,
  competing = competingReplicas(app, rows.assignmentsOfNode(name)),
): string | undefined {
  const found = rows.get('node', name);
  if (found === undefined) return `there is no node "${name}"`;
  if (found.status.leaving === true) return `${name} shuts down`;
  const node = { ...found, spec: { ...found.spec, schedulable: true } };
  const free = freeCapacityOf(node, competing);
  const misfit = misfitOfApp(app, needsOf(app, true), node, free);
  if (misfit === undefined) return undefined;
  const { filter, asking, member = app.members.map(({ metadata }) => metadata.name).join(', ') } = misfit;
  return `${name} cannot take ${member} (${filter.name}: ${filter.detail(asking, node, free)})`;
}

/** A directory of another node than `to` that binds a member, with a hint. */
export function directoryLeftBehind({ members }: App, to: string): string | undefined {
  for (const member of members) {
    const { name } = member.metadata;
    const binding = activeBindings(member).find(({ node }) => node !== to);
    if (binding !== undefined)
      return `${name} also has data in a directory of ${binding.node}, which orion does not copy: bring it to ${to} while ${name} is stopped, or do without it, and run \`orion unbind ${name} --to ${to}\``;
  }
  return undefined;
}

/** The volumes of the users that are neither part of the operation nor on its target. One without data follows them. */
export function volumesLeftBehind({ to, volumes }: OperationIntent, rows: OperationRows): readonly Volume[] {
  const names = new Set(volumes.map(({ metadata }) => metadata.name));
  return [...new Set(usersOf(volumes, rows).flatMap((member) => volumesOf(member, rows)))]
    .filter(({ metadata, status }) => !names.has(metadata.name) && status.node !== to)
    .filter(({ status }) => status.phase === 'ready');
}

/** Whether the node of `other` cannot hand it over to the target of a restore or an import. */
export const isStranded = (
  { status }: Volume,
  { volumes, isOwnerOutdated }: OperationIntent,
  rows: OperationRows,
): boolean =>
  !isAlive(status.node, rows) || (isOwnerOutdated === true && status.node === volumes[0]?.status.node);

/** Why the users cannot leave: they have other data that would stay behind. */
function obstacleInTies(intent: OperationIntent, { members }: App, rows: OperationRows): string | undefined {
  const { kind, to, volumes } = intent;
  for (const member of members) {
    const { name } = member.metadata;
    const binding = activeBindings(member).find(({ node }) => node !== to);
    if (binding !== undefined)
      return `${name} also has data in a directory of ${binding.node}: copy that and run \`orion unbind ${name}\`, or mark the mount as shared`;
  }
  // A move may be one of several that bring the volumes of a service together.
  const left = volumesLeftBehind(intent, rows).find((one) =>
    kind === 'move' ? one.status.node === volumes[0]?.status.node : !isStranded(one, intent, rows),
  );
  if (left === undefined) return undefined;
  const hint = kind === 'move' ? 'try again' : `run \`orion volume move ${left.metadata.name} ${to}\` first`;
  return `its users also mount the volume ${left.metadata.name} on ${left.status.node}: ${hint}`;
}

/** `volumes`, the other volumes of their users, and those that a conversion of their apps fills. Some may come twice. */
export function volumesTiedTo(volumes: readonly Volume[], rows: OperationRows): readonly Volume[] {
  const users = usersOf(volumes, rows);
  const mounted = users.flatMap((user) => volumesOf(user, rows));
  const apps = new Set([convertedAppOf(volumes), ...users.map(({ spec }) => spec.app)]);
  const converted = [...apps].flatMap((app) => (app === undefined ? [] : volumesInConversion(app, rows)));
  return [...volumes, ...mounted, ...converted];
}

/** Why `volumes` can move to no node. */
export function obstacleAtSource(volumes: readonly Volume[], rows: OperationRows): string | undefined {
  const unready = volumes.find(({ status }) => status.phase !== 'ready');
  if (unready !== undefined) return `the volume ${unready.metadata.name} has not been created yet`;
  const node = volumes[0]?.status.node ?? '';
  const name = volumes[0]?.metadata.name;
  if (hasFailedPlace(rows.get('node', node), volumes))
    return `its disk on ${node} does not work: see \`orion describe volume ${name}\` for a failover or restore`;
  if (isAlive(node, rows)) return obstacleOnNode(node, rows);
  // Only the leader knows whether there is a copy.
  return `its node ${node} is down: bring it back, or see \`orion describe volume ${name}\` for a failover or restore`;
}

/**
 * Why the members of `app` could not run on `to` after a failover. Unlike X5, that needs neither the former
 * node nor an end of its replicas.
 */
export const misfitAfterFailover = (app: App, to: string, rows: OperationRows): string | undefined =>
  misfitOfUsers(app, to, rows, competingAfterFailover(app, to, rows));

/** The replicas on `to` that the members of `app` cannot preempt. */
export function competingAfterFailover(app: App, to: string, rows: OperationRows): readonly Assignment[] {
  const priority = Math.min(...app.members.map((one) => effectivePriority(one, rows)));
  return competingReplicas(app, rows.assignmentsOfNode(to)).filter(
    (one) => isAttempt(one) || effectivePriority(rows.get('service', one.spec.service), rows) >= priority,
  );
}

/** What a user must do before the members of `app` can start on `to` after a failover. They ignore a cordon until a deadline. */
export function stepBeforeFailover(
  app: App,
  to: string,
  rows: OperationRows,
  nowMs: number,
): string | undefined {
  const isClosed =
    app.members.length > 0 && Date.parse(rows.get('node', to)?.spec.drain?.deadline ?? '') <= nowMs;
  return (isClosed ? obstacleInCordon(to, rows) : undefined) ?? directoryLeftBehind(app, to);
}
