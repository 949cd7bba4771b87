// The *history* of a volume lists all that it can be restored from: copies, backups and kept data. These
// functions order its entries, and choose the one that `--at` means. Loads without zod.

import { OrionError } from '../../lib/errors.ts';
import type { HistoryEntry } from './history-schema.ts';

const timePattern = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

export const newestFirst = (a: { readonly time: string }, b: { readonly time: string }): number =>
  Date.parse(b.time) - Date.parse(a.time);

/** Newest first. The backups keep their order, which is that of their creation: a wrong clock may have dated some. */
export function inHistoryOrder<Entry extends Pick<HistoryEntry, 'kind' | 'time'>>(
  entries: readonly Entry[],
): Entry[] {
  const backups = entries.filter(({ kind }) => kind === 'backup');
  return entries
    .toSorted(newestFirst)
    .map((entry) => (entry.kind === 'backup' ? (backups.shift() ?? entry) : entry));
}

/**
 * Whether the entry has the whole volume, and not only the files that the restore of one path has replaced.
 */
export const isWhole = (entry: { readonly id: string; readonly only?: string | undefined }): boolean =>
  entry.only === undefined;

/** False for a backup by another side, which only its id selects (T2 and T5 of sides.ts). */
export const isOfThisSide = (entry: {
  readonly id: string;
  readonly isOfOtherSide?: true | undefined;
}): boolean => entry.isOfOtherSide !== true;

/** Throws CONFLICT if the entry has only a part of the volume. */
export function assertWhole(name: string, entry: Parameters<typeof isWhole>[0]): void {
  if (!isWhole(entry))
    throw new OrionError(
      'CONFLICT',
      `The entry ${entry.id} has only "${entry.only}", and not all of the volume "${name}": restore it with --path.`,
    );
}

/**
 * The entry with the id `at`, the newest whole one at or before the time `at`, or without `at` the newest backup. `entries`: newest first.
 * Throws NOT_FOUND.
 */
export function chooseEntry<Entry extends Pick<HistoryEntry, 'kind' | 'id' | 'time'>>(
  name: string,
  entries: readonly Entry[],
  at: string | undefined,
): Entry {
  const found = (entry: Entry | undefined, missing: string): Entry => {
    if (entry !== undefined) return entry;
    const hint = `\`orion volume history ${name}\` lists what --at can restore`;
    throw new OrionError('NOT_FOUND', `The volume "${name}" has ${missing}: ${hint}.`);
  };
  if (at === undefined)
    return found(
      entries.find((entry) => entry.kind === 'backup' && isOfThisSide(entry)),
      'no backup',
    );
  const lastMs = latestIncludedMs(at);
  if (lastMs === undefined)
    return found(
      entries.find(({ id }) => id === at),
      `no entry with the id "${at}"`,
    );
  return found(
    entries.find((entry) => isWhole(entry) && isOfThisSide(entry) && Date.parse(entry.time) <= lastMs),
    `no data from ${at} or earlier`,
  );
}

/** The last millisecond that the time `at` includes. Undefined if `at` is an id. */
export function latestIncludedMs(at: string): number | undefined {
  const atMs = timePattern.test(at) ? Date.parse(at) : Number.NaN;
  if (Number.isNaN(atMs)) return undefined;
  // A time without a fraction, as people read and type it, includes its whole second.
  return at.includes('.') ? atMs : atMs + 999;
}
