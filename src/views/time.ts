// The time format for users: `2026-01-31 14:30:05` in the local time zone, which options such as `--since` also accept.

const two = (value: number): string => String(value).padStart(2, '0');

/** Empty for undefined. A text that is not a time is returned unchanged. */
export function timeText(time: string | number = ''): string {
  const date = new Date(time);
  if (Number.isNaN(date.getTime())) return String(time);
  const day = [date.getFullYear(), date.getMonth() + 1, date.getDate()];
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()];
  return `${day.map(two).join('-')} ${clock.map(two).join(':')}`;
}

/** `14:30:05`, for the lines of a log. */
export const clockText = (time: string | number): string => timeText(time).slice(-8);

/** `14:30`, for an axis. */
export const minuteText = (wallMs: number): string => clockText(wallMs).slice(0, 5);

/** For sentences that are stored, or are part of JSON output, and so have their times in RFC 3339. */
export const withLocalTimes = (text: string): string =>
  text.replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => timeText(time));

/** The local date. */
export const dayText = (time: string): string => timeText(time).slice(0, 10);
