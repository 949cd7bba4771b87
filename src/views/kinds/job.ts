// The view of jobs: their triggers, last result and next tick.

import { blockagesOf } from '../../model/jobs/blocked.ts';
import { asService, serviceNameOf, serviceSpecOf } from '../../model/jobs/jobs.ts';
import { isLeftStopped, runsByItself, stoppedJobText } from '../../model/jobs/stopped.ts';
import type { Job } from '../../model/objects.ts';
import { commitText } from '../commit-text.ts';
import { appText } from '../explain/app-text.ts';
import { causesText, runReason, timeZoneOf, jobStatements } from '../explain/job-text.ts';
import { span } from '../model/cells.ts';
import { jobSpan, runSpan, troubledRun } from '../model/job-state.ts';
import { stateSpan } from '../model/states.ts';
import { ageSeconds } from '../model/wording.ts';
import { ageOf, untilText } from '../text.ts';
import { nameColumn, countColumn, ownerColumn } from './columns.ts';
import { factOf, placementFact, workloadFacts } from './facts.ts';
import type { KindView } from './kind-view.ts';

export const jobView: KindView<Job> = {
  page: {
    id: 'jobs',
    title: 'Jobs',
    aliases: ['job'],
    description: 'jobs with their last, next and missed runs; Enter shows the runs',
  },
  area: 'Jobs',
  empty: 'no jobs',
  columns: [
    nameColumn,
    { title: 'STARTS', cell: causesText, leaves: 2, isCut: true, ui: { max: 28, from: 70 } },
    {
      title: 'ZONE',
      cell: (one) => (one.spec.schedule === undefined ? '' : timeZoneOf(one)),
      isWide: true,
      ui: false,
    },
    { ...countColumn('ACTIVE', (one: Job) => one.status.active, 100), leaves: 3 },
    {
      title: 'LAST',
      cell: ({ status: { lastRun } }, { nowMs }) =>
        lastRun === undefined ? '' : `${ageOf(lastRun.createdAt, nowMs)} ago`,
      ui: {
        sort: ({ status }, { now }) => ageSeconds(status.lastRun?.createdAt, now.wallMs),
        align: 'right',
      },
    },
    {
      title: 'STATE',
      cell: (one) => ((one.status.lastRun ?? one.status.stopped) === undefined ? '' : jobSpan(one).text),
      tone: (one) => jobSpan(one).tone,
      ui: { cell: (one) => [jobSpan(one)], rigid: true },
    },
    {
      title: 'NEXT',
      cell: ({ status }, { nowMs }) =>
        status.nextTick === undefined ? '' : untilText(status.nextTick, nowMs),
      ui: {
        sort: ({ status }) =>
          status.nextTick === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(status.nextTick),
        align: 'right',
      },
    },
    {
      ...countColumn('MISSED', (one: Job) => one.status.missedCount, 60),
      tone: ({ status }) => (status.missedCount > 0 ? 'warn' : undefined),
      leaves: 1,
    },
    { title: 'LAST RUN', cell: ({ status }) => status.lastRun?.name ?? '', isWide: true, ui: false },
    { title: 'NEXT TICK', cell: ({ status }) => status.nextTick ?? '', isWide: true, ui: false },
    ownerColumn,
    {
      title: 'REASON',
      ui: {
        cell: (one, { world }) => {
          const run = troubledRun(one, world);
          return run === undefined ? '' : [span(runReason(run), 'bad')];
        },
        from: 60,
      },
    },
  ],
  state: jobSpan,
  facts: (one) => [
    ...jobStatements(one).map(factOf),
    { title: 'Commit', value: commitText(one.status.commit) },
    placementFact(one.spec.placement),
    { title: 'App', value: appText(asService(one)) },
    { title: 'Depends on', value: one.spec.dependsOn?.join(', ') ?? '' },
    ...workloadFacts(serviceSpecOf(one.spec)).filter(({ title }) => title !== 'Restart'),
  ],
  opens: 'runs',
  problem(one, world) {
    const [blockage] = blockagesOf(one, world.assignmentsOfService(serviceNameOf(one.metadata.name)));
    if (blockage !== undefined) return { tone: 'bad', state: [stateSpan('blocked')], why: blockage };
    if (runsByItself(one) && isLeftStopped(one, world.services.values()))
      return {
        tone: 'warn',
        state: [stateSpan('stopped')],
        why: stoppedJobText(one, world.services.values()),
      };
    const run = troubledRun(one, world);
    return run && { tone: 'bad', state: [runSpan(run)], why: `${run.metadata.name}: ${runReason(run)}` };
  },
  related: ({ metadata }) => [{ kind: 'Run', fieldSelector: `spec.job=${metadata.name}` }],
};
