// Says whether an app has a backup, after its start.

import type { AppMember } from '../../model/apps.ts';
import type { BackupTarget, Volume } from '../../model/objects.ts';
import { isCache } from '../../model/volumes/policy.ts';
import { defaultTargetOf, followsDefault, targetProblem } from '../../model/volumes/targets.ts';
import { restorableBackupOf } from '../../model/volumes/unsaved-data.ts';
import type { AppView } from '../../protocol/api/apps.ts';
import { namesText } from '../explain/loss.ts';
import { leftOutNames } from './left-out.ts';

interface Holdings {
  /** Those of the app. */
  readonly members: readonly AppMember[];
  readonly volumes: readonly Volume[];
  readonly targets: readonly BackupTarget[];
}

export interface BackupLine {
  readonly text: string;
  /** The app has no backup, although its user has not chosen that and can change it now. */
  readonly needsAction?: true;
}

/** Undefined if it stores no data. */
export function backupLine(
  { metadata: { name }, status }: AppView,
  { members, volumes: all, targets }: Holdings,
): BackupLine | undefined {
  const volumes = all.filter((one) => status.volumes.includes(one.metadata.name));
  const covered = volumes.filter(({ spec }) => spec.backup !== undefined);
  const left = volumes.filter((one) => !covered.includes(one) && !isCache(one));
  const gaps = [...left.map(({ metadata }) => metadata.name), ...leftOutNames(members)];
  if (covered.length === 0) {
    if (gaps.length === 0)
      return volumes.length === 0 ? undefined : { text: `${name} has no backup: its volumes are caches.` };
    if (left.length === 0)
      return { text: `${name} has no backup: only volumes are backed up, and its data is not in one.` };
    if (!left.some(followsDefault) || defaultTargetOf(targets) !== undefined)
      return { text: `${name} has no backup: it is off.` };
    const [first] = targets;
    const command = first === undefined ? 'add NAME REPOSITORY' : `default ${first.metadata.name}`;
    return {
      text: `${name} has no backup: \`orion target ${command}\` backs up all apps.`,
      needsAction: true,
    };
  }
  const used = targets.filter(({ metadata }) =>
    covered.some(({ spec }) => spec.backup?.to === metadata.name),
  );
  const [problem] = used.flatMap((one) => targetProblem(one) ?? []);
  if (problem !== undefined)
    return { text: `${name} gets no backup, because ${problem}.`, needsAction: true };
  const places = namesText(used.map(({ metadata }) => metadata.name));
  const except = gaps.length === 0 ? '' : `, except for ${namesText(gaps)}`;
  const text = covered.every((one) => restorableBackupOf(one, targets)?.target === one.spec.backup?.to)
    ? `${name} is backed up to ${places}${except}.`
    : `${name} will be backed up to ${places}${except}: \`orion volume backup app/${name}\` makes the first backup now.`;
  return { text };
}
