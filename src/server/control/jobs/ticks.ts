// The ticks of a job's schedule that are due by the leader's wall clock. Pure: the job's status has all that
// a leader needs.
//
// Why not the time of log entries, or one mark for the last tick: both only increase. After one leader whose
// clock was a year ahead, the job would not run for a year. So a job has a few settled periods instead.
//
// S1. A tick in a settled period is never due, and periods only grow, so no tick fires twice, whatever clocks
//     do.
// S2. The schedule continues from the last period that started before now. Of the ticks since, the latest
//     fires, and the others are missed.
// S3. Missed ticks that span more than `clockJumpMs` stay unsettled. If the clock was wrong and is corrected,
//     they fire on time.
// S4. Between ticks there is no command.

import { jobLimits } from '../../../lib/limits.ts';
import type { MissedTick, Period } from '../../../model/jobs/job-schema.ts';
import { lastTicksBetween, ticksBetween, zonedSpecOf } from '../../../model/jobs/schedule.ts';
import type { Job, JobSpec } from '../../../model/objects.ts';
import type { TickCommand } from '../plan.ts';

/** An inclusive period in milliseconds since 1970. */
interface Span {
  readonly from: number;
  readonly to: number;
}

interface Advance extends Pick<TickCommand, 'due' | 'missed'> {
  readonly settles: Span;
}

/**
 * Returns a command, or the time at which the next one is due. Returns neither for a job without a schedule, or a stopped one.
 */
export function planTicks(
  job: Job,
  wallMs: number,
): { readonly command?: TickCommand; readonly nextMs?: number } {
  const { metadata, status } = job;
  const spec = zonedSpecOf(job);
  if (spec.schedule === undefined || status.stopped !== undefined) return {};
  const { settled: settledBefore = [] } = status;
  const before = settledBefore.map(({ from, to }) => ({ from: Date.parse(from), to: Date.parse(to) }));
  const advance = advanceOf({ ...job, spec }, before, wallMs);
  const spans = advance === undefined ? before : joined(before, advance.settles);
  const nextMs = nextTick(spec, spans, wallMs);
  if (nextMs === undefined) return {};
  if (advance === undefined && iso(nextMs) === status.nextTick) return { nextMs }; // S4
  const { name, uid, generation } = metadata;
  return {
    command: {
      kind: 'job.tick',
      job: name,
      uid,
      generation,
      settledBefore,
      settled: spans.map(({ from, to }): Period => ({ from: iso(from), to: iso(to) })),
      nextTick: iso(nextMs),
      ...(advance?.due !== undefined && { due: advance.due }),
      missed: advance?.missed ?? [],
    },
  };
}

function advanceOf(
  { metadata, spec, status }: Job,
  spans: readonly Span[],
  wallMs: number,
): Advance | undefined {
  const current = spans.findLast(({ from }) => from <= wallMs);
  if (status.nextTick === undefined || current === undefined) {
    // The schedule is new, or was started by a clock that was ahead. The margin is for later leaders whose
    // clocks are slightly behind.
    const to = Math.min(wallMs, Date.parse(metadata.updatedAt));
    return { settles: { from: to - jobLimits.clockJumpMs, to }, missed: [] };
  }
  const interval = { fromMs: current.to, toMs: wallMs }; // S2
  const [first] = ticksBetween(spec, interval, 1);
  if (first === undefined) return undefined;
  const ticks = lastTicksBetween(spec, interval, jobLimits.missedMax);
  const latest = ticks.at(-1) ?? first;
  const isLate = (tick: number): boolean => wallMs - tick > (spec.startWithinSeconds ?? Infinity) * 1_000;
  const missed = (isLate(latest) ? ticks : ticks.slice(0, -1)).map((tick, at): MissedTick => {
    const entry = { tick: iso(tick), reason: isLate(tick) ? 'TooLate' : 'Superseded' } as const;
    return at === 0 && tick > first ? Object.assign({ since: iso(first) }, entry) : entry;
  });
  const from = latest - first > jobLimits.clockJumpMs ? latest : current.from; // S3
  return { settles: { from, to: latest }, missed, ...(!isLate(latest) && { due: iso(latest) }) };
}

/** The first tick after the current period that is not inside a later period (S1). */
function nextTick(spec: JobSpec, spans: readonly Span[], wallMs: number): number | undefined {
  const after = (fromMs: number): number | undefined => ticksBetween(spec, { fromMs, toMs: Infinity }, 1)[0];
  let tick = after(spans.findLast(({ from }) => from <= wallMs)?.to ?? wallMs);
  for (const { from, to } of spans) if (tick !== undefined && from <= tick && tick <= to) tick = after(to);
  return tick;
}

/** Adds a span. The result is sorted, has no overlaps, and has at most `periodsMax` spans. */
function joined(spans: readonly Span[], added: Span): readonly Span[] {
  const all: Span[] = [];
  for (const span of [...spans, added].sort((a, b) => a.from - b.from)) {
    const last = all.at(-1);
    if (last === undefined || span.from > last.to) all.push(span);
    else all[all.length - 1] = { from: last.from, to: Math.max(last.to, span.to) };
  }
  if (all.length <= jobLimits.periodsMax) return all;
  // The true time is most likely next to the added period, so close the shortest of the other gaps.
  const gaps = all.slice(1).map((span, at) => ({ from: all[at]?.to ?? span.from, to: span.from }));
  const others = gaps.filter(({ from, to }) => to !== added.from && from !== added.to);
  return joined(
    all,
    others.reduce((a, b) => (b.to - b.from < a.to - a.from ? b : a)),
  );
}

const iso = (ms: number): string => new Date(ms).toISOString();
