// Pipelines: the outputs of runs, and the input that they become along `after`.
// P1. An output is stored in the entry that records its attempt's success, and copied into the next run in the entry that creates
//     that run. So retries, new leaders and pruning do not change an input.
// P2. Where branches join, runs that descend from different runs of one job are not combined. Otherwise one failure in a branch
//     would pair each later output with an old one.
// P3. A job that is unchanged since a lower level starts as it did, and gets an input only if there is an output.

import { jobLimits, KiB } from '../../../lib/limits.ts';
import type { Attempt, Payload } from '../../../model/jobs/job-schema.ts';
import { payloadBytes, payloadOf, textOf } from '../../../model/jobs/payload.ts';
import type { Job, Run } from '../../../model/objects.ts';
import type { ReplicaReason } from '../../../model/services/replica.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';

/** Adds the output of a task to that of its run, in the order of the tasks. Returns the run, and the changes to the attempt. */
export function collectOutput(
  run: Run,
  task: number,
  bytes: Buffer,
): { readonly run: Run; readonly result: Partial<Attempt> } {
  const others = payloadBytes(run.status.output);
  if (others.length + bytes.length > jobLimits.outputBytesMax) {
    const writer = run.spec.tasks > 1 ? 'its tasks' : 'it';
    const message = `${writer} wrote more than ${jobLimits.outputBytesMax / KiB} KiB to $ORION_OUTPUT`;
    return { run, result: { state: 'failed', reason: 'OUTPUT_FAILED' satisfies ReplicaReason, message } };
  }
  const offset = run.status.history
    .filter((one) => one.task < task)
    .reduce((sum, { outputBytes = 0 }) => sum + outputBytes, 0);
  const output = payloadOf(Buffer.concat([others.subarray(0, offset), bytes, others.subarray(offset)]));
  return { run: { ...run, status: { ...run.status, output } }, result: { outputBytes: bytes.length } };
}

/** The successful run of each job in `after` that has one to contribute. Undefined if that run was deleted. */
export type Upstream = ReadonlyMap<string, Run | undefined>;

/** The upstream runs of `job`, now that `trigger` has succeeded. */
export function upstreamOf(overlay: Overlay, { spec, status }: Job, trigger: Run): Upstream {
  const pairsRuns = status.level !== undefined; // P3
  const isSibling = (run: Run): boolean => pairsRuns && same(originOf(run), originOf(trigger));
  const found = (spec.after ?? []).flatMap((name): (readonly [string, Run | undefined])[] => {
    if (name === trigger.spec.job) return [[name, trigger]];
    const successes = successesOf(overlay, name);
    const sibling = successes.findLast(isSibling);
    if (sibling !== undefined) return [[name, sibling]];
    return status.succeeded?.includes(name) === true ? [[name, successes.at(-1)]] : [];
  });
  const origins = found.flatMap(([, run]) => (run === undefined ? [] : originOf(run)));
  const isOutdated = (run: Run): boolean => {
    const { jobUid, number } = originOf(run);
    return pairsRuns && origins.some((other) => other.jobUid === jobUid && other.number > number);
  };
  return new Map(found.filter(([, run]) => run === undefined || !isOutdated(run))); // P2
}

/** The run of `job` that must be kept, because a follower that waits for other jobs needs its output. */
export function awaitedRun(overlay: Overlay, job: string): Run | undefined {
  const isAwaited = ({ spec, status }: Job): boolean =>
    status.succeeded?.includes(job) === true && spec.after?.includes(job) === true;
  return overlay.jobs().some(isAwaited) ? successesOf(overlay, job).at(-1) : undefined;
}

/** P1: the fields that a run of `job` gets from its upstream runs. */
export function inheritedFields(
  job: Job,
  trigger: Run,
  upstream: Upstream,
): Pick<Run['spec'], 'input' | 'byDeveloper' | 'origin' | 'upstream'> {
  const runs = [...upstream.values()].filter((run) => run !== undefined);
  const takesObject =
    upstream.size > 1 &&
    (job.status.level !== undefined || runs.some(({ status }) => status.output !== undefined)); // P3
  const input = takesObject ? objectOf(upstream) : trigger.status.output;
  return {
    origin: originOf(trigger),
    upstream: runs.map(({ metadata }) => metadata.name),
    ...(input !== undefined && { input }),
    ...(input !== undefined && runs.some(({ spec }) => spec.byDeveloper) && { byDeveloper: true }),
  };
}

function objectOf(upstream: Upstream): Payload {
  const entries = [...upstream].map(([job, run]) => {
    if (run === undefined) return [job, null];
    const bytes = payloadBytes(run.status.output);
    return [job, textOf(bytes) ?? { base64: bytes.toString('base64') }];
  });
  return { data: `${JSON.stringify(Object.fromEntries(entries))}\n` };
}

const originOf = ({ spec: { origin, jobUid, number } }: Run): NonNullable<Run['spec']['origin']> =>
  origin ?? { jobUid, number };

const finishedMs = ({ metadata, status }: Run): number => Date.parse(status.finishedAt ?? metadata.createdAt);

/** In the order in which they finished. */
const successesOf = (overlay: Overlay, job: string): readonly Run[] =>
  overlay
    .runsOf(job)
    .filter(({ status }) => status.state === 'succeeded')
    .toSorted((a, b) => finishedMs(a) - finishedMs(b));
