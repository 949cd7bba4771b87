// The forms of schedules that other cron programs accept. All but `@every` are rewritten to a form that every release reads.

const zonePrefix = /^\s*(?:CRON_)?TZ=["']?([^\s"']*)["']?\s+/;

/** The time zone in `CRON_TZ=Europe/Berlin 0 3 * * *`. */
export const zoneIn = (expression: string): string | undefined => zonePrefix.exec(expression)?.[1];

const fullName =
  /\b(?:(?:mon|tues|wednes|thurs|fri|satur|sun)day|january|february|march|april|june|july|august|september|october|november|december)\b/gi;

/** The highest value of each field, from the last to the first. */
const highest = [6, 12, 31, 23, 59, 59];

/** `expression` without its time zone, with `MON` for `Monday`, and with a range for `5/15`. Anything else stays as it is. */
export function plainExpression(expression: string): string {
  const plain = expression
    .replace(zonePrefix, '')
    .replaceAll(fullName, (name) => name.slice(0, 3).toUpperCase());
  let remaining = plain.trim().split(/\s+/).length;
  return plain.replaceAll(/\S+/g, (field) => {
    remaining -= 1;
    const last = highest[remaining];
    if (last === undefined) return field;
    const isTime = remaining > 2;
    return field.replaceAll(/(?<=^|,)(\d+|[a-z]{3})(?=\/)/gi, (first) =>
      isTime && Number(first) === 0 ? '*' : `${first}-${last}`,
    );
  });
}

export const isInterval = (expression: string): boolean => /^\s*@every\b/i.test(expression);

/** The length of `@every 1h30m` in milliseconds. Undefined for any other expression, and for a length of zero. */
export function intervalMsOf(expression: string): number | undefined {
  const [, days = 0, hours = 0, minutes = 0, seconds = 0] =
    /^\s*@every\s+(?:(\d{1,4})d)?(?:(\d{1,5})h)?(?:(\d{1,6})m)?(?:(\d{1,8})s)?\s*$/i.exec(expression) ?? [];
  const total = ((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds);
  return total === 0 ? undefined : total * 1_000;
}
