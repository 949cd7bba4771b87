// Decides which backups may be removed, of volumes and of the state. Callers sort the backups with
// `inOrderOfCreation`, and remove those that `surplusOfBackups` or `surplusOfSets` returns. A *set* is the
// backups of one group from the same moment. Pure, and loads without zod.
//
// It follows restic's daily, weekly and monthly rules, but a wrong clock must never remove a backup:
//
// N1. A backup stays for 48 hours, and a manual one for 7 days. Manual backups never take the place of
//     scheduled ones.
// N2. Backups are ordered by their numbers, not by their dates, which a wrong clock may have written.
// N3. An age is the sum of the plausible intervals between the later backups. So a jump of the clock makes
//     nothing old.
// N4. A backup with a date in the future stays. One with a doubtful date takes the place of no other.
// N5. The rules are applied again to complete sets only. So volumes with the same `keep` keep the same sets,
//     whatever other backups they have.

const dayMs = 86_400_000;

const youngMs = { scheduled: 2 * dayMs, manual: 7 * dayMs };
/** Longer than the interval of a monthly schedule. */
const intervalMsMax = 35 * dayMs;
/** The clocks of successive leaders differ a little. */
const slackMs = 10 * 60_000;

export type BackupReason = keyof typeof youngMs;

interface Dated {
  readonly time: string;
  /** Absent in backups of 0.3.0, which may be of either kind. */
  readonly reason?: BackupReason | undefined;
}

interface Aged<Backup> {
  readonly backup: Backup;
  readonly timeMs: number;
  /** The backup is too young to be removed, or has a date in the future (N1, N4). */
  readonly isProtected: boolean;
  readonly isFuture: boolean;
  /** Its date is before that of an earlier backup. */
  readonly isBehind: boolean;
  /** The clock may have jumped ahead within the last 7 days, and after this backup. */
  readonly isBeforeJump: boolean;
}

/**
 * Sorts backups by their numbers, newest first (N2). Those of 0.3.0 have none, and are sorted in by their
 * dates.
 */
export function inOrderOfCreation<
  Backup extends { readonly time: string; readonly number?: number | undefined },
>(backups: readonly Backup[], nowMs: number): Backup[] {
  const numbered = backups.filter(({ number }) => number !== undefined);
  const rankOf = ({ time, number }: Backup): number => {
    if (number !== undefined) return number;
    if (Date.parse(time) > nowMs + slackMs) return -1;
    const later = numbered.filter((one) => one.time >= time && Date.parse(one.time) <= nowMs + slackMs);
    return later.reduce((least, one) => Math.min(least, one.number ?? 0), Number.MAX_SAFE_INTEGER) - 1;
  };
  return backups
    .map((backup) => ({ backup, rank: rankOf(backup) }))
    .toSorted((a, b) => b.rank - a.rank || b.backup.time.localeCompare(a.backup.time))
    .map(({ backup }) => backup);
}

/** Adds up the plausible intervals between backups, so that a jump of the clock makes nothing old (N3). */
function withAges<Backup extends Dated>(backups: readonly Backup[], nowMs: number): readonly Aged<Backup>[] {
  const behind = new Set<Backup>();
  let latestMs = -Infinity;
  for (const backup of backups.toReversed()) {
    const timeMs = Date.parse(backup.time);
    if (timeMs < latestMs - slackMs) behind.add(backup);
    if (timeMs <= nowMs + slackMs) latestMs = Math.max(latestMs, timeMs);
  }
  let [laterMs, ageMs, isBeforeJump] = [nowMs, 0, false];
  return backups.map((backup) => {
    const timeMs = Date.parse(backup.time);
    const isBehind = behind.has(backup);
    const intervalMs = isBehind ? 0 : Math.max(0, laterMs - timeMs);
    laterMs -= intervalMs;
    if (intervalMs <= intervalMsMax) ageMs += intervalMs;
    else isBeforeJump ||= ageMs < youngMs.manual;
    const isProtected = Math.min(ageMs, nowMs - timeMs) < youngMs[backup.reason ?? 'manual'] + slackMs;
    return { backup, timeMs, isProtected, isFuture: timeMs > nowMs + slackMs, isBehind, isBeforeJump };
  });
}

/** The backups that are too young to be removed, or dated in the future (N1, N4). `backups`: newest first. */
export const protectedBackups = <Backup extends Dated>(
  backups: readonly Backup[],
  nowMs: number,
): ReadonlySet<Backup> =>
  new Set(withAges(backups, nowMs).flatMap(({ backup, isProtected }) => (isProtected ? [backup] : [])));

/** In UTC. Weeks begin on Monday. */
const periodOf = {
  daily: (timeMs: number): number => Math.floor(timeMs / dayMs),
  weekly: (timeMs: number): number => Math.floor((timeMs / dayMs + 3) / 7),
  monthly: (timeMs: number): number =>
    new Date(timeMs).getUTCFullYear() * 12 + new Date(timeMs).getUTCMonth(),
};

export type KeepCounts = Readonly<Record<keyof typeof periodOf, number>>;

/** The newest, and the last of each of that many periods. */
function lastOfPeriods<One extends { readonly timeMs: number }>(
  series: readonly One[],
  keep: KeepCounts,
): readonly One[] {
  const ofUnit = (unit: keyof KeepCounts): readonly One[] => {
    const last = new Map<number, One>();
    for (const one of series) {
      const period = periodOf[unit](one.timeMs);
      if (last.size < keep[unit] && !last.has(period)) last.set(period, one);
    }
    return [...last.values()];
  };
  return [...series.slice(0, 1), ...ofUnit('daily'), ...ofUnit('weekly'), ...ofUnit('monthly')];
}

/** The backups of one volume that may be removed. `backups`: newest first. */
export function surplusOfBackups<Backup extends Dated>(
  backups: readonly Backup[],
  keep: KeepCounts,
  nowMs: number,
): readonly Backup[] {
  const all = withAges(backups, nowMs);
  const past = all.filter(({ isFuture }) => !isFuture);
  // N4: a backup stays if any reading of the dates keeps it.
  const readings = [
    past,
    past.filter(({ isBehind }) => !isBehind),
    past.filter(({ isBeforeJump }) => isBeforeJump),
  ];
  const kept = new Set(
    readings
      .flatMap((series) => [series, series.filter(({ backup }) => backup.reason !== 'manual')]) // N1
      .flatMap((series) => lastOfPeriods(series, keep)),
  );
  return all.flatMap((one) => (one.isProtected || kept.has(one) ? [] : [one.backup]));
}

/** The times of the backups of other volumes, by their names. The backups of a set have the same time. */
export type SetTimes = ReadonlyMap<string, ReadonlySet<string>>;

interface SetRules {
  readonly keep: KeepCounts;
  readonly nowMs: number;
  /** The volumes with which it is backed up now. Only these count for whether a set is complete. */
  readonly groupedWith: readonly string[];
  /** A set with a volume that is absent here stays, until a later backup shows whether it is complete. */
  readonly timesOf: SetTimes;
}

/**
 * Like {@link surplusOfBackups}, but also keeps the complete sets that the rules select (N5). `others` of a
 * backup are the volumes that were backed up with it.
 */
export function surplusOfSets<Backup extends Dated & { readonly others: readonly string[] }>(
  backups: readonly Backup[],
  { keep, nowMs, groupedWith, timesOf }: SetRules,
): readonly Backup[] {
  const partnersOf = ({ others }: Backup): string[] => others.filter((name) => groupedWith.includes(name));
  const needed = new Set(backups.filter((one) => partnersOf(one).some((name) => !timesOf.has(name))));
  for (const partners of new Map(backups.map(partnersOf).map((names) => [names.join(), names])).values()) {
    const complete = backups.filter(({ time }) => partners.every((name) => timesOf.get(name)?.has(time)));
    const surplus = new Set(surplusOfBackups(complete, keep, nowMs));
    for (const backup of complete) if (!surplus.has(backup)) needed.add(backup);
  }
  return surplusOfBackups(backups, keep, nowMs).filter((one) => !needed.has(one));
}
