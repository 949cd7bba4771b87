// Decides which services the trial of an update starts, and on which nodes it may run. Pure.
//
// T1. It starts the containers of the app. Those that cannot work in isolation are left out (E4 of ../volume-backups/tested.ts).
// T2. It cannot run if that leaves out a service with a new image.
// T3. A node needs the data of each group. A holder comes first: it has the data without a copy, and does not run the live app.

import type { AppMembers } from '../../model/apps.ts';
import { agentSupports } from '../../model/capabilities.ts';
import type { Service } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { partsOfImage, activeUpdate } from '../../model/services/updates.ts';
import type { VolumeId } from '../../model/services/volume-schema.ts';
import type { VolumeGroup } from '../../model/volumes/groups.ts';
import { isCache } from '../../model/volumes/policy.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import type { TrialService } from '../../protocol/agent/backup-orders.ts';
import { pinFor } from '../../server/state/apply/image-pin.ts';
import type { View } from '../../server/state/view.ts';
import { backupLimits } from '../volume-backups/limits.ts';
import {
  type Agents,
  inStartOrder,
  obstacleInTrust,
  needsDevice,
  trialOf,
  withoutOutsiders,
} from '../volume-backups/tested.ts';
import { isCopied, isServed, type VolumeFacts } from '../volumes/control/copies.ts';
import { currentHoldersOf } from '../volumes/control/keepers.ts';
import { groupsOfApp } from './control/way-back.ts';
import { pinOfUpdate } from './state/replicas.ts';

/** One that sleeps counts. */
const isOn = ({ spec }: Service): boolean =>
  spec.stopped !== true && (spec.replicas > 0 || (spec.everyNode ?? spec.scale) !== undefined);

/** The services that a trial starts, in the order of their dependencies (T1). */
export function triedServices({ services }: AppMembers, agents: Agents = 'current'): readonly Service[] {
  const members = services.filter((one) => one.spec.runtime === 'container' && isOn(one));
  return inStartOrder(withoutOutsiders(members, { agents }));
}

/** T2. `targets`: the names of the services with a new image. */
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

/** Why an update of the app needs a user: its trial would prove nothing. */
export function obstacleToAutomatic(app: AppMembers, targets: readonly string[]): string | undefined {
  const bound = app.services.find((one) => one.spec.volumes === undefined && activeBindings(one).length > 0);
  const obstacle =
    obstacleToTrial(app, targets) ?? (bound && `${bound.metadata.name} has its data outside of volumes`);
  return obstacle && `no trial is possible, because ${obstacle}`;
}

/** The nodes that can run the trial, the best first (T3). */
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
  const capability = triedServices(app, 'older').length === services.length ? 'level4' : 'level5';
  return workersOf(view.nodes.values())
    .filter((node) => agentSupports(node, capability) && node.status.runtimes.includes('container'))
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
export const controlOn = (view: View, app: AppMembers, node: string): readonly TrialService[] =>
  trialOf(view, triedServices(app), node).map((one) =>
    Object.assign(one, { service: { ...runningImageOf(view, one.service, node), ...one.service } }),
  );

/** Also of a service that pulls its tag at each start, since the tag may have a new image by now. */
function runningImageOf(
  view: View,
  { service, workload }: Assigned,
  node: string,
): Pick<Assigned, 'pin' | 'needsExactImage'> {
  const row = view.revisionsOf(service).at(-1);
  if (row?.image === undefined) return {};
  const { pin = { id: row.image.id, digests: row.image.digests } } = pinFor(row, node);
  const isExact = workload.volumes !== undefined && agentSupports(view.nodes.get(node), 'level5');
  return { pin, ...(isExact && { needsExactImage: true }) };
}

/** As {@link controlOn}, with the images of the update. */
export const trialOn = (view: View, app: AppMembers, node: string): readonly TrialService[] =>
  controlOn(view, app, node).map((one) => {
    const { service: running } = one;
    const member = view.services.get(running.service);
    const exact = member && activeUpdate(member)?.image;
    if (exact === undefined) return one;
    const { name: repository, tag } = partsOfImage(exact);
    const workload = { ...running.workload, image: `${repository}:${tag}` };
    return Object.assign(one, {
      service: { ...running, workload, pin: pinOfUpdate(exact) },
      ...(agentSupports(view.nodes.get(node), 'level5') && { running }),
    });
  });
