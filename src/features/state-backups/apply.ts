// Begins backups of the state, and records their copies.

import type { ApplyResult } from '../../model/command.ts';
import type { Backup } from '../../model/objects.ts';
import {
  type BackupCopy,
  newestFirst,
  placeOf,
  retentionWarningOf,
  storedCopies,
  youngBackups,
} from '../../model/state-backups.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, refused, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { overSizeLimit, stateBackupLimits } from './limits.ts';
import type { StateBackupCommand } from './schema.ts';

export const stateBackupState = {
  appliers: { 'stateBackup.begin': begin, 'stateBackup.report': report },
  roles: { 'stateBackup.begin': 'admin', 'stateBackup.report': 'peer' },
} satisfies FeatureState<StateBackupCommand>;

function begin(
  overlay: Overlay,
  { reason, fingerprint, definitions, voters }: CommandOf<'stateBackup.begin'>,
): ApplyResult {
  const [previous] = newestFirst(overlay.backups());
  if (reason === 'daily' && previous?.spec.fingerprint === fingerprint)
    return stale('this state has a backup');
  if (reason === 'volumes' && previous?.spec.definitions === definitions)
    return stale('this state has a backup');
  if (reason === 'manual' && isFull(overlay))
    return refused('CONFLICT', ['too-many-backups', stateBackupLimits.youngMax]);
  if (previous !== undefined)
    overlay.put('backup', { ...previous, status: statusOf(previous.status.copies.map(superseded), false) });
  const { index, time } = overlay;
  const copies = [
    ...voters.map((name) => pending('peer', name)),
    ...overlay.backupTargets().map(({ metadata }) => pending('target', metadata.name)),
  ];
  const backup: Backup = {
    kind: 'Backup',
    metadata: overlay.metadata({
      name: `${reason}-${time.slice(0, 10).replaceAll('-', '')}-${index}`,
      labels: {},
    }),
    spec: { reason, index, fingerprint, ...(definitions !== undefined && { definitions }) },
    status: statusOf(copies, true),
  };
  overlay.put('backup', backup);
  prune(overlay, reason);
  return { kind: 'object', created: true, object: backup };
}

/** Counts by the entry's time, because the newest backup stays the same while new ones are refused. */
function isFull(overlay: Overlay): boolean {
  const isRecent = ({ metadata }: Backup): boolean =>
    Math.abs(overlay.timeMs - Date.parse(metadata.createdAt)) < 7 * 86_400_000;
  return overlay.backups().filter(isRecent).length >= stateBackupLimits.youngMax;
}

const pending = (kind: BackupCopy['kind'], name: string): BackupCopy => ({ kind, name, state: 'pending' });

const superseded = (copy: BackupCopy): BackupCopy =>
  copy.state === 'pending' ? { ...copy, state: 'failed', error: 'a newer backup was started' } : copy;

/** Failed backups never push the last usable one off the list. */
function prune(overlay: Overlay, reason: Backup['spec']['reason']): void {
  const backups = newestFirst(overlay.backups()).filter(({ spec }) => spec.reason === reason);
  const usable = backups.find((one) => storedCopies(one).length > 0);
  const young = youngBackups(overlay.backups());
  for (const old of backups.slice(stateBackupLimits.keep[reason]))
    if (old !== usable && !young.has(old.metadata.name)) overlay.delete(old);
}

function report(overlay: Overlay, { name, copy }: CommandOf<'stateBackup.report'>): ApplyResult {
  const backup = overlay.get('backup', name);
  const before = backup?.status.copies.find((one) => placeOf(one) === placeOf(copy));
  if (backup === undefined || before === undefined) return stale(`the backup ${name} is gone`);
  if (before.state === 'stored' || before.state === copy.state) return { kind: 'done' }; // S3
  const { copies, isNewest } = backup.status;
  overlay.put('backup', { ...backup, status: statusOf(copies.with(copies.indexOf(before), copy), isNewest) });
  if (copy.state === 'stored' && copy.kind === 'peer')
    forgetLargeCopies(overlay, backup.spec.reason, placeOf(copy));
  const message = copy.state === 'failed' ? `${placeOf(copy)}: ${copy.error}` : retentionWarningOf(copy);
  if (message !== undefined) {
    recordEvent(overlay, {
      regarding: { kind: 'Backup', name, uid: backup.metadata.uid },
      type: 'Warning',
      reason: copy.state === 'failed' ? 'BackupFailed' : 'RetentionFailed',
      message,
      source: 'peer',
    });
  }
  return { kind: 'done' };
}

/** The voter has just removed these files. */
function forgetLargeCopies(overlay: Overlay, reason: Backup['spec']['reason'], place: string): void {
  const copyIn = (backup: Backup): BackupCopy | undefined =>
    storedCopies(backup).find((one) => placeOf(one) === place);
  const stored = newestFirst(overlay.backups()).filter(
    (one) => one.spec.reason === reason && copyIn(one) !== undefined,
  );
  const young = youngBackups(overlay.backups());
  for (const old of overSizeLimit(stored, (one) => copyIn(one)?.bytes ?? 0)) {
    if (young.has(old.metadata.name)) continue;
    const copies = old.status.copies.filter((one) => placeOf(one) !== place);
    if (storedCopies(old).length === 1) overlay.delete(old);
    else overlay.put('backup', { ...old, status: statusOf(copies, false) });
  }
}

function statusOf(copies: BackupCopy[], isNewest: boolean): Backup['status'] {
  const states = new Set(copies.map(({ state }) => state));
  if (states.has('pending')) return { state: 'running', isNewest, copies };
  if (!states.has('stored')) return { state: 'failed', isNewest, copies };
  return { state: states.has('failed') ? 'partial' : 'complete', isNewest, copies };
}
