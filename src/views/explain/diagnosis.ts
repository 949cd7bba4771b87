// Answers "why does it fail?" for `orion why`, the terminal UI and the dashboard: the cause, the last output and the next step.

import { groupBy } from '../../lib/group-by.ts';
import { blockagesOf } from '../../model/jobs/blocked.ts';
import { asService, byRunNumber, isActive, isFailure } from '../../model/jobs/jobs.ts';
import { isLeftStopped, runsByItself, stoppedJobText } from '../../model/jobs/stopped.ts';
import type { Assignment, Job, Run, Service } from '../../model/objects.ts';
import type { NodeVerdict } from '../../model/scheduling/fit.ts';
import { dependenciesOf } from '../../model/services/dependencies.ts';
import { awaitingSwap } from '../../model/services/models.ts';
import { conditionOf, progressingType } from '../../model/services/progress.ts';
import { shownState, warningPrefix, lastLinesHeading } from '../../model/services/replica.ts';
import { closest } from '../kinds/owners.ts';
import type { Ref } from '../model/refs.ts';
import {
  replicaTrouble,
  type ServiceState,
  serviceState,
  stoppingOperation,
} from '../model/service-state.ts';
import { type State, stateTones } from '../model/states.ts';
import { plural } from '../model/wording.ts';
import { objectOf, type World } from '../model/world.ts';
import { withLocalTimes } from '../time.ts';
import { failureLine, failureOf, parseFailure } from './failure.ts';
import { holdTextWithDeadline } from './hold-text.ts';
import { stepAfter, stepAfterUpdate, stepInQueue, stepToFit, stepWithNewerData } from './next-step.ts';
import { stepAfterRestore } from './restore-step.ts';
import { lostHomeOf, stepAfterOutage, stepWithVolumes } from './volume-step.ts';
import { type JobObjects, whyJob } from './why-job.ts';
import { type Why, whyAssignment, type WhyObjects, whyService } from './why.ts';

export interface Diagnosis {
  readonly state: State;
  /** A user should act, or wait. */
  readonly needsAttention: boolean;
  /** Empty if the state says it all. */
  readonly cause: string;
  /** The replica, revision or run that failed. */
  readonly where?: string | undefined;
  readonly output: readonly string[];
  /** Commands and manifest fields are in backticks. */
  readonly next?: string | undefined;
  /** The log that `output` is from: a service or `run/NAME`. */
  readonly log?: { readonly source: string; readonly isPrevious: boolean };
  /** Warnings and further facts, a line each. */
  readonly notes: readonly string[];
  /** Absent if placement does not matter. */
  readonly placement?: Placement;
}

export interface Placement {
  readonly summary: string;
  readonly nodes: readonly NodeVerdict[];
}

/** Undefined unless `subject` is an existing service, replica, job or run. */
export function diagnoseIn(world: World, subject: Ref, wallMs: number): Diagnosis | undefined {
  const objects = {
    services: [...world.services.values()],
    jobs: [...world.objects.Job.values()],
    nodes: [...world.nodes.values()],
    assignments: [...world.assignments.values()],
    volumes: [...world.objects.Volume.values()],
    events: [],
    wallMs,
  };
  const object = objectOf(world, subject);
  const job = world.objects.Job.get(closest(world, subject, 'Job')?.name ?? '');
  if (job !== undefined) {
    const runs = object?.kind === 'Run' ? [object] : world.runsOfJob(job.metadata.name);
    return diagnoseJob(job, { ...objects, runs });
  }
  return object?.kind === 'Service' || object?.kind === 'Assignment' ? diagnose(object, objects) : undefined;
}

export const diagnose = (object: Service | Assignment, objects: WhyObjects): Diagnosis =>
  object.kind === 'Service' ? diagnoseService(object, objects) : diagnoseReplica(object, objects);

function diagnoseService(service: Service, objects: WhyObjects): Diagnosis {
  const own = withRestoreStep(fromService(service, objects), service, objects);
  const diagnosis = withFallback(own, service, objects);
  if (diagnosis.state === 'stopped') return diagnosis;
  return withLostHome(withVolumeStep(diagnosis, service, objects), service, objects);
}

/** A service that waits for a machine fails many checks of placement, but has only that cause, and so has its whole app. */
function withLostHome(diagnosis: Diagnosis, service: Service, objects: WhyObjects): Diagnosis {
  const lost = diagnosis.state === 'unplaced' ? lostHomeOf(service, objects) : undefined;
  if (lost === undefined) return diagnosis;
  return { ...diagnosis, cause: `its data is on ${lost.node}, which is down`, next: readable(lost.next) };
}

const failingStates: ReadonlySet<State> = new Set(['crashing', 'failed', 'unready']);

function withRestoreStep(diagnosis: Diagnosis, service: Service, objects: WhyObjects): Diagnosis {
  const step = failingStates.has(diagnosis.state) ? stepAfterRestore(service, objects) : undefined;
  return step === undefined
    ? diagnosis
    : { ...diagnosis, next: [readable(step), diagnosis.next ?? []].flat().join(' ') };
}

function withFallback(diagnosis: Diagnosis, service: Service, { assignments }: WhyObjects): Diagnosis {
  const { fallback } = service.status;
  if (diagnosis.state === 'stopped') return diagnosis;
  if (fallback === undefined) {
    const step = stepAfterUpdate(service);
    return step === undefined
      ? diagnosis
      : { ...diagnosis, next: [diagnosis.next ?? [], step].flat().join(' ') };
  }
  const { revision, hasNewerData, failure } = fallback;
  if (hasNewerData === true)
    return diagnosis.state === 'paused'
      ? diagnosis
      : { ...diagnosis, next: stepWithNewerData(service, revision) };
  // A failed replica that still exists keeps trying.
  const isGivenUp =
    failure !== undefined && !assignments.some(({ metadata }) => metadata.name === failure.replica);
  const retry = `; \`orion restart ${service.metadata.name}\` tries revision ${service.status.revision} again`;
  const note = `missing replicas start with revision ${revision}${isGivenUp ? retry : ''}`;
  return { ...diagnosis, notes: [note, ...diagnosis.notes] };
}

/** A step that has been checked against the volumes takes the place of the general hints about data. */
function withVolumeStep(
  diagnosis: Diagnosis,
  user: Service,
  objects: Parameters<typeof stepWithVolumes>[1],
): Diagnosis {
  const { state, notes, placement } = diagnosis;
  const step =
    stepAfterOutage(user, objects) ?? (state === 'unplaced' ? stepWithVolumes(user, objects) : undefined);
  if (step === undefined) return diagnosis;
  const next = readable(step);
  const nodes = placement?.nodes.map((one) => ({
    ...one,
    filters: one.filters.map(({ remedy, ...check }) =>
      remedy === undefined || ['data', 'app'].includes(check.filter) ? check : { ...check, remedy },
    ),
  }));
  return {
    ...diagnosis,
    needsAttention: true,
    next,
    notes: notes.filter((note) => note !== next),
    ...(placement && nodes && { placement: { ...placement, nodes } }),
  };
}

function fromService(service: Service, objects: WhyObjects): Diagnosis {
  const { name } = service.metadata;
  const why = whyService(service, objects);
  const serviceOf = (other: string): Service | undefined =>
    objects.services.find((one) => one.metadata.name === other);
  const operation = stoppingOperation(service, objects.volumes ?? [], serviceOf);
  const state = serviceState(service, objects.assignments, operation);
  const subject = why.missing.length > 0 ? 'The next replica' : 'No replica lacks a node. One more';
  const usual = { ...fromState(name, state, why), placement: placementOf(subject, why.nodes) };
  // The hints about placement do not work until the operation has ended.
  if (state.word === 'waiting' && operation !== undefined) return fromState(name, state, why);
  switch (state.word) {
    case 'unplaced':
      return { ...usual, cause: misfitText(why.nodes) ?? state.why, next: stepToFit(why.nodes) };
    case 'reverted':
      return { ...usual, where: conditionOf(service, progressingType)?.message.split(':')[0] };
    case 'stopped':
      return { ...usual, next: `\`orion start ${name}\` runs it again.` };
    case 'waiting':
    case 'blocked': {
      if (conditionOf(service, progressingType)?.reason === awaitingSwap)
        return { ...usual, next: stepInQueue };
      const awaited = dependenciesOf(service.spec).find((one) => state.why.split(/[ :,]/).includes(one.name));
      return { ...usual, next: awaited && `See \`orion why ${awaited.name}\`.` };
    }
    case 'degraded':
    case 'down':
      return { ...usual, ...fromSilentNode(why, objects) };
    default:
      return usual.needsAttention ? usual : { ...usual, ...fromUnservedPort(why) };
  }
}

function fromSilentNode({ replicas }: Why, { nodes }: WhyObjects): Partial<Diagnosis> {
  const silent = nodes.find(
    ({ metadata, status }) => status.state !== 'ready' && replicas.some(({ node }) => node === metadata.name),
  );
  if (silent === undefined) return {};
  return {
    cause: `node ${silent.metadata.name} does not respond`,
    next: 'Check its power and network, and run `orion doctor` on it.',
  };
}

/** The proxy's message may end with a sentence on the fix. */
function fromUnservedPort(why: Why): Partial<Diagnosis> {
  const message = why.conditions.find(({ type }) => type === 'Published')?.message;
  if (message === undefined) return {};
  const [cause = message, next] = message.split(/\. (.+)/);
  return { needsAttention: true, cause, next, notes: notesOf(why, message) };
}

function diagnoseReplica(replica: Assignment, objects: WhyObjects): Diagnosis {
  const why = whyAssignment(replica, objects);
  const word = shownState(replica);
  const failure = failureOf(replica);
  const state = replicaTrouble(replica) ?? {
    word,
    tone: stateTones[word],
    why: failureLine(failure),
    failure,
    replica,
  };
  return {
    ...fromState(replica.spec.service, state, why),
    state: word,
    placement: placementOf('This replica', why.nodes),
  };
}

function fromState(service: string, state: ServiceState, why: Why): Diagnosis {
  const { word, tone, failure, replica } = state;
  const output = failure?.output ?? [];
  return {
    state: word,
    needsAttention: tone === 'bad' || tone === 'warn',
    cause: state.why,
    where: replica && replicaText(replica),
    output,
    next: failure && stepAfter(failure),
    ...(output.length > 0 && { log: { source: service, isPrevious: word === 'reverted' } }),
    notes: notesOf(why, state.why),
  };
}

const replicaText = ({ spec, status: { restarts } }: Assignment): string =>
  `replica ${spec.index} of revision ${spec.revision} on ${spec.node}${restarts === 0 ? '' : `, ${plural(restarts, 'restart')}`}`;

/** The state of a service already covers these conditions. */
const summarised = new Set(['Placed', 'Available', progressingType]);

function notesOf({ conditions, replicas, hold, app, bindings }: Why, cause: string): readonly string[] {
  const warnings = [
    ...conditions
      .filter(({ type, status, message }) => status === 'False' && !summarised.has(type) && message !== cause)
      .map(({ message }) => warningPrefix + message),
    ...replicas
      .flatMap(({ ready, message }) => (ready ? message.split('\n') : []))
      .filter((line) => line.startsWith(warningPrefix)),
  ];
  return [
    ...(hold === undefined ? [] : [holdTextWithDeadline(hold)]),
    ...new Set(warnings),
    ...app,
    ...bindings,
  ].map(readable);
}

export function diagnoseJob(job: Job, objects: JobObjects): Diagnosis {
  const { name } = job.metadata;
  const { summary, isHealthy, details, nodes } = whyJob(job, objects);
  const runs = objects.runs.filter(({ spec }) => spec.job === name).toSorted(byRunNumber);
  const usual: Diagnosis = {
    state: runs.at(-1)?.status.state ?? 'never ran',
    needsAttention: !isHealthy,
    cause: withLocalTimes(summary),
    output: [],
    notes: details.filter((line) => !line.startsWith(' ')).map(withLocalTimes), // Indented lines are output.
  };
  if (blockagesOf(job, objects.assignments).length > 0) return { ...usual, state: 'blocked' };
  if (job.status.stopped !== undefined && !runs.some(({ status }) => status.state === 'running')) {
    const needsAttention = runsByItself(job) && isLeftStopped(job, objects.services);
    const cause = stoppedJobText(job, objects.services);
    return { ...usual, state: 'stopped', needsAttention, cause, notes: [] };
  }
  if (nodes.length > 0) {
    const placement = placementOf('A run', nodes);
    return withVolumeStep(
      { ...usual, state: 'unplaced', next: stepToFit(nodes), placement },
      asService(job),
      objects,
    );
  }
  const last = runs.findLast((run) => !isActive(run));
  return last !== undefined && isFailure(last.status.state) ? { ...usual, ...fromFailedRun(last) } : usual;
}

function fromFailedRun({
  metadata,
  spec,
  status,
}: Run): Pick<Diagnosis, 'state' | 'output' | 'next' | 'log'> {
  const failure = parseFailure(status.reason, [status.message, ...(status.lastLines ?? [])].join('\n'));
  const input = spec.input === undefined ? '' : ' --input FILE';
  return {
    state: status.state,
    output: failure.output,
    next: [stepAfter(failure) ?? [], `\`orion run ${spec.job}${input}\` starts a new run.`].flat().join(' '),
    log: { source: `run/${metadata.name}`, isPrevious: false },
  };
}

const placementOf = (subject: string, nodes: readonly NodeVerdict[]): Placement => ({
  summary: `${subject} fits ${nodes.filter(({ fits }) => fits).length} of ${plural(nodes.length, 'node')}`,
  nodes: nodes.toSorted((a, b) => Number(a.fits) - Number(b.fits)),
});

/** A stored sentence has times in UTC, and may announce output that was not stored with it. */
export const readable = (text: string): string =>
  withLocalTimes(text).replaceAll(lastLinesHeading.trimEnd(), '');

/** `memory: needs 64Gi, has 3Gi`. */
export const failedChecks = ({ filters }: NodeVerdict): readonly string[] =>
  filters.filter(({ passed }) => !passed).map(({ filter, detail }) => `${filter}: ${readable(detail)}`);

const namedNodesMax = 5;

/** Undefined if the scheduler's own summary is better: there are many nodes, or it knows of another obstacle. */
function misfitText(nodes: readonly NodeVerdict[]): string | undefined {
  if (nodes.length === 0 || nodes.length > namedNodesMax || nodes.some(({ fits }) => fits)) return undefined;
  const alike = groupBy(nodes, (one) => failedChecks(one).join('; '));
  const parts = [...alike].map(
    ([checks, group]) => `${group.map(({ node }) => node).join(', ')} (${checks})`,
  );
  return `no node fits: ${parts.join(', ')}`;
}
