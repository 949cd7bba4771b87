// Derives the node of each volume that has no data yet, and copies the nodes and epochs of volumes into the
// rows of their services, jobs and replicas, where the scheduler and the agents read them. `placeVolumes`
// runs after each command. See V1 to V4 of schema.ts.
//
// P1. Volumes that are mounted together, or by members of one app, get the same node: that of a `ready` one,
//     else that to which a user or a member of its app is bound, else that of a user's replica. Without any
//     of these, a volume is `pending`.
// P2. Each service and job lists the nodes of its volumes, so that `boundNode` needs no other row. A volume
//     that has its node only from replicas which cannot start there is left out, so that they may try
//     another.
// P3. Each replica lists the uid and epoch of those of its volumes that are on its node.
// P4. A second run changes nothing, so none is needed until one of its inputs changes.

import { asService } from '../../model/jobs/jobs.ts';
import type { Assignment, Job, Service, Volume } from '../../model/objects.ts';
import { placedMembersOf } from '../../model/scheduling/app.ts';
import { bindingOf } from '../../model/services/binding.ts';
import { isFaultOfNode, isLive } from '../../model/services/replica.ts';
import type { VolumeClaim } from '../../model/services/volume-schema.ts';
import { mountsVolume, volumeNamesOf } from '../../model/services/volumes.ts';
import { writeThroughPlacesOf } from '../../model/volumes/mirrors.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';

/** By the name of a volume: the services and jobs that mount it. */
type Users = ReadonlyMap<string, readonly Service[]>;

/** Volumes that need the same node, and the services and jobs that tie them together (P1). */
interface TiedVolumes {
  readonly names: readonly string[];
  readonly services: readonly Service[];
}

/** Where volumes that are not ready belong. */
interface Placement {
  readonly node: string | undefined;
  /** The node comes only from replicas that cannot start there, so they may try another (P2). */
  readonly isFaulty?: boolean;
}

const hasVolumes = ({ spec, status }: Service | Job): boolean =>
  (spec.volumes ?? status.volumes ?? status.disks ?? status.needsSync) !== undefined;

const serviceOf = (row: Service | Job): Service => (row.kind === 'Job' ? asService(row) : row);

export function placeVolumes(overlay: Overlay): void {
  if (!concernsVolumes(overlay)) return;
  // The fallback of a failed rollout may mount volumes that its service no longer names.
  const hasMounts = ({ kind, metadata }: Service | Job): boolean =>
    kind === 'Service' &&
    overlay.assignmentsOfService(metadata.name).some(({ spec }) => spec.workload.volumes !== undefined);
  const members = [...overlay.services(), ...overlay.jobs()].filter(
    (one) => hasVolumes(one) || hasMounts(one),
  );
  const users = new Map<string, Service[]>();
  for (const service of members.map(serviceOf)) {
    for (const name of volumeNamesOf(service.spec)) users.set(name, [...(users.get(name) ?? []), service]);
  }
  const placements = new Map<string, Placement>();
  for (const volume of overlay.volumes()) {
    const { metadata, status } = volume;
    if (status.phase !== 'ready' && !placements.has(metadata.name)) {
      const group = volumesTiedTo(overlay, metadata.name, users);
      const placement = placementOf(overlay, group);
      for (const name of group.names) placements.set(name, placement);
    }
    const usedBy = (users.get(metadata.name) ?? []).map((one) => one.metadata.name);
    const next = {
      ...(status.phase === 'ready' ? status : withNode(status, placements.get(metadata.name)?.node)),
      usedBy,
    };
    if (!same(status, next)) overlay.put('volume', { ...volume, status: next });
  }
  for (const member of members) {
    updateMember(overlay, member, placements);
    for (const replica of overlay.assignmentsOfService(serviceOf(member).metadata.name))
      updateReplica(overlay, replica);
  }
}

/** Whether the command has changed an input of the placement (P4). Most reports of a replica change none. */
function concernsVolumes(overlay: Overlay): boolean {
  if (overlay.changes('volume', (volume) => volume)) return true;
  if (overlay.sizeBefore('volume') === 0) return false;
  return (
    overlay.changes('service', inputsOfMember) ||
    overlay.changes('job', inputsOfMember) ||
    overlay.changes('assignment', inputsOfReplica)
  );
}

/** All that this file reads of a service or job (P4). */
function inputsOfMember(member: Service | Job): unknown {
  const { spec, status } = member;
  return hasVolumes(member) || spec.app !== undefined
    ? [
        spec,
        status.joinedApps,
        status.bindings,
        status.volumes,
        status.disks,
        status.needsSync,
        status.needsWriteThrough,
      ]
    : undefined;
}

/** All that this file reads of a replica (P4). */
const inputsOfReplica = (replica: Assignment): unknown =>
  replica.spec.workload.volumes && [replica.spec, isLive(replica), isFaultOfNode(replica)];

/** `first` and the volumes that are tied to it, directly or through others that are not ready (P1). */
function volumesTiedTo(overlay: Overlay, first: string, users: Users): TiedVolumes {
  const names = new Set([first]);
  const services = new Map<string, Service>();
  for (const name of names) {
    if (overlay.get('volume', name)?.status.phase === 'ready') continue;
    for (const user of users.get(name) ?? []) {
      if (services.has(user.metadata.name)) continue;
      for (const member of user.spec.app === undefined ? [user] : placedMembersOf(user.spec.app, overlay)) {
        services.set(member.metadata.name, member);
        for (const other of volumeNamesOf(member.spec)) names.add(other);
      }
    }
  }
  return { names: [...names], services: [...services.values()] };
}

/** Chooses the node of a group: that of a ready volume, else of a binding, else of a replica (P1). */
function placementOf(overlay: Overlay, { names, services }: TiedVolumes): Placement {
  const volumes = names.flatMap((name) => overlay.get('volume', name) ?? []);
  const ready = volumes.find(({ status }) => status.phase === 'ready');
  if (ready !== undefined) return { node: ready.status.node };
  const bound = services
    .flatMap(
      (service) => service.status.bindings?.filter((one) => one === bindingOf(service, one.index)) ?? [],
    )
    .find(({ released }) => released !== true);
  if (bound !== undefined) return { node: bound.node };
  const replicas = services
    .flatMap(({ metadata }) => overlay.assignmentsOfService(metadata.name))
    .filter((replica) => isLive(replica) && names.some((name) => mountsVolume(replica.spec.workload, name)));
  const isFaulty = replicas.every(isFaultOfNode);
  const nodes = replicas.filter((one) => isFaulty || !isFaultOfNode(one)).map(({ spec }) => spec.node);
  return {
    node: nodes.find((node) => volumes.some(({ status }) => status.node === node)) ?? nodes[0],
    isFaulty,
  };
}

/** Sets the node of a volume that is not ready. A new node raises the epoch (V4 of schema.ts). */
function withNode(status: Volume['status'], node: string | undefined): Omit<Volume['status'], 'usedBy'> {
  if (node === status.node) return status;
  const { node: _former, ...rest } = status;
  return node === undefined
    ? { ...rest, phase: 'pending' }
    : { ...rest, phase: 'creating', node, epoch: status.epoch + 1 };
}

/** Lists the nodes and disks of its volumes in the status of a service or job (P2). */
function updateMember(
  overlay: Overlay,
  member: Service | Job,
  placements: ReadonlyMap<string, Placement>,
): void {
  const volumes = volumeNamesOf(member.spec).flatMap((name) => {
    const node = overlay.get('volume', name)?.status.node;
    return node === undefined || placements.get(name)?.isFaulty === true ? [] : [{ name, node }];
  });
  const disks = volumeNamesOf(member.spec).flatMap((name) => {
    const { spec, status } = overlay.get('volume', name) ?? {};
    if (spec?.disk === undefined) return [];
    return status?.phase === 'ready' ? { name: spec.disk, exceptOn: status.node } : { name: spec.disk };
  });
  const unsynced = volumeNamesOf(member.spec).flatMap((name) => {
    const volume = overlay.get('volume', name);
    return volume?.spec.sync === true && volume.status.phase !== 'ready' ? volume.spec : [];
  });
  const updated = <
    Status extends Pick<Service['status'], 'volumes' | 'disks' | 'needsSync' | 'needsWriteThrough'>,
  >(
    status: Status,
  ): Status => {
    const placed = withField(withField(status, 'volumes', volumes), 'disks', disks);
    const synced = withField(placed, 'needsSync', unsynced.length > 0 || undefined);
    return withField(synced, 'needsWriteThrough', writeThroughPlacesOf(unsynced, overlay.level));
  };
  if (same(member.status, updated(member.status))) return;
  if (member.kind === 'Job') overlay.put('job', { ...member, status: updated(member.status) });
  else overlay.put('service', { ...member, status: updated(member.status) });
}

/** Lists the uid and epoch of the volumes on its node in a replica (P3). */
function updateReplica(overlay: Overlay, replica: Assignment): void {
  const { spec } = replica;
  if (spec.desired === 'stopped') return;
  const claims = volumeNamesOf(spec.workload).flatMap((name): VolumeClaim[] => {
    const volume = overlay.get('volume', name);
    if (volume?.status.node !== spec.node) return [];
    const { phase, epoch, device } = volume.status;
    const { disk } = volume.spec;
    const creation = { isNew: true, ...(disk !== undefined && { disk }) } as const;
    return [
      {
        name,
        uid: volume.metadata.uid,
        epoch,
        ...(phase === 'creating' && creation),
        ...(device !== undefined && { isSync: true }),
      },
    ];
  });
  if (!same(spec.volumes ?? [], claims))
    overlay.put('assignment', { ...replica, spec: withField(spec, 'volumes', claims) });
}
