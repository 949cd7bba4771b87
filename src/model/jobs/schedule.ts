// The ticks of a cron schedule, in milliseconds since 1970. Apply never calls this: the time zone rules of peers may differ, so the
// leader computes ticks and puts them into its commands.

import { Cron } from 'croner';
import { messageOf } from '../../lib/errors.ts';
import type { JobSpec } from '../objects.ts';

export type Schedule = Pick<JobSpec, 'schedule' | 'timeZone'>;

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

/** The first `max` ticks of the interval, in order. */
export function ticksBetween(
  { schedule = [], timeZone }: Schedule,
  { fromMs, toMs }: Interval,
  max: number,
): number[] {
  const ticks = schedule.flatMap((expression) => {
    const cron = cronOf(expression, timeZone);
    return walk(
      fromMs,
      max,
      (date) => cron.nextRun(date),
      (tick) => tick <= toMs,
    );
  });
  return inOrder(ticks).slice(0, max);
}

/** The last `max` ticks of the interval, in order. */
export function lastTicksBetween(
  { schedule = [], timeZone }: Schedule,
  { fromMs, toMs }: Interval,
  max: number,
): number[] {
  const nextSecond = Math.floor(toMs / 1_000) * 1_000 + 1_000;
  const ticks = schedule.flatMap((expression) => {
    const cron = cronOf(expression, timeZone);
    return walk(
      nextSecond,
      max,
      (date) => cron.previousRuns(1, date)[0],
      (tick) => tick > fromMs,
    );
  });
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
  'write [SECOND] MINUTE HOUR DAY MONTH WEEKDAY, as "0 3 * * *", or @hourly, @daily, @weekly, @monthly or @yearly';

/** Why `expression` is not valid; undefined when it is. */
export function scheduleProblem(expression: string): string | undefined {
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
