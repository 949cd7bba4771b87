// The metrics of backups. Every peer has them, because they come from the replicated state.

import type { Volume } from '../../model/objects.ts';
import type { View } from '../../server/state/view.ts';
import type { Metric } from '../../server/telemetry/registry.ts';

const secondsOf = (time: string | undefined): number => (time === undefined ? 0 : Date.parse(time) / 1_000);

export function backupMetrics(view: Pick<View, 'table'>): readonly Metric[] {
  const gauge = (
    name: string,
    help: string,
    read: (status: Volume['status']) => number | boolean | undefined,
  ): Metric => ({
    name: `volume_${name}`,
    help,
    kind: 'gauge',
    labels: ['volume'],
    read: () =>
      [...view.table('volume').values()].flatMap(({ metadata, spec, status }) => {
        const value = spec.backup && read(status);
        return value === undefined ? [] : [{ labels: { volume: metadata.name }, value: Number(value) }];
      }),
  });
  return [
    gauge(
      'backup_timestamp_seconds',
      'The moment that the last backup shows; 0 before the first.',
      ({ backup }) => secondsOf(backup?.time),
    ),
    gauge('backup_bytes', 'The size of the files in the last backup.', ({ backup }) => backup?.sizeBytes),
    gauge(
      'backup_collapsed',
      '1 while backups are less than half as large as before.',
      ({ backup }) => backup && backup.collapse !== undefined,
    ),
    gauge(
      'backup_overdue',
      '1 if no backup has succeeded for too long.',
      ({ schedules }) => schedules?.backup?.isOverdue,
    ),
    gauge(
      'restore_test_timestamp_seconds',
      'When a restore test last succeeded; 0 before the first.',
      ({ test }) => secondsOf(test?.time),
    ),
    gauge(
      'restore_test_overdue',
      '1 if no restore test has succeeded for too long.',
      ({ schedules }) => schedules?.test?.isOverdue,
    ),
  ];
}
