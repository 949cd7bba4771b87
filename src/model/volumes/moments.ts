// A *moment* of an app is a set of entries, one from the history of each volume of a group, that show the
// same point in time. `orion volume restore app/NAME` restores one. Moments are not stored: `momentsOf` finds
// them by the rules below, and `chooseMoments` picks the one that `--at` means. Loads without zod.
//
// M1. Backups of one generation have the same time, to the millisecond. So does data that was kept before a
//     rollout or replaced. Moments can therefore be recognised from the repositories alone, also those of
//     earlier releases.
// M2. The copies of a group on one node change together.
// M3. A node that returns after a failover sets each directory aside once its programs have stopped, so these
//     times differ a little.

import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { fnv1a } from '../../lib/fnv.ts';
import type { Node, Volume } from '../objects.ts';
import type { AppHistory, HistoryEntry, Moment } from './history-schema.ts';
import { assertWhole, isOfThisSide, isWhole, latestIncludedMs, newestFirst } from './history.ts';
import { isAnchored, isCache } from './policy.ts';

/** How far the times of one moment may differ (M3). Longer than the usual grace periods of a stop. */
const setAsideMs = 120_000;

export interface VolumeEntries {
  readonly volume: Volume;
  /** Newest first. */
  readonly entries: readonly HistoryEntry[];
}

/** The first entry of a moment. The others are of the same kind. */
export const firstEntryOf = ({ entries }: Pick<Moment, 'entries'>): HistoryEntry =>
  present(Object.values(entries)[0], 'a moment has an entry');

/** Entries of one moment have the same key. */
function momentKeyOf({ status }: Volume, entry: HistoryEntry): string {
  if (entry.kind === 'backup') return `backup ${entry.time} ${isOfThisSide(entry)}`; // M1
  if (entry.kind === 'copy') return `copy ${entry.node} ${status.node}`; // M2
  if (!isWhole(entry)) return entry.id;
  const why = entry.cause ?? entry.reason;
  return `${why} ${entry.node} ${why === 'failover' ? '' : entry.time}`; // M1, M3
}

/** For each moment, its entries by the name of their volume. */
function entriesByMoment(group: readonly VolumeEntries[]): readonly Moment['entries'][] {
  const byKey = new Map<string, Record<string, HistoryEntry>[]>();
  const all: Record<string, HistoryEntry>[] = [];
  for (const { volume, entries } of group) {
    const { name } = volume.metadata;
    for (const entry of entries) {
      const key = momentKeyOf(volume, entry);
      const candidates = byKey.get(key) ?? [];
      const isNear = ({ time }: HistoryEntry): boolean =>
        entry.kind === 'copy' || Math.abs(Date.parse(time) - Date.parse(entry.time)) <= setAsideMs;
      const found = candidates.find((one) => !Object.hasOwn(one, name) && Object.values(one).every(isNear));
      if (found === undefined) {
        const moment = { [name]: entry };
        byKey.set(key, [...candidates, moment]);
        all.push(moment);
      } else found[name] = entry;
    }
  }
  return all;
}

/** The moments of one group, newest first. */
export function momentsOf(group: readonly VolumeEntries[]): Moment[] {
  // A volume that has never had data misses nothing.
  const used = group.filter(({ volume, entries }) => volume.status.phase === 'ready' || entries.length > 0);
  const firstBackupMs = new Map(used.map(({ volume, entries }) => [volume, firstBackupMsOf(entries)]));
  const moments = entriesByMoment(group).map((entries): Moment => {
    const lacking = used
      .map(({ volume }) => volume)
      .filter(({ metadata }) => !Object.hasOwn(entries, metadata.name));
    const first = firstEntryOf({ entries });
    const isBackup = first.kind === 'backup';
    // A restore on the node of a volume leaves it as it is.
    const mayLack = (one: Volume): boolean =>
      isCache(one) || (isAnchored(one) && !isBackup && first.node === one.status.node);
    // Such as one that was added later. Any other has an earlier backup, which may be in a complete set.
    const hadNoBackup = (one: Volume): boolean =>
      (firstBackupMs.get(one) ?? Infinity) > Date.parse(first.time);
    const isComplete = lacking.every(mayLack) && isWhole(first);
    return {
      id: momentIdOf(entries),
      time:
        Object.values(entries)
          .map(({ time }) => time)
          .toSorted()[0] ?? '',
      entries,
      lacks: lacking.map(({ metadata }) => metadata.name),
      isComplete,
      isPartial: !isComplete && isBackup && lacking.every(hadNoBackup),
    };
  });
  return inOrder(moments, group);
}

const firstBackupMsOf = (entries: readonly HistoryEntry[]): number =>
  Math.min(
    ...entries
      .filter((one) => one.kind === 'backup' && isOfThisSide(one))
      .map(({ time }) => Date.parse(time)),
  );

const isRestorable = ({ isComplete, isPartial }: Moment): boolean => isComplete || isPartial;

/** A history also lists the copies on nodes that are down, which do not count here. */
export const hasReachableCopy = (entries: readonly HistoryEntry[], nodes: readonly Node[]): boolean =>
  nodes.some(
    ({ metadata, status }) =>
      status.state !== 'down' && entries.some((one) => one.kind === 'copy' && one.node === metadata.name),
  );

/** Newest first. Restorable backups keep their order of creation, since a wrong clock may have dated some. */
function inOrder(moments: readonly Moment[], group: readonly VolumeEntries[]): Moment[] {
  const sets = moments.filter((one) => isRestorable(one) && firstEntryOf(one).kind === 'backup');
  const isSet = new Set(sets);
  const order = group.flatMap(({ entries }) => entries);
  sets.sort((a, b) => order.indexOf(firstEntryOf(a)) - order.indexOf(firstEntryOf(b)));
  return moments.toSorted(newestFirst).map((one) => (isSet.has(one) ? (sets.shift() ?? one) : one));
}

/** The id of the first entry. For copies, a hash that changes with each generation. */
function momentIdOf(entries: Moment['entries']): string {
  const first = firstEntryOf({ entries });
  if (first.kind !== 'copy') return first.id;
  const ids = Object.entries(entries).map(([name, { id }]) => [name, id]);
  return `copy-${first.node}-${fnv1a(JSON.stringify(ids)).toString(16).padStart(8, '0')}`;
}

/**
 * The moments to restore. If `at` is an id, that moment. Otherwise, for each group, the newest restorable moment at or before the time
 * `at`, or without `at` the newest restorable backup. A partial moment is restorable, but the caller must ask for consent.
 * Throws NOT_FOUND if no moment matches, and CONFLICT if none of the matches is restorable.
 */
export function chooseMoments(
  app: string,
  { groups, moments }: Pick<AppHistory, 'groups' | 'moments'>,
  at: string | undefined,
): readonly Moment[] {
  const listed = `\`orion volume history app/${app}\` lists what --at can restore`;
  const lastMs = at === undefined ? undefined : latestIncludedMs(at);
  const ofGroup = (names: readonly string[]): readonly Moment[] =>
    moments.filter(({ entries }) => names.some((name) => Object.hasOwn(entries, name)));
  const firstRestorable = (candidates: readonly Moment[], missing: string): Moment => {
    const [newest] = candidates;
    if (newest === undefined)
      throw new OrionError('NOT_FOUND', `The app "${app}" has ${missing}: ${listed}.`);
    const found = candidates.find(isRestorable);
    if (found !== undefined) return found;
    for (const [name, entry] of Object.entries(newest.entries)) assertWhole(name, entry);
    throw incompleteMomentError(app, newest, ofGroup([...Object.keys(newest.entries), ...newest.lacks]));
  };
  if (at !== undefined && lastMs === undefined) {
    const named = moments.filter(
      ({ id, entries }) =>
        id === at || Object.values(entries).some((one) => one.kind !== 'copy' && one.id === at),
    );
    return [firstRestorable(named, `no moment with the id "${at}"`)];
  }
  const isWanted = (one: Moment): boolean =>
    isOfThisSide(firstEntryOf(one)) &&
    (lastMs === undefined ? firstEntryOf(one).kind === 'backup' : Date.parse(one.time) <= lastMs);
  return groups.map((names) => {
    const subject = groups.length === 1 ? '' : ` of ${names.join(', ')}`;
    const missing = at === undefined ? `no backup${subject}` : `no data${subject} from ${at} or earlier`;
    return firstRestorable(ofGroup(names).filter(isWanted), missing);
  });
}

function incompleteMomentError(app: string, moment: Moment, ofGroup: readonly Moment[]): OrionError {
  const [name] = Object.keys(moment.entries);
  const first = firstEntryOf(moment);
  const earlier = ofGroup.filter(({ time }) => time <= moment.time);
  const other = [...earlier, ...ofGroup].find(
    (one) => isRestorable(one) && firstEntryOf(one).kind !== 'copy' && isOfThisSide(firstEntryOf(one)),
  );
  const hints = [
    other && `\`orion volume restore app/${app} --at ${other.id}\` restores the app as of ${other.time}.`,
    // The data from before a rollout may be on a holder, for which one volume cannot leave its group.
    first.kind === 'kept' && first.reason === 'rollout'
      ? `\`orion volume restore ${name} --at ${first.id} --as NEW\` puts its data of ${name} into a new volume.`
      : `\`orion volume restore ${name} --at ${first.id}\` restores only ${name}, which may then not match the others.`,
    first.kind !== 'backup' && 'If what it lacks can be rebuilt, set `cache: true` there.',
  ];
  return new OrionError(
    'CONFLICT',
    `The moment ${moment.id} of the app "${app}" lacks ${moment.lacks.join(', ')}. ${hints.filter(Boolean).join(' ')}`,
  );
}
