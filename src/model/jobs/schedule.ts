// The ticks of a cron schedule, in milliseconds since 1970. Apply never calls this: the time zone rules of peers may differ, so the
// leader computes ticks and puts them into its commands.

import { Cron } from 'croner';
import { messageOf } from '../../lib/errors.ts';
import { intervalMsOf, isInterval, plainExpression, zoneIn } from './cron-forms.ts';
import type { Schedule } from './job-schema.ts';

/** `(fromMs, toMs]` */
interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Without a function to call, croner starts no timer. */
const cronOf = (expression: string, timezone: string | undefined): Cron =>
  new Cron(expression, {
    mode: '5-or-6-parts',
    fixedTimeRule: 'no-wildcard', // Daylight-saving changes neither skip nor repeat a time of `0 2,14 * * *`.
    ...(timezone === undefined ? { utcOffset: 0 } : { timezone }),
  });

/** The ticks next to a moment, which is not one of them. */
interface Ticks {
  readonly after: (date: Date) => Date | null;
  readonly before: (date: Date) => Date | undefined;
}

/** An interval counts from 1970, so every leader computes the same ticks, whenever the job was created. */
function ticksOf(expression: string, timeZone: string | undefined): Ticks {
  const everyMs = intervalMsOf(expression);
  if (everyMs !== undefined) {
    return {
      after: (date) => new Date((Math.floor(date.getTime() / everyMs) + 1) * everyMs),
      before: (date) => new Date((Math.ceil(date.getTime() / everyMs) - 1) * everyMs),
    };
  }
  const cron = cronOf(expression, timeZone);
  return { after: (date) => cron.nextRun(date), before: (date) => cron.previousRuns(1, date)[0] };
}

/** The first `max` ticks of the interval, in order. */
export function ticksBetween(
  { schedule = [], timeZone }: Schedule,
  { fromMs, toMs }: Interval,
  max: number,
): number[] {
  const ticks = schedule.flatMap((expression) =>
    walk(fromMs, max, ticksOf(expression, timeZone).after, (tick) => tick <= toMs),
  );
  return inOrder(ticks).slice(0, max);
}

/** The last `max` ticks of the interval, in order. */
export function lastTicksBetween(
  { schedule = [], timeZone }: Schedule,
  { fromMs, toMs }: Interval,
  max: number,
): number[] {
  const nextSecond = Math.floor(toMs / 1_000) * 1_000 + 1_000;
  const ticks = schedule.flatMap((expression) =>
    walk(nextSecond, max, ticksOf(expression, timeZone).before, (tick) => tick > fromMs),
  );
  return inOrder(ticks).slice(-max);
}

function walk(
  startMs: number,
  max: number,
  step: (date: Date) => Date | null | undefined,
  isWithin: (tick: number) => boolean,
): number[] {
  const ticks: number[] = [];
  while (ticks.length < max) {
    const tick = step(new Date(ticks.at(-1) ?? startMs))?.getTime();
    if (tick === undefined || !isWithin(tick)) break;
    ticks.push(tick);
  }
  return ticks;
}

/** Expressions that name the same second make one tick. */
const inOrder = (ticks: readonly number[]): number[] => [...new Set(ticks)].sort((a, b) => a - b);

const form =
  'write [SECOND] MINUTE HOUR DAY MONTH WEEKDAY, as "0 3 * * *", or @every 5m, @hourly, @daily, @weekly, @monthly or @yearly';

/** Why the expression `written` is not valid; undefined when it is. */
export function scheduleProblem(written: string): string | undefined {
  const zone = zoneIn(written);
  const ofZone = zone === undefined ? undefined : timeZoneProblem(zone);
  if (ofZone !== undefined) return ofZone;
  const expression = plainExpression(written);
  if (isInterval(expression)) {
    const hint = 'write an interval in whole d, h, m and s, such as @every 90m or @every 1h30m';
    return intervalMsOf(expression) === undefined ? hint : undefined;
  }
  // croner would take a text with a colon for a single date.
  if (!/^(@[a-z]+|[^\s:]{1,200}(\s+[^\s:]{1,200}){4,5})$/i.test(expression.trim())) return form;
  try {
    // croner searches up to the year 9999. The calendar repeats within 28 years, so a late start finds the same much sooner.
    const first = cronOf(expression, undefined).nextRun(new Date('9970-01-01'));
    return first === null ? 'this date never comes: check day and month' : undefined;
  } catch (error) {
    return expression.includes('@')
      ? form
      : `${messageOf(error).replaceAll(/^CronPattern: |\.$/g, '')}; ${form}`;
  }
}

export function timeZoneProblem(timeZone: string): string | undefined {
  const problem = 'unknown time zone: write its IANA name, as Europe/Berlin';
  if (/^[+-]/.test(timeZone)) return problem; // Only some versions of Node take offsets.
  try {
    new Date(0).toLocaleString('en', { timeZone });
    return undefined;
  } catch {
    return problem;
  }
}

const knownZones = new Map<string, boolean>();
const knownZonesMax = 1_000;

/** `zone` of `status.timeZones`, if this machine knows it. Apply cannot check that. */
function usableZone(zone: string | undefined): string | undefined {
  if (zone === undefined) return undefined;
  if (knownZones.size >= knownZonesMax) knownZones.clear();
  if (!knownZones.has(zone)) knownZones.set(zone, timeZoneProblem(zone) === undefined);
  return knownZones.get(zone) === true ? zone : undefined;
}

/** `expression` with `zone` of `status.timeZones`, unless it names one. */
export function withZone(expression: string, zone: string | undefined): string {
  const usable = zoneIn(expression) === undefined ? usableZone(zone) : undefined;
  return usable === undefined ? expression : `CRON_TZ=${usable} ${expression}`;
}

/** The spec of a job with the zone of its schedule. */
export function zonedSpecOf<Spec extends Schedule>({
  spec,
  status,
}: {
  readonly spec: Spec;
  readonly status: { readonly timeZones?: Readonly<Record<string, string>> | undefined };
}): Spec {
  const timeZone = spec.timeZone ?? usableZone(status.timeZones?.['run']);
  return timeZone === undefined ? spec : { ...spec, timeZone };
}
