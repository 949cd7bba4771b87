// A *fence* is the promise of an owner to stop the users of a group when it is cut off from the leader. It
// lets the leader fail the group over without running the app twice (V6 of schema.ts).
//
// `fenceGroups` runs after each command. It gives the replicas of each group with automatic failover
// `onIsolation: stop` and a lease, and the volumes a `status.fence`. The owner reports the id of that fence
// once it has those replicas, and `acknowledgeFence` records it.
//
// F1. Every replica of a user of such a group has `onIsolation: stop`, and so has every other replica that
//     mounts one of its volumes.
// F2. If an existing replica gets that setting, the owner must acknowledge a new fence. A new replica needs
//     no acknowledgement, since it never runs without the setting.
// F3. So a new owner, which gets only new replicas, inherits the acknowledgement. It may fail before it has
//     sent a report.
// F4. A group with current mirrors has no fence, so it needs no quorum. Without them it has one, since a user
//     may fail it over.
// F5. These replicas have the group's long lease, unless their own service or job says `onIsolation: stop`.
//     The owner may not hear that a lease was shortened, so the former length counts until it has
//     acknowledged a new id of the fence. The fence holds meanwhile.
// F6. A group whose failover is suspended has no fence, and so cannot fail over by itself. It gets a new one
//     afterwards (F2).
// F7. The users that the fence spares (src/model/volumes/spared.ts) are the exception to F1. Their group has a
//     fence all the same, also if it spares them all.

import type { ApplyResult } from '../../model/command.ts';
import { jobNameOf } from '../../model/jobs/jobs.ts';
import { servesDns } from '../../model/network/dns-servers.ts';
import type { Assignment, Job, Service } from '../../model/objects.ts';
import { awaitsAcknowledgement, type Fence } from '../../model/services/leases.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { groupsOf, type VolumeGroup } from '../../model/volumes/groups.ts';
import { losslessTargetOf } from '../../model/volumes/mirrors.ts';
import {
  automaticFailoverOf,
  failsOverByItself,
  isCacheAt,
  isFailoverSuspended,
  leaseSecondsOf,
} from '../../model/volumes/policy.ts';
import { sparedUsersOf, sparingLevel } from '../../model/volumes/spared.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';

type Isolation = Pick<Assignment['spec'], 'onIsolation' | 'leaseSeconds' | 'formerLeaseSeconds'>;

export function fenceGroups(overlay: Overlay): void {
  if (!concernsFences(overlay)) return;
  const fenced = groupsOf(overlay).flatMap((group) => fenceGroup(overlay, group));
  releaseOthers(overlay, new Set(fenced.map(({ metadata }) => metadata.name)));
}

/** Gives the group a fence if it fails over by itself, and otherwise removes its fence. Returns the fenced replicas. */
function fenceGroup(overlay: Overlay, group: VolumeGroup): readonly Assignment[] {
  const isMirrored = losslessTargetOf(group.volumes, overlay.levelAfter) !== undefined; // F4
  const isAutomatic =
    automaticFailoverOf(group.volumes, overlay.levelAfter) !== undefined &&
    !isMirrored &&
    !isFailoverSuspended(group.volumes); // F6
  // A failover to the mirror must not wait for a lease, so all replicas lose theirs, also the attempts of jobs.
  for (const replica of isMirrored ? replicasToFence(overlay, group) : [])
    setIsolation(overlay, replica, { onIsolation: replica.spec.onIsolation });
  const spared = overlay.levelAfter < sparingLevel ? [] : sparedUsersOf(group); // F7
  const replicas = isAutomatic
    ? replicasToFence(overlay, group).filter(({ spec }) => !spared.includes(spec.service))
    : [];
  const fence = isAutomatic ? fenceReplicas(overlay, group, replicas, spared) : undefined;
  for (const volume of group.volumes) {
    if (same(volume.status.fence, fence)) continue;
    // Without the fence, the services may write while no leader counts the time.
    const status =
      fence?.acknowledged === true ? volume.status : withField(volume.status, 'lagSeconds', undefined);
    overlay.put('volume', { ...volume, status: withField(status, 'fence', fence) });
  }
  return replicas;
}

/**
 * Returns the replicas that are not `fenced` to the `onIsolation` of their own service. Attempts of jobs and replicas of earlier
 * revisions keep what they have until they end.
 */
function releaseOthers(overlay: Overlay, fenced: ReadonlySet<string>): void {
  const services = overlay.services().filter((one) => fenceInputsOf(one) !== undefined);
  for (const { metadata, spec, status } of services) {
    for (const replica of overlay.assignmentsOfService(metadata.name)) {
      const isCurrent = replica.spec.serviceUid === metadata.uid && replica.spec.revision === status.revision;
      if (!isCurrent || fenced.has(replica.metadata.name)) continue;
      setIsolation(
        overlay,
        replica,
        spec.onIsolation === 'stop' ? isolationWithLease(replica, undefined) : {},
      );
    }
  }
}

const fenceInputsOf = ({ spec, status }: Service | Job): unknown =>
  (spec.volumes ?? spec.app) && [spec.volumes, spec.app, status.joinedApps, spec.onIsolation];

const isDnsUser = (service: Service): true | undefined =>
  (fenceInputsOf(service) !== undefined && servesDns(service)) || undefined;

/** Whether the command has changed an input of the fences. A new level may add inputs. */
function concernsFences(overlay: Overlay): boolean {
  const isChanged =
    overlay.level < overlay.levelAfter ||
    overlay.changes('volume', ({ spec, status }) => [
      spec.failover,
      spec.sync,
      status.mirror,
      isCacheAt(overlay.level, { spec }),
      [spec.everySeconds, spec.copies],
      status.fromImage,
      status.phase,
      status.node,
      status.fence,
      status.failoverSuspended,
    ]) ||
    (overlay.sizeBefore('volume') > 0 &&
      (overlay.changes('service', fenceInputsOf) ||
        (overlay.level >= sparingLevel && overlay.changes('service', isDnsUser)) ||
        overlay.changes('job', fenceInputsOf) ||
        overlay.changes('assignment', ({ spec }) => [spec.onIsolation])));
  return (
    isChanged &&
    overlay.volumes().some(({ spec, status }) => failsOverByItself(spec) || status.fence !== undefined)
  );
}

/** Lists the replicas that must have `onIsolation: stop` (F1). */
function replicasToFence(overlay: Overlay, { node, volumes, users }: VolumeGroup): readonly Assignment[] {
  const mounting = overlay
    .assignmentsOfNode(node)
    .filter(({ spec }) => volumes.some(({ metadata }) => mountsVolume(spec.workload, metadata.name)));
  return [...users.flatMap(({ metadata }) => overlay.assignmentsOfService(metadata.name)), ...mounting];
}

/** Gives the replicas their leases, and returns the fence of their group (F1, F5). */
function fenceReplicas(
  overlay: Overlay,
  group: VolumeGroup,
  replicas: readonly Assignment[],
  spared: readonly string[],
): Fence {
  const ofGroup = leaseSecondsOf(group.volumes, overlay.levelAfter);
  const secondsOf = (user: string): number | undefined => {
    const row = overlay.get('service', user) ?? overlay.get('job', jobNameOf(user) ?? '');
    return row?.spec.onIsolation === 'stop' ? undefined : ofGroup;
  };
  const isLong = group.users.some(
    ({ metadata: { name } }) => !spared.includes(name) && secondsOf(name) !== undefined,
  );
  const newId = `${overlay.clusterId.slice(0, 16)}-${overlay.index.toString(36)}`;
  const held = unbrokenFence(overlay, group, replicas) ?? { id: newId, acknowledged: false };
  const shortened = replicas.flatMap(({ spec: { service, leaseSeconds = 0 } }) =>
    leaseSeconds > (secondsOf(service) ?? 0) ? leaseSeconds : [],
  );
  const fence: Fence = {
    ...withField(
      withField(held, 'leaseSeconds', isLong ? ofGroup : undefined),
      'spared',
      spared.length > 0 ? [...spared] : undefined,
    ),
    ...(shortened.length > 0 && {
      id: newId,
      formerLeaseSeconds: Math.max(held.formerLeaseSeconds ?? 0, ...shortened),
    }),
  };
  for (const replica of replicas) {
    const isAgreed = !awaitsAcknowledgement(fence) && replica.spec.node === group.node;
    const isolation = isolationWithLease(replica, secondsOf(replica.spec.service));
    setIsolation(overlay, replica, isAgreed ? { ...isolation, formerLeaseSeconds: undefined } : isolation);
  }
  return fence;
}

/** The present fence of a group, unless a replica has run without it (F2). A new owner keeps it (F3). */
function unbrokenFence(
  overlay: Overlay,
  { volumes }: VolumeGroup,
  replicas: readonly Assignment[],
): Fence | undefined {
  const fence = volumes[0]?.status.fence;
  const wasUnfenced = ({ metadata }: Assignment): boolean => {
    const before = overlay.before('assignment', metadata.name);
    return before !== undefined && before.spec.onIsolation !== 'stop';
  };
  const holds = volumes.every(({ status }) => same(status.fence, fence)) && !replicas.some(wasUnfenced);
  return holds ? fence : undefined;
}

/** Remembers a longer lease that the replica has had (F5). */
function isolationWithLease({ spec }: Assignment, leaseSeconds: number | undefined): Isolation {
  const longest = Math.max(spec.leaseSeconds ?? 0, spec.formerLeaseSeconds ?? 0);
  return {
    onIsolation: 'stop',
    leaseSeconds,
    formerLeaseSeconds: longest > (leaseSeconds ?? 0) ? longest : undefined,
  };
}

function setIsolation(overlay: Overlay, replica: Assignment, isolation: Isolation): void {
  let { spec } = replica;
  for (const field of ['onIsolation', 'leaseSeconds', 'formerLeaseSeconds'] as const)
    if (spec[field] !== isolation[field]) spec = withField(spec, field, isolation[field]);
  if (spec !== replica.spec) overlay.put('assignment', { ...replica, spec });
}

/** Ignores volumes that have another node or fence by now. */
export function acknowledgeFence(
  overlay: Overlay,
  { node, id }: CommandOf<'volume.acknowledge'>,
): ApplyResult {
  for (const volume of overlay.volumes()) {
    const { status } = volume;
    if (status.node !== node || status.fence?.id !== id) continue;
    const { formerLeaseSeconds: _formerLeaseSeconds, ...fence } = status.fence;
    overlay.put('volume', { ...volume, status: { ...status, fence: { ...fence, acknowledged: true } } });
  }
  return { kind: 'done' };
}
