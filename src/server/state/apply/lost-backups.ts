// Forgets the backups of volumes whose target was deleted, since nothing can restore them.

import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';

/** Every schedule has had a tick since. */
const longAgo = new Date(0).toISOString();

/** Such a volume is overdue at once. So it gets a backup at its present target, and has a warning until then. */
export function forgetLostBackups(overlay: Overlay): void {
  for (const volume of overlay.volumes()) {
    const { backup, test: _test, results, schedules, ...rest } = volume.status;
    if (backup === undefined || overlay.get('backupTarget', backup.target) !== undefined) continue;
    const overdue = schedules?.backup && { backup: { ...schedules.backup, since: longAgo, isOverdue: true } };
    const status: typeof volume.status = {
      ...rest,
      ...(schedules && { schedules: { ...schedules, ...overdue } }),
    };
    const others = results?.filter(({ kind }) => kind !== 'backup');
    overlay.put('volume', { ...volume, status: withField(status, 'results', others) });
  }
}
