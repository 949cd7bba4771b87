// Plans the trial of an update (agent/trials/trial.ts): which services it starts, which nodes can run it, and
// what the agent is sent. Rehearsals use the same plan with the running images. Pure.

import type { AppMembers } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { partsOfImage, activeUpdate } from '../../model/services/updates.ts';
import type { VolumeId } from '../../model/services/volume-schema.ts';
import { unkeptDataOf } from '../../model/services/written-data.ts';
import type { VolumeGroup } from '../../model/volumes/groups.ts';
import { isCache } from '../../model/volumes/policy.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import type { TrialService } from '../../protocol/agent/backup-orders.ts';
import { pinFor } from '../../server/state/apply/image-pin.ts';
import type { View } from '../../server/state/view.ts';
import { backupLimits } from '../volume-backups/limits.ts';
import {
  inStartOrder,
  obstacleInTrust,
  needsDevice,
  describeTrial,
  isolatableServices,
} from '../volume-backups/tested.ts';
import { isCopied, isServed, type VolumeFacts } from '../volumes/control/copies.ts';
import { currentHoldersOf } from '../volumes/control/keepers.ts';
import { groupsOfApp } from './control/way-back.ts';
import { pinOfUpdate } from './state/replicas.ts';

/** Whether it should have replicas. A service that sleeps counts. */
const isEnabled = ({ spec }: Service): boolean =>
  spec.stopped !== true && (spec.replicas > 0 || (spec.everyNode ?? spec.scale) !== undefined);

/**
 * The services that a trial starts, in the order of their dependencies: the containers of the app, except
 * those that cannot work in isolation (../volume-backups/tested.ts).
 */
export function triedServices({ services }: AppMembers): readonly Service[] {
  const members = services.filter((one) => one.spec.runtime === 'container' && isEnabled(one));
  return inStartOrder(isolatableServices(members));
}

/**
 * Why the trial cannot run, such as when it would leave out one of `targets`, the services with a new image.
 */
export function obstacleToTrial(app: AppMembers, targets: readonly string[]): string | undefined {
  const tried = triedServices(app).map(({ metadata }) => metadata.name);
  if (tried.length > backupLimits.testedServicesMax)
    return `the app has more than ${backupLimits.testedServicesMax} services`;
  const left = app.services.find(({ metadata: { name } }) => targets.includes(name) && !tried.includes(name));
  if (left === undefined) return undefined;
  return needsDevice(left)
    ? `${left.metadata.name} needs a device`
    : `${left.metadata.name} has no replica, or cannot run in isolation`;
}

/** Why an update of the app needs a user: its trial would prove nothing, or there would be no way back. */
export function obstacleToAutomatic(app: AppMembers, targets: readonly string[]): string | undefined {
  const obstacle = obstacleToTrial(app, targets);
  if (obstacle !== undefined) return `no trial is possible, because ${obstacle}`;
  return [...app.services, ...app.jobs].flatMap((member) =>
    unkeptDataOf(member).map(
      ({ name }) => `${member.metadata.name} writes to ${name}, which no trial sees and no undo restores`,
    ),
  )[0];
}

/**
 * The nodes that have the data of each group, and so can run the trial, the best first. A holder is
 * preferred: it needs no local copy, and does not run the live app.
 */
export function trialNodes(facts: VolumeFacts, app: AppMembers): readonly string[] {
  const { view, states } = facts;
  const [groups, services] = [groupsOfApp(view, app), triedServices(app)];
  const hasData = (group: VolumeGroup, node: string): boolean =>
    node === group.node
      ? isServed(group, states)
      : currentHoldersOf(group, facts).includes(node) &&
        group.volumes.every((one) => isCopied(one) || isCache(one));
  const running = services.flatMap(({ metadata }) => view.assignmentsOfService(metadata.name));
  // Without data, a node that runs the app already has its other images.
  const rank = (node: string): number =>
    groups.length > 0
      ? groups.filter((group) => group.node === node).length
      : Number(running.every(({ spec }) => spec.node !== node));
  return workersOf(view.nodes.values())
    .filter((node) => node.status.runtimes.includes('container'))
    .filter(({ status }) => status.state === 'ready')
    .map(({ metadata }) => metadata.name)
    .filter((node) => groups.every((group) => hasData(group, node)))
    .filter((node) => obstacleInTrust(view, services, node) === undefined)
    .sort((a, b) => rank(a) - rank(b));
}

/** The volumes whose data a trial gets, by group. A cache starts empty. */
export const triedGroups = (view: View, app: AppMembers): VolumeId[][] =>
  groupsOfApp(view, app)
    .map(({ volumes }) => volumes.filter((one) => !isCache(one)))
    .filter((volumes) => volumes.length > 0)
    .map((volumes) => volumes.map(({ metadata: { name, uid } }) => ({ name, uid })));

/** Describes the services for `node`, with the images that they run, and without their secrets. */
export const trialWithRunningImages = (view: View, app: AppMembers, node: string): readonly TrialService[] =>
  describeTrial(view, triedServices(app), node).map((one) =>
    Object.assign(one, { service: { ...runningImagePin(view, one.service, node), ...one.service } }),
  );

/**
 * Pins the image that runs, also for a service that pulls its tag at each start, since the tag may have a new
 * image by now.
 */
function runningImagePin(
  view: View,
  { service, workload }: Assigned,
  node: string,
): Pick<Assigned, 'pin' | 'needsExactImage'> {
  const row = view.revisionsOf(service).at(-1);
  if (row?.image === undefined) return {};
  const { pin = { id: row.image.id, digests: row.image.digests } } = pinFor(row, node);
  const isExact = workload.volumes !== undefined;
  return { pin, ...(isExact && { needsExactImage: true }) };
}

/** As {@link trialWithRunningImages}, with the images of the update. */
export const trialWithNewImages = (view: View, app: AppMembers, node: string): readonly TrialService[] =>
  trialWithRunningImages(view, app, node).map((one) => {
    const { service: running } = one;
    const member = view.services.get(running.service);
    const exact = member && activeUpdate(member)?.image;
    if (exact === undefined) return one;
    const { name: repository, tag } = partsOfImage(exact);
    const workload = { ...running.workload, image: `${repository}:${tag}` };
    return Object.assign(one, {
      service: { ...running, workload, pin: pinOfUpdate(exact) },
      running,
    });
  });
