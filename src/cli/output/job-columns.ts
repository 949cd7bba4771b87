// The columns of jobs and runs.

import type { RunState } from '../../model/jobs/job-schema.ts';
import type { Job, Run } from '../../model/objects.ts';
import {
  causesText,
  nodesText,
  runReason,
  runSeconds,
  secondsText,
  shownRunState,
  starterText,
  timeZoneOf,
} from '../../views/explain/job-text.ts';
import { ageOf, untilText } from '../../views/text.ts';
import type { Tone } from './colour.ts';
import type { Column } from './table.ts';

export const runTones: Readonly<Record<RunState, Tone | undefined>> = {
  pending: 'warning',
  running: undefined,
  succeeded: 'good',
  failed: 'bad',
  cancelled: 'faint',
  unknown: 'bad',
};

export const jobColumns = (nowMs: () => number): readonly Column<Job>[] => [
  { title: 'NAME', cell: (one) => one.metadata.name },
  { title: 'STARTS', cell: causesText, leaves: 2, isCut: true },
  { title: 'ZONE', cell: (one) => (one.spec.schedule === undefined ? '' : timeZoneOf(one)), isWide: true },
  { title: 'ACTIVE', cell: ({ status }) => String(status.active), leaves: 3 },
  {
    title: 'LAST',
    cell: ({ status: { lastRun } }) =>
      lastRun === undefined ? '' : `${ageOf(lastRun.createdAt, nowMs())} ago`,
  },
  {
    title: 'STATE',
    cell: ({ status }) => status.lastRun?.state ?? '',
    tone: ({ status }) => status.lastRun && runTones[status.lastRun.state],
  },
  {
    title: 'NEXT',
    cell: ({ status }) => (status.nextTick === undefined ? '' : untilText(status.nextTick, nowMs())),
  },
  {
    title: 'MISSED',
    cell: ({ status }) => String(status.missedCount),
    tone: ({ status }) => (status.missedCount > 0 ? 'warning' : undefined),
    leaves: 1,
  },
  { title: 'LAST RUN', cell: ({ status }) => status.lastRun?.name ?? '', isWide: true },
  { title: 'NEXT TICK', cell: ({ status }) => status.nextTick ?? '', isWide: true },
  { title: 'OWNER', cell: (one) => one.metadata.owner ?? '', isWide: true },
];

export const runColumns = (nowMs: () => number): readonly Column<Run>[] => [
  { title: 'NAME', cell: (one) => one.metadata.name },
  { title: 'STATE', cell: shownRunState, tone: ({ status }) => runTones[status.state] },
  { title: 'EXIT', cell: ({ status }) => String(status.exitCode ?? '') },
  { title: 'ATTEMPTS', cell: ({ status }) => String(status.attempts), leaves: 4 },
  { title: 'DURATION', cell: (one) => secondsText(runSeconds(one, nowMs())), leaves: 2 },
  { title: 'STARTED BY', cell: starterText, leaves: 3 },
  { title: 'AGE', cell: (one) => ageOf(one.metadata.createdAt, nowMs()), leaves: 1 },
  { title: 'NODE', cell: nodesText, isWide: true },
  { title: 'TICK', cell: ({ spec }) => spec.tick ?? '', isWide: true },
  { title: 'REASON', cell: runReason, tone: ({ status }) => runTones[status.state], isCut: true },
];
