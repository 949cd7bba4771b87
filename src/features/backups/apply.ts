// The commands of backups.

import type { CommandResult } from '../../model/command.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { recordSchedules } from './apply-schedules.ts';
import { applyTargets, deleteTarget } from './apply-targets.ts';
import type { BackupCommand } from './schema.ts';

export const backupState = {
  appliers: {
    'backupTarget.delete': deleteTarget,
    'backup.place': placeBackups,
    'backup.schedule': recordSchedules,
  },
  sections: { backupTargets: applyTargets },
} satisfies FeatureState<BackupCommand>;

/** A task is placed once, so that only one node ever gets its order. */
function placeBackups(overlay: Overlay, { ids, node }: CommandOf<'backup.place'>): CommandResult {
  for (const volume of overlay.volumes()) {
    const { tasks = [] } = volume.status;
    const task = tasks.find(({ id, isPlaced }) => ids.includes(id) && isPlaced !== true);
    if (task === undefined) continue;
    const placed = tasks.with(tasks.indexOf(task), { ...task, node, isPlaced: true });
    overlay.put('volume', { ...volume, status: { ...volume.status, tasks: placed } });
  }
  return { kind: 'done' };
}
