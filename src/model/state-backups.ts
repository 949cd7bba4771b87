// What peers, the CLI and the UIs derive from the backups of the cluster's state (src/features/state-backups/).

import type { Backup } from './objects.ts';
import { protectedBackups } from './volumes/retention.ts';

export type BackupCopy = Backup['status']['copies'][number];

export const newestFirst = (backups: Iterable<Backup>): readonly Backup[] =>
  [...backups].toSorted((a, b) => b.spec.index - a.spec.index);

/**
 * The names of those that no place may remove yet. Their ages count from the newest one, so all peers agree. Those that follow the
 * backups of volumes may be frequent, and are never young.
 */
export function youngBackups(backups: Iterable<Backup>): ReadonlySet<string> {
  const dated = newestFirst(backups).map(({ metadata: { name, createdAt }, spec }) => ({
    name,
    time: createdAt,
    reason: spec.reason === 'manual' ? ('manual' as const) : ('scheduled' as const),
    mayBeYoung: spec.reason !== 'volumes',
  }));
  if (dated[0] === undefined) return new Set();
  const young = [...protectedBackups(dated, Date.parse(dated[0].time))];
  return new Set(young.filter(({ mayBeYoung }) => mayBeYoung).map(({ name }) => name));
}

export const storedCopies = ({ status }: Backup): readonly BackupCopy[] =>
  status.copies.filter(({ state }) => state === 'stored');

export const placeOf = ({ kind, name }: Pick<BackupCopy, 'kind' | 'name'>): string => `${kind} ${name}`;

export const failuresOf = ({ status }: Backup): readonly string[] =>
  status.copies.filter(({ state }) => state === 'failed').map((copy) => `${placeOf(copy)}: ${copy.error}`);

export const retentionWarningOf = (copy: BackupCopy): string | undefined =>
  copy.retentionError && `${placeOf(copy)}: old backups were not removed: ${copy.retentionError}`;
