// Records the identity of a target, the nodes that miss it, the checks of its repositories, and whether it is the default.

import type { ApplyResult } from '../../model/command.ts';
import type { BackupTarget } from '../../model/objects.ts';
import {
  missingTargetProblem,
  checkProblem,
  failedChecks,
  hasBackupAt,
  targetProblem,
} from '../../model/volumes/targets.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

export function reportTarget(
  overlay: Overlay,
  { name, repository, report }: CommandOf<'backupTarget.report'>,
): ApplyResult {
  const before = overlay.get('backupTarget', name);
  if (before?.spec.repository !== repository) return stale(['target-changed', name]);
  const { checkedUpTo, ...fields } = report;
  let status: BackupTarget['status'] = { ...before.status, ...fields };
  // Each outcome of a search for the identity replaces the one before.
  if ((fields.identity ?? fields.failure) !== undefined) status = withField(status, 'problem', undefined);
  if ((fields.identity ?? fields.problem) !== undefined) status = withField(status, 'failure', undefined);
  if (status.missingOn?.length === 0) status = withField(status, 'missingOn', undefined);
  if (checkedUpTo !== undefined && checkedUpTo === status.checkRequest)
    status = withField(status, 'checkRequest', undefined);
  const after = { ...before, status };
  overlay.put('backupTarget', after);
  const problem = targetProblem(after);
  if (problem !== undefined && problem !== targetProblem(before))
    record(
      overlay,
      after,
      'Warning',
      missingTargetProblem(after) === undefined ? 'BackupTargetUnusable' : 'BackupTargetMissing',
      problem,
    );
  for (const check of failedChecks(after)) {
    if (!failedChecks(before).some((one) => one.repository === check.repository))
      record(overlay, after, 'Warning', 'BackupCheckFailed', checkProblem(name, check));
  }
  return { kind: 'done' };
}

export function acceptTarget(
  overlay: Overlay,
  { name, repository, identity }: CommandOf<'backupTarget.accept'>,
): ApplyResult {
  const target = overlay.get('backupTarget', name);
  if (target === undefined) return notFound('BackupTarget', name);
  if (target.spec.repository !== repository) return stale(['target-changed', name]);
  // The same repositories are still damaged.
  const checks = identity.id === target.status.identity?.id ? target.status.checks : undefined;
  const status = { identity, ...(checks && { checks }), ...locationIndependentStatus(target) };
  overlay.put('backupTarget', { ...target, status });
  markBackupsUnconfirmed(overlay, name);
  record(
    overlay,
    target,
    'Normal',
    'BackupTargetAccepted',
    `it is used as ${identity.seenBy.join(', ')} can see it now`,
  );
  return { kind: 'done' };
}

export function requestCheck(overlay: Overlay, { name }: CommandOf<'backupTarget.check'>): ApplyResult {
  const target = overlay.get('backupTarget', name);
  if (target === undefined) return notFound('BackupTarget', name);
  overlay.put('backupTarget', { ...target, status: { ...target.status, checkRequest: overlay.index } });
  return { kind: 'done' };
}

export function setDefault(
  overlay: Overlay,
  { name, isDefault }: CommandOf<'backupTarget.default'>,
): ApplyResult {
  if (overlay.get('backupTarget', name) === undefined) return notFound('BackupTarget', name);
  for (const target of overlay.backupTargets()) {
    const isNamed = target.metadata.name === name;
    if (!isNamed && !isDefault) continue;
    const status = withField(target.status, 'isDefault', (isNamed && isDefault) || undefined);
    overlay.put('backupTarget', { ...target, status });
  }
  return { kind: 'done' };
}

/** The part of the status that stays when the location or the identity of the target changes. */
export const locationIndependentStatus = ({
  status: { isDefault, sheet },
}: BackupTarget): BackupTarget['status'] => ({
  ...(isDefault && { isDefault }),
  ...(sheet && { sheet }),
});

/**
 * After the target was moved or replaced, the recorded backups may not be there. This allows their
 * repositories to be created again.
 */
export function markBackupsUnconfirmed(overlay: Overlay, target: string): void {
  for (const volume of overlay.volumes()) {
    const { backup } = volume.status;
    if (backup === undefined || !hasBackupAt(volume, target)) continue;
    overlay.put('volume', {
      ...volume,
      status: { ...volume.status, backup: { ...backup, isUnconfirmed: true } },
    });
  }
}

function record(
  overlay: Overlay,
  { metadata: { name, uid } }: BackupTarget,
  type: 'Normal' | 'Warning',
  reason: string,
  message: string,
): void {
  recordEvent(overlay, {
    regarding: { kind: 'BackupTarget', name, uid },
    type,
    reason,
    message,
    source: 'scheduler',
  });
}
