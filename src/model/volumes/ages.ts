// Computes and formats the ages of copies and backups, for the leader, the CLI and both UIs. Loads without
// zod.

/** Both times must be by the leader's clock. Never negative, since an earlier leader may have written `time`. */
export const secondsSince = (time: string, wallMs: number): number =>
  Math.max(0, Math.round((wallMs - Date.parse(time)) / 1_000));

/** Such as `42 s`, `5 min` or `3 h`. */
export function secondsText(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}

/** If the reader's clock and the leader's differ by more than this, one of them is wrong. */
const readerSkewMs = 60_000;

/**
 * The time from which to count the ages in a response that the leader gave at `asOf`. It prefers the reader's
 * clock `ownMs`, which goes on ticking, unless that is far off.
 */
export function nowForAgesMs(asOf: string | undefined, ownMs: number): number {
  const leaderMs = asOf === undefined ? ownMs : Date.parse(asOf);
  return Math.abs(leaderMs - ownMs) > readerSkewMs ? leaderMs : ownMs;
}
