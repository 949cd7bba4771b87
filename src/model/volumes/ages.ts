// The ages of copies. Loads without zod.

/** Never negative: `time` is from the clock of another machine. */
export const secondsSince = (time: string, wallMs: number): number =>
  Math.max(0, Math.round((wallMs - Date.parse(time)) / 1_000));

/** Such as `42 s`, `5 min` or `3 h`. */
export function secondsText(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}
