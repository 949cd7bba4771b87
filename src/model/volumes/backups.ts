// Facts about backups and their targets. Loads without zod.

import type { BackupTarget } from '../objects.ts';

/** The names of its secrets. */
export const secretsOfTarget = ({ spec }: BackupTarget): readonly string[] =>
  spec.credentials === undefined ? [spec.password] : [spec.password, spec.credentials];

/** One repository for each volume name. */
export const repositoryOf = ({ spec: { repository } }: BackupTarget, volume: string): string =>
  /[/:]$/.test(repository) ? `${repository}${volume}` : `${repository}/${volume}`;

/** Why a restore must not take the newest of `backups` unasked, with a hint. `backups`: newest first. */
export function doubtAboutNewest(
  backups: readonly { time: string; uid: string; isSuccessor: boolean }[],
): string | undefined {
  const [newest] = backups;
  const earlier = backups.find(({ uid }) => uid !== newest?.uid);
  if (newest?.isSuccessor !== true || earlier === undefined) return undefined;
  return `The newest backup is of a volume that was created empty, and there are backups of an earlier volume of this name. Choose one: --at ${earlier.time} for the earlier volume, or --at ${newest.time} for the new one.`;
}

/** Whether a backup is so much smaller than an earlier one that data may have been lost. Small volumes vary widely. */
export const hasCollapsed = (beforeBytes: number, afterBytes: number): boolean =>
  afterBytes * 2 < beforeBytes && (beforeBytes >= 65_536 || afterBytes === 0);
