// The ages of copies. Loads without zod.

/** Both times must be by the leader's clock. Never negative, since an earlier leader may have written `time`. */
export const secondsSince = (time: string, wallMs: number): number =>
  Math.max(0, Math.round((wallMs - Date.parse(time)) / 1_000));

/** Such as `42 s`, `5 min` or `3 h`. */
export function secondsText(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}

/** A reader whose clock differs more from the leader's is wrong, or the leader is. */
const readerSkewMs = 60_000;

/** The present for the ages in a response that the leader gave at `asOf`. `ownMs`: the reader's clock, which goes on ticking. */
export function presentMs(asOf: string | undefined, ownMs: number): number {
  const leaderMs = asOf === undefined ? ownMs : Date.parse(asOf);
  return Math.abs(leaderMs - ownMs) > readerSkewMs ? leaderMs : ownMs;
}
