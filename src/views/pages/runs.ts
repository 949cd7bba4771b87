// Runs: of all jobs or of one, the newest first.

import type { Run } from '../../model/objects.ts';
import {
  byCreation,
  nodesText,
  runReason,
  runSeconds,
  secondsText,
  starterText,
} from '../explain/job-text.ts';
import { span } from '../model/cells.ts';
import { runSpan } from '../model/job-state.ts';
import { refOf } from '../model/refs.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { age, ageSeconds } from '../model/wording.ts';

export const runsView: View = {
  id: 'runs',
  title: 'Runs',
  aliases: [],
  description: 'runs of jobs, with result, duration and cause',
  body: (context) => {
    const { world, subject } = context;
    const columns = columnsFor(context);
    const runs =
      subject?.kind === 'Job'
        ? world.runsOfJob(subject.name)
        : [...world.objects.Run.values()].sort((a, b) => byCreation(b, a));
    const rows = rowsOf(columns, runs, (one) => ({
      key: one.metadata.name,
      ref: refOf(one),
      labels: one.metadata.labels,
    }));
    return { kind: 'table', columns, rows, empty: 'no runs yet' };
  },
};

const columnsFor = ({ now: { wallMs } }: ViewContext): readonly Column<Run>[] => [
  { title: 'NAME', cell: (one) => one.metadata.name, max: 40 },
  { title: 'STATE', cell: (one) => [runSpan(one)], rigid: true },
  {
    title: 'EXIT',
    cell: ({ status }) => String(status.exitCode ?? '-'),
    sort: ({ status }) => status.exitCode ?? -1,
    align: 'right',
  },
  {
    title: 'AGE',
    cell: (one) => age(one.metadata.createdAt, wallMs),
    sort: (one) => ageSeconds(one.metadata.createdAt, wallMs),
    align: 'right',
  },
  {
    title: 'DURATION',
    cell: (one) => secondsText(runSeconds(one, wallMs)) || '-',
    sort: (one) => runSeconds(one, wallMs) ?? -1,
    align: 'right',
    from: 60,
  },
  {
    title: 'ATTEMPTS',
    cell: ({ status }) => String(status.attempts),
    sort: ({ status }) => status.attempts,
    align: 'right',
    from: 100,
  },
  { title: 'NODE', cell: nodesText, max: 20, from: 100 },
  { title: 'STARTED BY', cell: starterText, max: 24, from: 70 },
  { title: 'WHY', cell: (one) => [span(runReason(one), runSpan(one).tone)], from: 60 },
];
