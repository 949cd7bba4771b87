// Derives the fence of each group with automatic failover, after each command that concerns one (V6 of schema.ts).
//
// F1. Every replica of a user of such a group has `onIsolation: stop`, and so has every other replica that mounts one of its volumes.
// F2. A replica that had it from its creation never ran without it. If an existing one gets it, the owner must acknowledge a new fence.
// F3. So a new owner, which gets only new replicas, inherits the acknowledgement: it may fail before it has said anything.
// F4. A group with current mirrors has no fence, so it needs no quorum. Without them it has one, since a user may fail it over.

import type { ApplyResult } from '../../model/command.ts';
import type { Assignment, Job, Service } from '../../model/objects.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { groupsOf, type VolumeGroup } from '../../model/volumes/groups.ts';
import { losslessTargetOf } from '../../model/volumes/mirrors.ts';
import { automaticFailoverOf, failsOverByItself, isExpendable } from '../../model/volumes/policy.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';

export function fenceGroups(overlay: Overlay): void {
  if (!concernsFences(overlay)) return;
  const fenced = new Set<string>();
  for (const group of groupsOf(overlay)) {
    const isAutomatic =
      automaticFailoverOf(group.volumes, overlay.levelAfter) !== undefined &&
      losslessTargetOf(group.volumes) === undefined; // F4
    const replicas = isAutomatic ? replicasOf(overlay, group) : [];
    for (const { metadata } of replicas) fenced.add(metadata.name);
    const fence = isAutomatic ? fenceOf(overlay, group, replicas) : undefined;
    for (const replica of replicas) setIsolation(overlay, replica, 'stop'); // F1
    for (const volume of group.volumes) {
      if (!same(volume.status.fence, fence))
        overlay.put('volume', { ...volume, status: withField(volume.status, 'fence', fence) });
    }
  }
  // Attempts of jobs and replicas of earlier revisions keep it until they end.
  for (const { metadata, spec, status } of overlay.services().filter((one) => tiesOf(one) !== undefined)) {
    for (const replica of overlay.assignmentsOfService(metadata.name)) {
      const isCurrent = replica.spec.serviceUid === metadata.uid && replica.spec.revision === status.revision;
      if (isCurrent && !fenced.has(replica.metadata.name)) setIsolation(overlay, replica, spec.onIsolation);
    }
  }
}

const tiesOf = ({ spec }: Service | Job): unknown =>
  (spec.volumes ?? spec.app) && [spec.volumes, spec.app, spec.onIsolation];

function concernsFences(overlay: Overlay): boolean {
  const isChanged =
    (overlay.level < 4 && overlay.levelAfter >= 4) ||
    overlay.changes('volume', ({ spec, status }) => [
      spec.failover,
      spec.sync,
      status.mirror,
      overlay.level >= 4 && isExpendable({ spec }),
      status.fromImage,
      status.phase,
      status.node,
      status.fence,
    ]) ||
    (overlay.sizeBefore('volume') > 0 &&
      (overlay.changes('service', tiesOf) ||
        overlay.changes('job', tiesOf) ||
        overlay.changes('assignment', ({ spec }) => [spec.onIsolation])));
  return (
    isChanged &&
    overlay.volumes().some(({ spec, status }) => failsOverByItself(spec) || status.fence !== undefined)
  );
}

/** Lists the replicas that must have `onIsolation: stop` (F1). */
function replicasOf(overlay: Overlay, { node, volumes, users }: VolumeGroup): readonly Assignment[] {
  const mounting = overlay
    .assignmentsOfNode(node)
    .filter(({ spec }) => volumes.some(({ metadata }) => mountsVolume(spec.workload, metadata.name)));
  return [...users.flatMap(({ metadata }) => overlay.assignmentsOfService(metadata.name)), ...mounting];
}

/** Keeps the fence of a group, or creates a new one if a replica has run without it (F2). */
function fenceOf(
  overlay: Overlay,
  { volumes }: VolumeGroup,
  replicas: readonly Assignment[],
): { id: string; acknowledged: boolean } {
  const fence = volumes[0]?.status.fence;
  const wasUnfenced = ({ metadata }: Assignment): boolean => {
    const before = overlay.before('assignment', metadata.name);
    return before !== undefined && before.spec.onIsolation !== 'stop';
  };
  const holds = volumes.every(({ status }) => same(status.fence, fence)) && !replicas.some(wasUnfenced);
  if (fence !== undefined && holds) return fence;
  return { id: `${overlay.clusterId.slice(0, 16)}-${overlay.index.toString(36)}`, acknowledged: false };
}

function setIsolation(overlay: Overlay, replica: Assignment, onIsolation: 'stop' | undefined): void {
  if (replica.spec.onIsolation !== onIsolation)
    overlay.put('assignment', { ...replica, spec: withField(replica.spec, 'onIsolation', onIsolation) });
}

/** Ignores volumes that have another node or fence by now. */
export function acknowledgeFence(
  overlay: Overlay,
  { node, id }: CommandOf<'volume.acknowledge'>,
): ApplyResult {
  for (const volume of overlay.volumes()) {
    const { status } = volume;
    if (status.node === node && status.fence?.id === id)
      overlay.put('volume', { ...volume, status: { ...status, fence: { id, acknowledged: true } } });
  }
  return { kind: 'done' };
}
