// Formats jobs and runs for the CLI, the terminal UI and the dashboard.

import type { Attempt, MissedTick, Payload } from '../../model/jobs/job-schema.ts';
import { isActive, jobDefaults, missedWords, overlapOf } from '../../model/jobs/jobs.ts';
import type { Job, Run } from '../../model/objects.ts';
import { plural } from '../model/wording.ts';
import { clipped, formatDuration, printable } from '../text.ts';
import { timeText } from '../time.ts';

export interface Statement {
  readonly title: string;
  /** May have several lines, or be empty. */
  readonly text: string;
}

/** The causes of runs: `0 3 * * *; after import`. */
export function causesText({ spec: { schedule = [], after, triggers = [] } }: Job): string {
  const causes = [
    ...schedule,
    ...(after === undefined ? [] : [`after ${after.join(' and ')}`]),
    ...triggers.map(({ hook, queue }) => (hook === undefined ? `queue ${queue}` : `hook ${hook}`)),
  ];
  return causes.join('; ') || 'on demand';
}

export const timeZoneOf = ({ spec, status }: Job): string =>
  spec.timeZone ?? status.timeZones?.['run'] ?? jobDefaults.timeZone;

/** `schedule`, `user ann`, `after import-3`. */
export const starterText = ({ spec: { startedBy } }: Run): string =>
  [startedBy.kind, startedBy.name].filter(Boolean).join(' ');

export const shownRunState = (run: Run): Run['status']['state'] | 'cancelling' =>
  isActive(run) && run.spec.cancelledBy !== undefined ? 'cancelling' : run.status.state;

export const nodesText = ({ status }: Run): string =>
  [...new Set(status.history.map(({ node }) => node))].join(',');

/** Why a run waits, or did not succeed. */
export const runReason = ({ status }: Run): string =>
  status.state === 'succeeded' ? '' : (status.message ?? '');

/** For an active run, the time so far. */
export function runSeconds(run: Run, nowMs: number): number | undefined {
  const { durationSeconds, startedAt } = run.status;
  if (!isActive(run) || startedAt === undefined) return durationSeconds;
  return Math.max(0, Math.floor((nowMs - Date.parse(startedAt)) / 1_000));
}

const missedShown = 5;

export function jobStatements(job: Job): readonly Statement[] {
  const { spec, status } = job;
  const missed = [
    `${status.missedCount}, most recently:`,
    ...status.missed.slice(-missedShown).map(missedText),
  ];
  return [
    { title: 'Starts', text: causesText(job) },
    { title: 'Time zone', text: spec.schedule === undefined ? '' : timeZoneOf(job) },
    { title: 'Next tick', text: timeText(status.nextTick) },
    { title: 'Start within', text: formatDuration(spec.startWithinSeconds) },
    { title: 'Missed ticks', text: status.missedCount === 0 ? '' : missed.join('\n') },
    { title: 'Overlap', text: overlapOf(spec) },
    { title: 'Parallel', text: String(spec.parallel ?? '') },
    { title: 'Retries', text: String(spec.retries ?? '') },
    { title: 'Timeout', text: formatDuration(spec.timeoutSeconds) },
    {
      title: 'History',
      text: `${plural(status.runs, 'run')}, ${status.active} active; keeps the last ${spec.keep ?? jobDefaults.keep}`,
    },
  ];
}

const missedText = ({ tick, since, reason }: MissedTick): string =>
  `${since === undefined ? '' : `${timeText(since)} to `}${timeText(tick)}: ${missedWords[reason]}`;

export function runStatements(run: Run, nowMs: number): readonly Statement[] {
  const { spec, status } = run;
  return [
    { title: 'Reason', text: runReason(run) },
    { title: 'Exit code', text: String(status.exitCode ?? '') },
    { title: 'Job', text: spec.job },
    { title: 'Started by', text: starterText(run) },
    { title: 'Input from', text: spec.upstream?.join(', ') ?? '' },
    { title: 'Cancelled by', text: spec.cancelledBy ?? '' },
    { title: 'Tick', text: timeText(spec.tick) },
    { title: 'Started', text: timeText(status.startedAt) },
    { title: 'Duration', text: formatDuration(runSeconds(run, nowMs)) },
    { title: 'Arguments', text: spec.args?.join(' ') ?? '' },
    { title: 'Variables', text: Object.keys(spec.env ?? {}).join(', ') },
    { title: 'Input', text: payloadText(spec.input) },
    { title: 'Output file', text: payloadText(status.output) },
    { title: 'Attempts', text: status.history.map((one) => attemptText(one, spec.tasks)).join('\n') },
    { title: 'Last output', text: status.lastLines?.join('\n') ?? '' },
  ];
}

const payloadShown = { lines: 5, cells: 200 };

/** Its start; the stored object has all of it. */
function payloadText({ data, encoding }: Payload = { data: '' }): string {
  if (encoding !== undefined) return '(binary)';
  const lines = data.trimEnd().split(/\r?\n/);
  const shown = lines
    .slice(0, payloadShown.lines)
    .map((line) => clipped(printable(line), payloadShown.cells));
  return [...shown, ...(lines.length > shown.length ? ['…'] : [])].join('\n');
}

function attemptText({ task, number, node, state, message, uncounted }: Attempt, tasks: number): string {
  const why = message === undefined || state === 'succeeded' ? '' : `: ${message}`;
  return `${tasks > 1 ? `task ${task} ` : ''}#${number} ${uncounted === true && state !== 'cancelled' ? 'did not start' : state} on ${node}${why}`;
}

/** The order of runs in lists, oldest first. */
export const byCreation = (a: Run, b: Run): number =>
  Date.parse(a.metadata.createdAt) - Date.parse(b.metadata.createdAt) || a.spec.number - b.spec.number;
