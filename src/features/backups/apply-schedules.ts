// Records the schedules of a volume's backups and restore tests, their successes, and their alarms (S2 of schedules.ts).

import type { CommandResult } from '../../model/command.ts';
import type { Event, Volume } from '../../model/objects.ts';
import { overdueWarning, type ScheduledKind, scheduledKinds } from '../../model/volumes/backups.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

const recoveries = {
  backup: { reason: 'BackupRecovered', message: 'a backup has succeeded again' },
  test: { reason: 'RestoreTestRecovered', message: 'a restore test has succeeded again' },
} as const;

export function recordSchedules(
  overlay: Overlay,
  { name, uid, schedules }: CommandOf<'backup.schedule'>,
): CommandResult {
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
      report(overlay, volume, { type: 'Warning', ...overdueWarning(status, kind) });
  }
  return { kind: 'done' };
}

/** Restarts the schedule, and ends its alarm. */
export function recordSuccess(
  overlay: Overlay,
  volume: Volume,
  kind: ScheduledKind,
  backup: Volume['status']['backup'],
): void {
  const { time } = overlay;
  const { schedules } = volume.status;
  const state = schedules?.[kind];
  const status = {
    ...volume.status,
    ...(kind === 'test' ? { test: { time } } : backup && { backup }),
    ...(state && { schedules: { ...schedules, [kind]: { ...state, since: time, isOverdue: false } } }),
  };
  overlay.put('volume', { ...volume, status });
  if (state?.isOverdue === true) report(overlay, volume, { type: 'Normal', ...recoveries[kind] });
}

function report(
  overlay: Overlay,
  { metadata: { name, uid } }: Volume,
  event: Pick<Event['spec'], 'type' | 'reason' | 'message'>,
): void {
  recordEvent(overlay, { regarding: { kind: 'Volume', name, uid }, ...event, source: 'scheduler' });
}
