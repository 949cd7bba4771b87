// Computes when backups and restore tests are due, and when they are overdue, for controller.ts. Pure.
//
// A run is due if the schedule has a tick since the last success, so one run makes up for any number of
// missed ticks. Whether it is overdue depends only on the time since the last success, whatever prevents one.
// Before the first success, that time counts from when the schedule was set.
//
// A time in the future, from a leader whose clock was ahead, suspends neither the runs nor the alarm.

import { plainExpression, zoneIn } from '../../model/jobs/cron-forms.ts';
import { ticksBetween, withZone } from '../../model/jobs/schedule.ts';
import type { Volume } from '../../model/objects.ts';
import type { ScheduledKind } from '../../model/volumes/backups.ts';
import type { ScheduleState } from '../../model/volumes/status-schema.ts';
import { backupLimits } from './limits.ts';

const defaultSchedule = '0 3 * * *';

/** What `status.schedules` should have for `kind` at `nowMs`. Undefined if nothing is scheduled. */
export function scheduleStateOf(
  { spec, status }: Volume,
  kind: ScheduledKind,
  nowMs: number,
): ScheduleState | undefined {
  const { backup } = spec;
  const written = kind === 'test' ? backup?.test?.schedule : backup && (backup.schedule ?? defaultSchedule);
  if (written === undefined || status.phase !== 'ready') return undefined;
  const schedule = withZone(written, status.timeZones?.[kind]);
  const stored = status.schedules?.[kind];
  const isCurrent = stored?.schedule === schedule && Date.parse(stored.since) < nowMs + backupLimits.futureMs;
  const since = isCurrent ? stored.since : new Date(nowMs).toISOString();
  const dueMs = tickAfter(schedule, Date.parse(since));
  const graceMs = clamp(tickAfter(schedule, dueMs) - dueMs, backupLimits.graceMsMin, backupLimits.graceMsMax);
  // Only a success ends the alarm, not a new schedule.
  return { schedule, since, isOverdue: stored?.isOverdue === true || nowMs > dueMs + graceMs };
}

/**
 * Whether a run should start now. After a failure, that is at the retry or at the next tick, whichever is
 * first.
 */
export function isDue({ status }: Volume, kind: ScheduledKind, nowMs: number): boolean {
  const state = status.schedules?.[kind];
  if (state === undefined) return false;
  const dueMs = tickAfter(state.schedule, Date.parse(state.since));
  const endedMs = Date.parse(status.results?.find((one) => one.kind === kind)?.time ?? state.since);
  if (endedMs < dueMs || endedMs > nowMs + backupLimits.futureMs) return nowMs >= dueMs;
  const waitMs = clamp(endedMs - dueMs, backupLimits.retryMsMin, backupLimits.retryMsMax[kind]);
  return nowMs >= Math.min(endedMs + waitMs, tickAfter(state.schedule, endedMs));
}

/** Whether the schedule of `other` also has the tick for which a backup of the volume is due. */
export function sharesTick({ status }: Volume, other: Volume): boolean {
  const [own, theirs] = [status.schedules?.backup, other.status.schedules?.backup];
  if (own === undefined || theirs === undefined) return false;
  const dueMs = tickAfter(own.schedule, Date.parse(own.since));
  return tickAfter(theirs.schedule, dueMs - 1_000) === dueMs;
}

const clamp = (value: number, min: number, max: number): number => Math.min(Math.max(value, min), max);

/**
 * A cache: the controller asks for the same ticks again and again, and croner takes a millisecond for each.
 */
const knownTicks = new Map<string, number>();
const knownTicksMax = 10_000;

export function tickAfter(written: string, fromMs: number): number {
  if (fromMs === Infinity) return Infinity;
  const key = `${fromMs} ${written}`;
  const known = knownTicks.get(key);
  if (known !== undefined) return known;
  const timeZone = zoneIn(written);
  const schedule = { schedule: [plainExpression(written)], ...(timeZone !== undefined && { timeZone }) };
  const [tick = Infinity] = ticksBetween(schedule, { fromMs, toMs: Infinity }, 1);
  if (knownTicks.size >= knownTicksMax) knownTicks.clear();
  knownTicks.set(key, tick);
  return tick;
}
