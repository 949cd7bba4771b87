// Jobs: what starts each one, how its last run ended, and when the next one is due.

import type { Job } from '../../model/objects.ts';
import { causesText, runReason } from '../explain/job-text.ts';
import { span } from '../model/cells.ts';
import { jobSpan, troubledRun } from '../model/job-state.ts';
import { refOf } from '../model/refs.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age, ageSeconds } from '../model/wording.ts';
import { untilText } from '../text.ts';

export const jobsView: View = {
  id: 'jobs',
  title: 'Jobs',
  aliases: ['job'],
  description: 'jobs with their last, next and missed runs; Enter shows the runs',
  body: (context) => {
    const columns = columnsFor(context);
    const jobs = [...context.world.objects.Job.values()].sort((a, b) =>
      a.metadata.name < b.metadata.name ? -1 : 1,
    );
    const rows = rowsOf(columns, jobs, (one) => ({
      key: one.metadata.name,
      ref: refOf(one),
      labels: one.metadata.labels,
    }));
    return { kind: 'table', columns, rows, empty: 'no jobs: list them under jobs in orion.yaml' };
  },
};

const columnsFor = ({ world, now: { wallMs } }: ViewContext): readonly Column<Job>[] => [
  { title: 'NAME', cell: (one) => one.metadata.name, max: 32 },
  { title: 'STARTS', cell: causesText, max: 28, from: 70 },
  { title: 'STATE', cell: (one) => [jobSpan(one)], rigid: true },
  {
    title: 'LAST',
    cell: ({ status }) => age(status.lastRun?.createdAt, wallMs),
    sort: ({ status }) => ageSeconds(status.lastRun?.createdAt, wallMs),
    align: 'right',
  },
  {
    title: 'NEXT',
    cell: ({ status }) => (status.nextTick === undefined ? '-' : untilText(status.nextTick, wallMs)),
    sort: ({ status }) =>
      status.nextTick === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(status.nextTick),
    align: 'right',
  },
  {
    title: 'ACTIVE',
    cell: ({ status }) => String(status.active),
    sort: ({ status }) => status.active,
    align: 'right',
    from: 100,
  },
  {
    title: 'MISSED',
    cell: ({ status }) => [span(String(status.missedCount), status.missedCount > 0 ? 'warn' : 'plain')],
    sort: ({ status }) => status.missedCount,
    align: 'right',
    from: 60,
  },
  {
    title: 'WHY',
    cell: (one) => {
      const run = troubledRun(one, world);
      return run === undefined ? '' : [span(runReason(run), 'bad')];
    },
    from: 60,
  },
];
