// Registers the appliers of backups, and has those that place a backup on a node and record the schedules of
// a volume.

import type { ApplyResult } from '../../model/command.ts';
import { overdueWarning, scheduledKinds } from '../../model/volumes/backups.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { acceptTarget, reportTarget, requestCheck, setDefault } from './apply-status.ts';
import { applyTargets, deleteTarget } from './apply-targets.ts';
import type { BackupCommand } from './schema.ts';

export const backupState = {
  appliers: {
    'backupTarget.delete': deleteTarget,
    'backupTarget.report': reportTarget,
    'backupTarget.accept': acceptTarget,
    'backupTarget.check': requestCheck,
    'backupTarget.default': setDefault,
    'backup.place': placeBackups,
    'backup.schedule': recordSchedules,
  },
  sections: { backupTargets: applyTargets },
  roles: {
    'backupTarget.delete': 'admin',
    'backupTarget.accept': 'admin',
    'backupTarget.check': 'admin',
    'backupTarget.default': 'admin',
    'backupTarget.report': 'peer',
  },
} satisfies FeatureState<BackupCommand>;

/** A task is placed once, so that only one node ever gets its order. */
function placeBackups(overlay: Overlay, { ids, node }: CommandOf<'backup.place'>): ApplyResult {
  for (const volume of overlay.volumes()) {
    const { tasks = [] } = volume.status;
    const task = tasks.find(({ id, isPlaced }) => ids.includes(id) && isPlaced !== true);
    if (task === undefined) continue;
    const placed = tasks.with(tasks.indexOf(task), { ...task, node, isPlaced: true });
    overlay.put('volume', { ...volume, status: { ...volume.status, tasks: placed } });
  }
  return { kind: 'done' };
}

function recordSchedules(
  overlay: Overlay,
  { name, uid, schedules }: CommandOf<'backup.schedule'>,
): ApplyResult {
  const volume = overlay.get('volume', name);
  if (volume?.metadata.uid !== uid) return stale(`the volume ${name} was deleted meanwhile`);
  const status = withField(
    volume.status,
    'schedules',
    Object.keys(schedules).length > 0 ? schedules : undefined,
  );
  overlay.put('volume', { ...volume, status });
  for (const kind of scheduledKinds) {
    if (schedules[kind]?.isOverdue === true && volume.status.schedules?.[kind]?.isOverdue !== true)
      recordEvent(overlay, {
        regarding: { kind: 'Volume', name, uid },
        type: 'Warning',
        ...overdueWarning(status, kind),
        source: 'scheduler',
      });
  }
  return { kind: 'done' };
}
