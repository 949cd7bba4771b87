// What a recovery from the sheet would not bring back. Pure.

import { isLoopback } from '../../lib/address.ts';
import { type AppMember, appNameOf } from '../../model/apps.ts';
import type { Backup, BackupTarget, Node, Volume } from '../../model/objects.ts';
import { unkeptDataOf } from '../../model/services/written-data.ts';
import { storedCopies } from '../../model/state-backups.ts';
import { isCache } from '../../model/volumes/policy.ts';
import { isPath, targetProblem } from '../../model/volumes/targets.ts';
import { restorableBackupOf } from '../../model/volumes/unsaved-data.ts';

export interface Holdings {
  readonly targets: readonly BackupTarget[];
  readonly backups: readonly Backup[];
  readonly volumes: readonly Volume[];
  readonly members: readonly AppMember[];
  readonly nodes: readonly Node[];
  readonly sharedAddress: string | undefined;
}

const futile = 'A RECOVERY WOULD NOT WORK';

export function gapsOf(holdings: Holdings): readonly string[] {
  const { targets, backups, volumes, members } = holdings;
  if (targets.length === 0)
    return [`${futile}, since the cluster has no backup target. Add one with \`orion target add\`.`];
  const hasState = backups
    .flatMap(storedCopies)
    .some(({ kind, name }) => kind === 'target' && targets.some(({ metadata }) => metadata.name === name));
  const unsaved = volumes.filter(
    (one) => one.status.phase === 'ready' && restorableBackupOf(one, targets) === undefined && !isCache(one),
  );
  const bound = members.filter((one) => unkeptDataOf(one).length > 0).map(appNameOf);
  return [
    hasState ? [] : `${futile} YET, since no target has a backup of the state. Run \`orion cluster backup\`.`,
    targets.flatMap((target) => gapAt(target, holdings) ?? []),
    unsaved.length === 0
      ? []
      : `These volumes have no backup, and would be lost: ${unsaved.map(({ metadata }) => metadata.name).join(', ')}.`,
    bound.length === 0
      ? []
      : `These apps keep data outside of volumes, which orion does not back up: ${[...new Set(bound)].join(', ')}.`,
  ].flat();
}

function gapAt(target: BackupTarget, { nodes, sharedAddress }: Holdings): string | undefined {
  const { metadata, spec, status } = target;
  if (targetProblem(target) !== undefined)
    return `${metadata.name} cannot be used now. See \`orion describe backuptarget ${metadata.name}\`.`;
  if (isPath(spec.repository))
    return `${metadata.name} is a directory${status.identity?.node === undefined ? '' : ` of ${status.identity.node}`}. If it is on a disk of the same machines, it is lost with them, and a recovery from it would not work.`;
  const host = /^(?:s3|sftp|rest):(?:\w*:?\/\/)?(?:[^@/]*@)?([^:/]+)/.exec(spec.repository)?.[1] ?? '';
  const isOwn =
    isLoopback(host) ||
    host === sharedAddress ||
    nodes.some((node) => node.status.address === host || node.metadata.name === host.split('.')[0]);
  return isOwn
    ? `${metadata.name} is on a machine of this cluster. It is lost with that machine, and a recovery from it would not work.`
    : undefined;
}
