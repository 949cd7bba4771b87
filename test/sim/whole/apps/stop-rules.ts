// The only rules by which orion may stop the last ready replica of a service (stops.ts). Each precondition is checked against what the
// user asked for and what happened on the machines. None calls the code that made the decision.

import { defaultTiming } from '../../../../agent/timing.ts';
import type { Assignment, Service, Workload } from '../../../../src/model/objects.ts';
import type { StopCause } from '../../../../src/model/services/stop-cause.ts';
import type { View } from '../../../../src/server/state/view.ts';
import type { Program, SimBox } from '../box.ts';
import { wallStartMs } from '../process.ts';
import type { AppSituation } from './situations.ts';

export type RuleName = AppSituation extends infer Each
  ? Each extends `last ready replica: ${infer Name}`
    ? Name
    : never
  : never;

/** The moment of the entry that takes a replica from its node. */
export interface Decision {
  /** Its row before the entry. */
  readonly row: Assignment;
  /** Undefined if it was deleted. */
  readonly service: Service | undefined;
  readonly view: View;
  readonly nowMs: number;
  readonly boxOf: (node: string) => SimBox;
  /** Whether a step has exited with status 0 in this version. */
  readonly hasSucceeded: (step: Pick<Workload, 'image'>) => boolean;
  /** Whether another replica of its service was ready until a fault, of which the leader cannot know yet, or still is. */
  readonly hasCover: boolean;
}

/** The moment of the signal. */
interface Signal {
  readonly box: SimBox;
  readonly program: Program;
  readonly nowMs: number;
  readonly isShutDown: boolean;
  /** The user has asked for automatic failover of its app's volume. Only then does it need a lease. */
  readonly failsOver: boolean;
}

interface Rule<Moment> {
  readonly name: RuleName;
  /** The leader must name one of these as `stopCause`. Absent: any. */
  readonly causes?: readonly StopCause[];
  readonly applies: (moment: Moment) => boolean;
}

/** From the start of a program until the leader has the report that it is ready. */
const reportMs = defaultTiming.aliveMs + 200;

const rulesOfLeader: readonly Rule<Decision>[] = [
  {
    name: 'the user stopped or deleted the service',
    causes: ['unwanted', 'deleted'],
    applies: ({ service }) => service === undefined || service.spec.stopped === true,
  },
  {
    name: 'the deadline of its drain has passed',
    causes: ['evicted'],
    applies: (decision) => Date.parse(drainOf(decision)?.deadline ?? '') <= wallStartMs + decision.nowMs,
  },
  {
    name: 'a volume has one writer',
    causes: ['stop-first'],
    applies: (decision) => decision.row.spec.workload.volumes !== undefined && isPrepared(decision),
  },
  {
    name: 'stop-first, after preparation and steps',
    causes: ['stop-first'],
    applies: (decision) => stopsFirst(decision) && isPrepared(decision),
  },
  { name: 'its volume moves', causes: ['volume'], applies: hasMovingVolume },
  { name: 'its app leaves a drained node', causes: ['app-moved'], applies: leavesDrainedNode },
  { name: 'it was replaced, and must not run twice', applies: isReplacedForGood },
  { name: 'a fault took the other one', applies: ({ hasCover }) => hasCover },
  { name: 'it was still starting', applies: isStillStarting },
];

const rulesOfNode: readonly Rule<Signal>[] = [
  { name: 'its machine shuts down', applies: ({ isShutDown }) => isShutDown },
  {
    name: 'its lease is over',
    applies: ({ box, program, failsOver }) => failsOver && box.stageOf(program.assigned) !== 'valid',
  },
];

/** `cause`: what the entry names. A row that is dropped names none. */
export const ruleOfLeader = (decision: Decision, cause: StopCause | undefined): RuleName | undefined =>
  rulesOfLeader.find(
    ({ causes, applies }) => (cause === undefined || (causes?.includes(cause) ?? true)) && applies(decision),
  )?.name;

export const ruleOfNode = (signal: Signal): RuleName | undefined =>
  rulesOfNode.find(({ applies }) => applies(signal))?.name;

/** The user asks for no move but by a drain. */
function hasMovingVolume(decision: Decision): boolean {
  const { row, view } = decision;
  const own = [...view.table('volume').values()].filter(
    ({ metadata }) => metadata.owner === row.spec.workload.app,
  );
  return drainOf(decision) !== undefined && own.some(({ status }) => status.operation?.kind === 'move');
}

/** While its node was lost, its app became tied to another one, or a later revision started that must run alone. */
function isReplacedForGood(decision: Decision): boolean {
  const { row, boxOf } = decision;
  if (row.status.state !== 'lost') return false;
  if (hasAppLeft(decision)) return isTiedToNewNode(decision);
  return (
    stopsFirst(decision) &&
    successorsOf(decision).some(
      ({ metadata, spec }) =>
        spec.revision > row.spec.revision && boxOf(spec.node).everStarted.has(metadata.name),
    )
  );
}

/** The data of its app is there, or something has served there that does not run on the old node. */
function isTiedToNewNode({ row, service, view, boxOf }: Decision): boolean {
  const { app } = row.spec.workload;
  const node = service?.status.appNode?.name ?? '';
  const programsOn = (name: string): Program[] =>
    [...boxOf(name).programs.values()].filter(({ assigned }) => assigned.workload.app === app);
  const hasTwin = ({ assigned: one }: Program): boolean =>
    programsOn(row.spec.node).some(
      ({ assigned: other }) =>
        other.service === one.service && other.index === one.index && other.revision >= one.revision,
    );
  return (
    [...view.table('volume').values()].some(
      ({ metadata, status }) => metadata.owner === app && status.node === node,
    ) ||
    programsOn(node).some((one) => one.wasReady && one.assigned.workload.restart !== 'never' && !hasTwin(one))
  );
}

/**
 * The leader cannot have heard that it is ready. A node that returns has to be asked first, unless the app has left it before the replica
 * had reported whether its image has data.
 */
function isStillStarting(decision: Decision): boolean {
  const { row, boxOf } = decision;
  if (row.status.state === 'lost') return hasAppLeft(decision) && row.status.data === undefined;
  const box = boxOf(row.spec.node);
  const program = box.programs.get(row.metadata.name);
  const isUnreported = program?.isReady !== true || program.readyMs + reportMs > box.heardMs;
  return row.status.ready !== true && isUnreported;
}

const drainOf = ({ row, view }: Decision): { readonly deadline?: string | undefined } | undefined =>
  view.nodes.get(row.spec.node)?.spec.drain;

const hasAppLeft = ({ row, service }: Decision): boolean =>
  (service?.status.appNode?.name ?? row.spec.node) !== row.spec.node;

/** Its app has a new node, which already has an image of its service. */
function leavesDrainedNode(decision: Decision): boolean {
  const { row, service, view, boxOf } = decision;
  if (row.status.state === 'lost' || drainOf(decision) === undefined || !hasAppLeft(decision)) return false;
  const box = boxOf(service?.status.appNode?.name ?? '');
  return view.revisionsOf(row.spec.service).some(({ spec }) => box.hasImage(spec));
}

function stopsFirst({ service }: Decision): boolean {
  const { rollout, replicas = 0 } = service?.spec ?? {};
  return rollout?.strategy === 'recreate' || (rollout?.unavailable ?? 0) >= replicas;
}

const successorsOf = ({ row, view }: Decision): readonly Assignment[] =>
  view
    .assignmentsOfService(row.spec.service)
    .filter(({ metadata, spec }) => metadata.name !== row.metadata.name && spec.desired === 'running')
    .filter(({ status }) => status.state !== 'lost');

/** A successor waits on a node that has its image, and the steps that the service depends on have succeeded. */
function isPrepared(decision: Decision): boolean {
  const { service, view, boxOf, hasSucceeded } = decision;
  const steps = (service?.spec.dependsOn ?? [])
    .flatMap((name) => view.services.get(name)?.spec ?? [])
    .filter(({ restart }) => restart === 'never');
  return successorsOf(decision).some(
    ({ spec }) =>
      spec.held === true &&
      boxOf(spec.node).hasImage(spec.workload) &&
      (spec.workload.image === decision.row.spec.workload.image || steps.every(hasSucceeded)),
  );
}
