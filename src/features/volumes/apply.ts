// Lists how the commands of volumes change the state, and what is derived again after each command. The rules
// V1 to V8 are in schema.ts.

import type { ApplyResult } from '../../model/command.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { acceptLosses, acceptVolumes } from './apply-accept.ts';
import { moveCopy } from './apply-copy-move.ts';
import { followDefaultTarget } from './apply-default-target.ts';
import { markDnsServers } from './apply-dns-servers.ts';
import { failoverAppliers } from './apply-failover.ts';
import { acknowledgeFence, fenceGroups } from './apply-fence.ts';
import { provideVolumes, recordImageOrigins } from './apply-images.ts';
import { integrityAppliers } from './apply-integrity.ts';
import { createVolumes } from './apply-manifest.ts';
import { mirrorAppliers } from './apply-mirrors.ts';
import { operationAppliers } from './apply-operations.ts';
import { placeVolumes } from './apply-placement.ts';
import { protectLeftVolumes } from './apply-protection.ts';
import { volumeRoles } from './apply-roles.ts';
import { followStages } from './apply-stages.ts';
import { endTask, startTask, startTasks } from './apply-tasks.ts';
import { checkVersion } from './apply-version-check.ts';
import type { VolumeCommand } from './schema.ts';
import { deleteVolume, putDeletions } from './state/deletion.ts';
import { withNewDevice } from './state/devices.ts';

export const volumeState = {
  appliers: {
    ...operationAppliers,
    ...failoverAppliers,
    ...integrityAppliers,
    ...mirrorAppliers,
    'volume.accept': acceptVolumes,
    'volume.acceptLosses': acceptLosses,
    'volume.acknowledge': acknowledgeFence,
    'volume.checkVersion': checkVersion,
    'volume.delete': deleteVolume,
    'volume.moveCopy': moveCopy,
    'volume.provide': provideVolumes,
    'volume.report': reportVolumes,
    'volume.startTask': startTask,
    'volume.startTasks': startTasks,
    'volume.endTask': endTask,
  },
  roles: volumeRoles,
  sections: { volumes: createVolumes },
  afterCommand: (overlay, before) => {
    recordImageOrigins(overlay);
    followDefaultTarget(overlay);
    placeVolumes(overlay);
    protectLeftVolumes(overlay, before);
    followStages(overlay);
    markDnsServers(overlay);
    fenceGroups(overlay);
  },
} satisfies FeatureState<VolumeCommand>;

function reportVolumes(
  overlay: Overlay,
  { node, created, removed }: CommandOf<'volume.report'>,
): ApplyResult {
  for (const { name, uid, epoch } of created) {
    const volume = overlay.get('volume', name);
    if (volume?.metadata.uid !== uid) continue;
    const { status } = volume;
    if (status.phase !== 'creating' || status.node !== node || status.epoch !== epoch) continue; // V4
    overlay.put('volume', { ...volume, status: { ...withNewDevice(overlay, volume), phase: 'ready' } });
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
