// The commands of volumes (V1 to V7 of schema.ts).

import type { CommandResult } from '../../model/command.ts';
import type { Node } from '../../model/objects.ts';
import type { VolumeId } from '../../model/services/volume-schema.ts';
import { mountsVolume, volumeInUse } from '../../model/services/volumes.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { failoverAppliers } from './apply-failover.ts';
import { acknowledgeFence, fenceGroups } from './apply-fence.ts';
import { createVolumes } from './apply-manifest.ts';
import { operationAppliers } from './apply-operations.ts';
import { placeVolumes } from './apply-placement.ts';
import { endTask, startTask } from './apply-tasks.ts';
import { volumeLimits } from './limits.ts';
import type { VolumeCommand } from './schema.ts';

export const volumeState = {
  appliers: {
    ...operationAppliers,
    ...failoverAppliers,
    'volume.acknowledge': acknowledgeFence,
    'volume.delete': deleteVolume,
    'volume.report': reportVolumes,
    'volume.startTask': startTask,
    'volume.endTask': endTask,
  },
  sections: { volumes: createVolumes },
  afterCommand: (overlay) => {
    placeVolumes(overlay);
    fenceGroups(overlay);
  },
} satisfies FeatureState<VolumeCommand>;

/** V5. Replicas that are stopping do not count as users: the agent waits for them. */
function deleteVolume(overlay: Overlay, command: CommandOf<'volume.delete'>): CommandResult {
  const { name } = command;
  const volume = overlay.get('volume', name);
  if (volume === undefined) return notFound('Volume', name);
  const unmet = unmetPrecondition(command, volume);
  if (unmet !== undefined) return unmet;
  const { operation } = volume.status;
  if (operation !== undefined && volume.status.phase === 'ready')
    return refused('CONFLICT', `The ${operation.kind} of the volume "${name}" has not ended: wait for it.`);
  const { node: nodeName = '', usedBy } = volume.status;
  const running = overlay
    .assignmentsOfNode(nodeName)
    .filter(({ spec }) => spec.desired === 'running' && mountsVolume(spec.workload, name));
  const users = [...new Set([...usedBy, ...running.map(({ spec }) => spec.service)])];
  if (users.length > 0) return refused('CONFLICT', volumeInUse(name, users));
  overlay.delete(volume);
  // Former owners and holders may have data of it, too.
  const mayHaveData = ({ metadata, status }: Node): boolean =>
    metadata.name === nodeName ||
    (volume.status.phase === 'ready' && status.capabilities?.includes('copies') === true);
  for (const node of overlay.nodes().filter(mayHaveData)) {
    putDeletions(overlay, node, [...(node.status.deletedVolumes ?? []), { name, uid: volume.metadata.uid }]);
  }
  return { kind: 'deleted' };
}

function putDeletions(overlay: Overlay, node: Node, deletions: readonly VolumeId[]): void {
  const { deletedVolumes: _before, ...status } = node.status;
  const deletedVolumes = deletions.slice(-volumeLimits.deletionsMax);
  overlay.put('node', { ...node, status: deletions.length === 0 ? status : { ...status, deletedVolumes } });
}

function reportVolumes(
  overlay: Overlay,
  { node, created, removed }: CommandOf<'volume.report'>,
): CommandResult {
  for (const { name, uid, epoch } of created) {
    const volume = overlay.get('volume', name);
    if (volume?.metadata.uid !== uid) continue;
    const { status } = volume;
    if (status.phase !== 'creating' || status.node !== node || status.epoch !== epoch) continue; // V4
    overlay.put('volume', { ...volume, status: { ...status, phase: 'ready' } });
    recordEvent(overlay, {
      regarding: { kind: 'Volume', name, uid },
      type: 'Normal',
      reason: 'VolumeCreated',
      message: `it was created on ${node}`,
      source: 'agent',
    });
  }
  const row = overlay.get('node', node);
  const waiting = row?.status.deletedVolumes;
  if (row !== undefined && waiting !== undefined) {
    putDeletions(
      overlay,
      row,
      waiting.filter(({ uid }) => !removed.some((one) => one.uid === uid)),
    );
  }
  return { kind: 'done' };
}
