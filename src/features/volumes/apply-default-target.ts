// Writes the default backup target into the spec of each volume that follows it, so that no reader of a spec
// needs to know of the default. It runs after each command.
//
// D1. Such a backup changes nothing else about a volume.
// D2. A volume remembers each default that it has left, so the backups there stay in its history. Retention
//     leaves them alone.
// D3. The secrets of a target open all its backups. So trusted nodes go first, and one that an admin
//     distrusts makes no such backup.

import type { Volume } from '../../model/objects.ts';
import { hasOwnBackup } from '../../model/volumes/policy.ts';
import { defaultTargetOf, followsDefault } from '../../model/volumes/targets.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';
import { backupLimits } from '../volume-backups/limits.ts';

/** Runs after all else that a command does to the specs of volumes. */
export function followDefaultTarget(overlay: Overlay): void {
  const isChanged =
    overlay.changes('backupTarget', ({ status }) => status.isDefault) ||
    (overlay.sizeBefore('backupTarget') > 0 &&
      overlay.changes('volume', ({ metadata, spec }) => [spec, metadata.annotations]));
  if (!isChanged) return;
  const to = defaultTargetOf(overlay.backupTargets())?.metadata.name;
  for (const volume of overlay.volumes()) {
    // `isDefault` tells it from a backup that a user has asked for (D1).
    const byDefault =
      to !== undefined && followsDefault(volume) ? ({ to, isDefault: true } as const) : undefined;
    const spec = hasOwnBackup(volume) ? volume.spec : withField(volume.spec, 'backup', byDefault);
    const next = withFormerTarget({ ...volume, spec }, overlay.before('volume', volume.metadata.name));
    if (!same(next, volume)) overlay.put('volume', next);
  }
}

/**
 * Remembers the default target that the volume has just left (D2). A restored cluster does not know of all
 * backups, so `status.backup` does not decide.
 */
function withFormerTarget(volume: Volume, before: Volume | undefined): Volume {
  const { spec, status } = volume;
  const left = before?.spec.backup;
  const hasHadData = status.phase === 'ready' || status.backup !== undefined;
  if (left?.isDefault !== true || left.to === spec.backup?.to || !hasHadData) return volume;
  const formerTargets = [...new Set([left.to, ...(status.formerTargets ?? [])])];
  return { ...volume, status: { ...status, formerTargets: formerTargets.slice(0, backupLimits.targetsMax) } };
}
