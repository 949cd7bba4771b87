// The node of an app (src/model/scheduling/app.ts).
// Y1. The entry that gives an app another node asks its replicas on all other nodes to stop.
// Y2. A member that joins an app takes over its node, and one that leaves it forgets the node.
// Y3. A request that would pin the members of an app to different nodes is refused.
// Y4. Only data keeps an app from returning to the node on which it still runs. A step or job ends where it is, and until then
//     the app gets no new replica (G2). If the app cannot stay, it leaves later, by a prepared move.

import type { Issue } from '../../../lib/errors.ts';
import type { ApplyResult, Manifest } from '../../../model/command.ts';
import { jobNameOf, programsIn } from '../../../model/jobs/jobs.ts';
import { modelLimits } from '../../../model/limits.ts';
import type { Service } from '../../../model/objects.ts';
import type { Reason } from '../../../model/refusals/reason.ts';
import {
  type App,
  appOf,
  leadOf,
  misfitOfApp,
  misfitText,
  needsOf,
  nodeOfApp,
  obstacleToMove,
  pinsOf,
  pinsText,
  placedMembersOf,
  competingReplicas,
  runsOnce,
  splitDataHint,
} from '../../../model/scheduling/app.ts';
import { freeCapacityOf } from '../../../model/scheduling/fit.ts';
import { dependencyFailed } from '../../../model/services/dependencies.ts';
import { rollingOut } from '../../../model/services/progress.ts';
import { isFaultOfNode, isReserving, isTrial } from '../../../model/services/replica.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { withConditions } from '../conditions.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { askToStop } from './assignment-stop.ts';
import { recordEvent } from './event.ts';
import { joinApps } from './joined-apps.ts';
import { rootOf } from './outcome.ts';
import { type CommandOf, refused, stale } from './validate.ts';

type AppNode = NonNullable<Service['status']['appNode']>;

export function placeApp(overlay: Overlay, command: CommandOf<'app.place'>): ApplyResult {
  const { node, from, reason, avoided } = command;
  const app = appOf(command.app, overlay);
  if (app.members.length === 0 || nodeOfApp(app) !== from) return stale(`app "${app.name}" has changed`);
  const obstacle = moveApp(overlay, app, {
    name: node,
    ...(reason !== undefined && { reason }),
    ...(avoided !== undefined && { avoided: [...avoided] }),
  });
  return obstacle === undefined ? { kind: 'done' } : stale(obstacle);
}

/** Why `app` cannot get the node `to` now. */
export function obstacleToPlace(overlay: Overlay, app: App, to: AppNode): Reason | undefined {
  const node = overlay.get('node', to.name);
  if (node === undefined) return ['no-such-node', to.name];
  const pins = pinsOf(app).filter((pin) => pin.node !== to.name);
  if (pins.length > 0) return ['detail', pinsText(pins)];
  const free = freeCapacityOf(node, competingReplicas(app, overlay.assignmentsOfNode(to.name)));
  const misfit = misfitOfApp(app, needsOf(app), node, free);
  const obstacle = misfit ? `${to.name} ${misfitText(misfit, node, free)}` : obstacleToMove(app, to.name);
  return obstacle === undefined ? undefined : ['detail', obstacle];
}

/** Gives an app another node (Y1). Returns the obstacle, if there is one, and then changes nothing. */
export function moveApp(overlay: Overlay, app: App, to: AppNode): Reason | undefined {
  const obstacle = obstacleToPlace(overlay, app, to);
  if (obstacle === undefined) giveNode(overlay, app, to);
  return obstacle;
}

/** Returns the app to the node on which it still runs, unless data pins it elsewhere (Y4). */
export function moveAppBack(overlay: Overlay, app: App, node: string): void {
  if (pinsOf(app).some((pin) => pin.node !== node)) return;
  const replicas = app.replicas.filter((one) => !runsOnce(one));
  giveNode(
    overlay,
    { ...app, replicas },
    { name: node, reason: `it kept running on ${node}` },
    { isReturn: true },
  );
}

/** A return records no revision: the app already runs there, so a failed start must not move it (P3 of app-placement.ts). */
function giveNode(overlay: Overlay, app: App, to: AppNode, { isReturn = false } = {}): void {
  const from = nodeOfApp(app);
  const lead = leadOf(app)?.metadata;
  stopOutside(overlay, app, to.name);
  if (from === to.name) return;
  for (const member of app.members)
    setAppNode(overlay, member, isReturn ? to : { ...to, revision: member.status.revision });
  if (from === undefined || lead === undefined) return;
  recordEvent(overlay, {
    regarding: { kind: 'Service', name: lead.name, uid: lead.uid },
    type: 'Normal',
    reason: 'AppMoved',
    message: `the app ${app.name} moves from ${from} to ${to.name}: ${to.reason}`,
    source: 'scheduler',
  });
}

/** Stops all replicas of a preempted app, and takes its node away. */
export function evictApp(overlay: Overlay, app: App): void {
  stopOutside(overlay, app, undefined);
  for (const member of app.members) setAppNode(overlay, member, undefined);
}

function stopOutside(overlay: Overlay, { replicas }: App, node: string | undefined): void {
  for (const replica of replicas) {
    if ((replica.spec.node === node && !isTrial(replica)) || replica.spec.evicted === true) continue;
    // A step that its node could not start has not run.
    if (isReserving(replica) || isFaultOfNode(replica) || isTrial(replica))
      askToStop(overlay, replica, node === undefined ? 'preempted' : 'app-moved');
  }
}

function setAppNode(overlay: Overlay, member: Service, appNode: AppNode | undefined): void {
  const job = overlay.get('job', jobNameOf(member.metadata.name) ?? '');
  if (job !== undefined)
    return overlay.put('job', { ...job, status: withField(job.status, 'appNode', appNode) });
  const status = withField(member.status, 'appNode', appNode);
  // The deadline of an unfinished rollout counts from now.
  const isRollingOut = overlay.revisionsOf(member.metadata.name).at(-1)?.result !== 'complete';
  const rollout = isRollingOut && { rollout: { ...status.rollout, since: overlay.time } };
  overlay.put('service', { ...member, status: { ...status, ...rollout } });
}

/** Y2: the status of a service or job that is written with `app`. */
export function statusInApp<Status extends Pick<Service['status'], 'appNode'>>(
  overlay: Overlay,
  app: string | undefined,
  status: Status,
): Status {
  if ((app === undefined) === (status.appNode === undefined)) return status;
  const name = app && nodeOfApp({ members: overlay.membersOf(app) });
  return withField(status, 'appNode', name === undefined ? undefined : { name });
}

/**
 * A new revision of a member may be the fix that others wait for. Their failure is withdrawn in the same entry, so that a client
 * that follows their rollouts does not report it again.
 */
export function retryDependents(overlay: Overlay, { spec }: Service): void {
  for (const member of spec.app === undefined ? [] : overlay.membersOf(spec.app)) {
    const { status } = member;
    if (!status.conditions.some(({ reason }) => reason === dependencyFailed)) continue;
    const conditions = withConditions(status.conditions, [rollingOut(status.revision)], overlay.time);
    overlay.put('service', { ...member, status: { ...status, conditions } });
  }
}

const largerAppsLevel = 6;

/** Y3. Called after the writes of a request, which a refusal discards. `path`: the location of the issue. */
export function refusedApp(overlay: Overlay, name: string | undefined, path = ''): ApplyResult | undefined {
  if (name === undefined) return undefined;
  const members = overlay.membersOf(name);
  const issue = (message: string): Issue[] => [{ path, message }];
  const membersMax = overlay.level < largerAppsLevel ? 100 : modelLimits.appMembersMax;
  if (members.length > membersMax) {
    const message = `"${name}" would have ${members.length}: apply with --prune, or split it`;
    return refused('INVALID', ['too-many-app-members', membersMax], issue(message));
  }
  if (members.some(({ spec }) => spec.everyNode === true))
    return refused('CONFLICT', ['app-on-every-node', name]);
  joinApps(overlay);
  const placed = placedMembersOf(name, overlay);
  const [first, ...rest] = pinsOf({ members: placed.map((one) => withVolumes(overlay, one)) });
  if (first === undefined || rest.length === 0) return undefined;
  const others = rest.map(({ member, node }): Reason => ['data-on-node', member.metadata.name, node]);
  return refused(
    'CONFLICT',
    ['app-split', name, first.member.metadata.name, first.node, ...others],
    issue(splitDataHint),
  );
}

/** `status.volumes` is derived only after the command. */
function withVolumes(overlay: Overlay, member: Service): Service {
  const volumes = volumeNamesOf(member.spec).flatMap((name) => {
    const node = overlay.get('volume', name)?.status.node;
    return node === undefined ? [] : { name, node };
  });
  return { ...member, status: { ...member.status, volumes } };
}

export function refusedApps(overlay: Overlay, manifests: readonly Manifest[]): ApplyResult | undefined {
  return manifests
    .map((one, number) =>
      refusedApp(
        overlay,
        programsIn(one).find(({ spec }) => spec.app !== undefined)?.spec.app,
        `${rootOf(manifests, number)}spec.together`,
      ),
    )
    .find((refusal) => refusal !== undefined);
}
