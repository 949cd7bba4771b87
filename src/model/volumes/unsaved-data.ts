// Data that no backup has, although its owner has not said that it needs none.

import { serviceNameOfMember } from '../apps.ts';
import { importLabel } from '../import-label.ts';
import type { BackupTarget, Job, Service, Volume } from '../objects.ts';
import { isOfPreview } from '../preview-mark.ts';
import { unkeptDataOf, type WrittenData } from '../services/written-data.ts';
import { localPathLabel } from './conversion.ts';
import { failedChecks, followsDefault } from './targets.ts';

/** The label of a service or job whose data outside of volumes needs no backup by orion. */
export const noBackupLabel = 'orion/no-backup';

/** Whether it has data, and would go to a default target if there were one. */
export const lacksTarget = (volume: Volume): boolean =>
  volume.status.phase === 'ready' && volume.spec.backup === undefined && followsDefault(volume);

export const noTargetText =
  'the cluster has no default backup target: `orion target add` adds one, and `backup: off` says that data needs none';

/** Its last backup, unless its target has been replaced since, or cannot be used now. */
export function restorableBackupOf(
  volume: Volume,
  targets: Iterable<BackupTarget>,
): Volume['status']['backup'] {
  const { backup } = volume.status;
  const target = [...targets].find(({ metadata }) => metadata.name === backup?.target);
  const isUsable = target === undefined || canRestore(target, volume.metadata.name);
  return isUsable && backup?.isUnconfirmed !== true ? backup : undefined;
}

/** One node that sees the target is enough. */
function canRestore(target: BackupTarget, volume: string): boolean {
  const { problem, failure, missingOn = [], identity } = target.status;
  const isSeen =
    identity?.seenBy.some((name) => missingOn.every(({ node }) => node !== name)) ?? missingOn.length === 0;
  const isDamaged = failedChecks(target).some(({ repository }) => repository === volume);
  return (problem ?? failure) === undefined && isSeen && !isDamaged;
}

export interface LeftOutData extends WrittenData {
  /** A service, or `job/NAME`. */
  readonly member: string;
  /** Its owner knows: the path is in `x-orion.local`, a manifest calls it shared, or backups are off. */
  readonly isDeclared: boolean;
}

/** What `members` write outside of volumes, and so what their backups and restores leave out. */
export const leftOutDataOf = (members: readonly (Service | Job)[]): readonly LeftOutData[] =>
  members.flatMap((member) => {
    const { labels } = member.metadata;
    return unkeptDataOf(member).map(({ kind, name }) => ({
      kind,
      name,
      member: serviceNameOfMember(member),
      isDeclared:
        noBackupLabel in labels ||
        localPathLabel(name) in labels ||
        isOfPreview(member) ||
        (kind === 'share' && !(importLabel in labels)), // An import finds shares by itself.
    }));
  });
