// Schedule: the jobs that are due in the next 24 hours, each on a time axis, with its ticks below it.
// The only view that loads the cron library.

import { ticksBetween, zonedSpecOf } from '../../../src/model/jobs/schedule.ts';
import type { Job } from '../../../src/model/objects.ts';
import { timeZoneOf } from '../../../src/views/explain/job-text.ts';
import { type Line, span } from '../../../src/views/model/cells.ts';
import { refOf } from '../../../src/views/model/refs.ts';
import { type Column, lineRow, type Row, rowsOf } from '../../../src/views/model/table.ts';
import type { View, ViewContext } from '../../../src/views/model/view.ts';
import { untilText } from '../../../src/views/text.ts';

const dayMs = 24 * 3_600_000;
/** Of one job. */
const ticksShown = 48;

export const scheduleView: View = {
  id: 'schedule',
  title: 'Schedule',
  aliases: ['cron'],
  description: 'jobs that are due in the next 24 hours; Enter lists their times',
  body: (context) => {
    const { wallMs } = context.now;
    const columns = columnsFor(context);
    const jobs = [...context.world.objects.Job.values()]
      .filter((job) => nextMs(job) <= wallMs + dayMs)
      .sort((a, b) => nextMs(a) - nextMs(b) || (a.metadata.name < b.metadata.name ? -1 : 1));
    const rows = rowsOf(
      columns,
      jobs,
      (job) => ({ key: job.metadata.name, ref: refOf(job), labels: job.metadata.labels }),
      (job) => () => tickRows(job, wallMs),
    );
    return { kind: 'table', columns, rows, empty: 'no job is due in the next 24 hours' };
  },
};

const nextMs = ({ status }: Job): number =>
  status.nextTick === undefined ? Infinity : Date.parse(status.nextTick);

const until = (tickMs: number, wallMs: number): string => untilText(new Date(tickMs).toISOString(), wallMs);

function columnsFor({ now: { wallMs }, glyphs, width }: ViewContext): readonly Column<Job>[] {
  const cells = width >= 120 ? 48 : 24;
  const axis = (job: Job): Line => {
    const due = cached(job, `axis ${cells}`, wallMs, () => dueCells(job, wallMs, cells));
    return Array.from({ length: cells }, (_, at) =>
      due.includes(at) ? span(glyphs.dot, 'accent') : span(glyphs.horizontal, 'dim'),
    );
  };
  const scale = ['NOW', '+6H', '+12H', '+18H'].map((mark) => mark.padEnd(cells / 4)).join('');
  return [
    { title: 'JOB', cell: (job) => job.metadata.name, max: 32 },
    { title: 'NEXT', cell: (job) => until(nextMs(job), wallMs), sort: nextMs, align: 'right' },
    { title: scale.trimEnd(), cell: axis, sort: nextMs, rigid: true, from: 50 },
    { title: 'SCHEDULE', cell: (job) => `${job.spec.schedule?.join('; ')} ${timeZoneOf(job)}` },
  ];
}

/** The cells of the axis that have a tick. It takes one search for each, however often the job runs. */
function dueCells(job: Job, wallMs: number, cells: number): readonly number[] {
  const spec = zonedSpecOf(job);
  const cellMs = dayMs / cells;
  const due: number[] = [];
  for (;;) {
    const fromMs = wallMs + ((due.at(-1) ?? -1) + 1) * cellMs;
    const [tick] = ticksBetween(spec, { fromMs, toMs: wallMs + dayMs }, 1);
    if (tick === undefined) return due;
    due.push(Math.ceil((tick - wallMs) / cellMs) - 1);
  }
}

function tickRows(job: Job, wallMs: number): readonly Row[] {
  const timeZone = timeZoneOf(job);
  const day = { fromMs: wallMs, toMs: wallMs + dayMs };
  const ticks = cached(job, 'ticks', wallMs, () => ticksBetween(zonedSpecOf(job), day, ticksShown + 1));
  const clock = new Intl.DateTimeFormat('en-GB', {
    timeZone,
    weekday: 'short',
    hour: '2-digit',
    minute: '2-digit',
    second: '2-digit',
  });
  return ticks.map((tick, at) =>
    lineRow({ key: `${job.metadata.name}/${at}`, ref: refOf(job) }, () =>
      at === ticksShown
        ? [span('and more', 'dim')]
        : [span(`${clock.format(tick)} ${timeZone}`), span(`  ${until(tick, wallMs)}`, 'dim')],
    ),
  );
}

/** Cron searches are too slow for every frame. A result holds for a minute, or until the job changes, as it does with each tick. */
const results = new WeakMap<Job, Map<string, { readonly atMs: number; readonly value: readonly number[] }>>();

function cached(job: Job, key: string, wallMs: number, search: () => readonly number[]): readonly number[] {
  const known = results.get(job)?.get(key);
  if (known !== undefined && Math.abs(wallMs - known.atMs) < 60_000) return known.value;
  const value = search();
  results.set(job, new Map(results.get(job)).set(key, { atMs: wallMs, value }));
  return value;
}
