// The view of the runs of jobs.

import type { Run } from '../../model/objects.ts';
import {
  byCreation,
  nodesText,
  runReason,
  runSeconds,
  shownRunState,
  starterText,
  runStatements,
} from '../explain/job-text.ts';
import { runSpan } from '../model/job-state.ts';
import { formatDuration } from '../text.ts';
import { nameColumn, ageColumn, countColumn } from './columns.ts';
import { factOf } from './facts.ts';
import type { KindView } from './kind-view.ts';

export const runView: KindView<Run> = {
  page: {
    id: 'runs',
    title: 'Runs',
    aliases: [],
    description: 'runs of jobs, with result, duration and cause',
  },
  area: 'Jobs',
  empty: 'no runs yet',
  columns: [
    nameColumn,
    { title: 'STATE', cell: shownRunState, tone: (one) => runSpan(one).tone, ui: { rigid: true } },
    countColumn('EXIT', (one: Run) => one.status.exitCode),
    { ...countColumn('ATTEMPTS', (one: Run) => one.status.attempts, 100), leaves: 4 },
    {
      title: 'DURATION',
      cell: (one, { nowMs }) => formatDuration(runSeconds(one, nowMs)),
      leaves: 2,
      ui: { sort: (one, { now }) => runSeconds(one, now.wallMs) ?? -1, align: 'right', from: 60 },
    },
    { title: 'STARTED BY', cell: starterText, leaves: 3, ui: { max: 24, from: 70 } },
    { ...ageColumn(), leaves: 1 },
    { title: 'NODE', cell: nodesText, isWide: true, ui: { max: 20, from: 100 } },
    { title: 'TICK', cell: ({ spec }) => spec.tick ?? '', isWide: true, ui: false },
    { title: 'REASON', cell: runReason, tone: (one) => runSpan(one).tone, isMessage: true, ui: { from: 60 } },
  ],
  order: byCreation,
  items: ({ world, subject }) =>
    subject?.kind === 'Job'
      ? world.runsOfJob(subject.name)
      : [...world.objects.Run.values()].sort((a, b) => byCreation(b, a)),
  state: runSpan,
  facts: (one, { nowMs }) => [
    { title: 'State', value: shownRunState(one), tone: runSpan(one).tone },
    ...runStatements(one, nowMs).map(factOf),
  ],
  owner: ({ spec }) => ({ kind: 'Job', name: spec.job }),
};
