// The explanation of a job: why it runs, waits or does not run. Pure, and computed from objects of the API, as why.ts is for services.

import { jobLimits } from '../../lib/limits.ts';
import { blockagesOf } from '../../model/jobs/blocked.ts';
import { asService, byRunNumber, isActive, isFailure, missedWords } from '../../model/jobs/jobs.ts';
import { isLeftStopped, runsByItself, stoppedJobText } from '../../model/jobs/stopped.ts';
import type { Job, Run } from '../../model/objects.ts';
import type { NodeVerdict } from '../../model/scheduling/fit.ts';
import { bindingLines } from '../../model/services/binding.ts';
import { isWaiting } from '../../model/services/replica.ts';
import { plural } from '../model/wording.ts';
import { holdTextWithDeadline, shownHoldOn } from './hold-text.ts';
import { appLines, withApp } from './why-app.ts';
import { volumeLines, volumesOf } from './why-volumes.ts';
import { checkNodes, type WhyObjects, withBinding } from './why.ts';

export interface JobWhy {
  /** The most important fact, in one sentence. */
  readonly summary: string;
  /** False if a user should act. */
  readonly isHealthy: boolean;
  /** The other facts, a line each. */
  readonly details: readonly string[];
  /** The verdict of each node, if none could take an attempt; otherwise empty. */
  readonly nodes: readonly NodeVerdict[];
}

export interface JobObjects extends Omit<WhyObjects, 'events'> {
  /** Those of other jobs are ignored. */
  readonly runs: readonly Run[];
}

export function whyJob(job: Job, objects: JobObjects): JobWhy {
  const runs = objects.runs.filter(({ spec }) => spec.job === job.metadata.name).toSorted(byRunNumber);
  const active = runs.filter(isActive);
  const last = runs.findLast((run) => !isActive(run));
  const unplaced = active.find(({ status }) => status.reason === 'UNPLACED');
  const service = asService(job);
  const { nodes, assignments } = objects;
  const own = withBinding(checkNodes(service, nodes, assignments), { service, index: 0, nodes });
  const verdicts = withApp(own, service, objects);
  const fitsNowhere = active.length === 0 && !verdicts.some(({ fits }) => fits);
  const failed = last !== undefined && isFailure(last.status.state) ? last : undefined;
  const stop = job.status.stopped === undefined ? [] : [stoppedJobText(job, objects.services)];
  const isMissed = runsByItself(job) && isLeftStopped(job, objects.services);
  const problems = [
    ...(isMissed ? stop : []),
    ...blockagesOf(job, assignments),
    ...(unplaced === undefined ? [] : [runText(unplaced)]),
    ...(fitsNowhere ? ['no node could take a run now'] : []),
    ...causeProblems(job, objects),
    ...(failed === undefined
      ? []
      : [runText(failed), ...(failed.status.lastLines ?? []).map((line) => `  ${line}`)]),
  ];
  const hold = shownHoldOn(job, objects);
  const others = active.filter((run) => run !== unplaced);
  const [summary = '', ...details] = [
    ...problems,
    ...others.slice(0, runsShownMax).map((run) => runText(run, waitOf(run, objects))),
    ...(others.length > runsShownMax
      ? [`and ${plural(others.length - runsShownMax, 'more active run')}`]
      : []),
    ...(stop.length === 0 ? causes(job) : isMissed ? [] : stop),
    ...(hold === undefined ? [] : [holdTextWithDeadline(hold)]),
    ...bindingLines(service),
    ...volumeLines(volumesOf(service, objects.services, objects.volumes), hold?.id),
    ...appLines(service, objects),
    ...(last === undefined || last === failed ? [] : [runText(last)]),
    ...missed(job),
  ];
  return {
    summary,
    isHealthy: problems.length === 0,
    details,
    nodes: fitsNowhere || unplaced !== undefined ? verdicts : [],
  };
}

const runsShownMax = 3;

/** The message of an attempt of the run that waits on its node. */
const waitOf = ({ metadata }: Run, { assignments }: JobObjects): string | undefined =>
  assignments.find(({ spec, status }) => spec.workload.run?.name === metadata.name && isWaiting(status))
    ?.status.message;

function runText({ metadata: { name }, status }: Run, wait?: string): string {
  const { state, reason, message = wait, history } = status;
  const nodes = new Set(history.filter((one) => one.state === state).map(({ node }) => node));
  const verb =
    reason === 'UNPLACED'
      ? 'fits no node'
      : state === 'succeeded' || state === 'failed'
        ? state
        : `is ${state}`;
  return `run ${name} ${verb}${nodes.size === 0 ? '' : ` on ${[...nodes].join(', ')}`}${message === undefined ? '' : `: ${message}`}`;
}

function causeProblems({ spec, status }: Job, { jobs, wallMs }: JobObjects): readonly string[] {
  const gone = (spec.after ?? []).filter((name) => jobs.every(({ metadata }) => metadata.name !== name));
  const problems = gone.map(
    (name) => `job ${name} in \`after\` was deleted: apply it again, or remove it there`,
  );
  if (status.nextTick === undefined) return problems;
  if (wallMs - Date.parse(status.nextTick) > jobLimits.clockJumpMs) {
    problems.push(
      `the tick of ${status.nextTick} is overdue: check that the cluster has a leader, and its clock`,
    );
  }
  const ahead = status.settled?.find(
    ({ from, to }) => Date.parse(from) <= wallMs && Date.parse(to) > wallMs + jobLimits.clockJumpMs,
  );
  if (ahead !== undefined)
    problems.push(
      `ticks up to ${ahead.to} have already passed on a leader's clock and will not fire again: check the clocks`,
    );
  return problems;
}

/** The triggers of the next run. */
function causes({ metadata, spec, status }: Job): readonly string[] {
  const { schedule, after, triggers = [] } = spec;
  const awaited = after?.filter((name) => status.succeeded?.includes(name) !== true);
  const all = [
    ...(schedule === undefined
      ? []
      : [`its next tick is ${status.nextTick === undefined ? 'not planned yet' : `at ${status.nextTick}`}`]),
    ...(awaited === undefined ? [] : [`it runs after the next success of ${awaited.join(' and ')}`]),
    ...triggers.map(({ hook, queue }) =>
      hook === undefined
        ? `it runs for each message of the queue ${queue}`
        : `it runs on POST /hooks/${hook}`,
    ),
  ];
  return all.length > 0 ? all : [`it has no schedule, and runs on demand: \`orion run ${metadata.name}\``];
}

function missed({ status }: Job): readonly string[] {
  const last = status.missed.at(-1);
  return last === undefined
    ? []
    : [
        `${plural(status.missedCount, 'missed tick')}, the latest at ${last.tick}: ${missedWords[last.reason]}`,
      ];
}
