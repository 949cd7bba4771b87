// Decides the next command of a move, a restore or an import (src/model/volumes/operations.ts), from the
// state and the agents' reports. operation-controller.ts calls `nextOperationStep` after each change, which
// returns undefined while the operation has to wait. Pure.
//
// S1. Users stop only after the data is on the target, the held replicas are prepared, and the images of a
//     restored version are fetched.
// S2. A move is committed only after the owner has reported the final generation, and the target has reported
//     that it has it.
// S3. While users run, a node may lose contact for a while. Once they are stopped, that ends the operation.
// S4. Each step has a time limit, so users are never stopped for longer than their grace periods and the
//     limits of the last two steps.

import { unreachable } from '../../../lib/assert.ts';
import { deadlineOfLastCopy, operationDeadlines, stopLimitMs } from '../../../model/holds/deadline.ts';
import type { Assignment, Service, Volume } from '../../../model/objects.ts';
import { isLive, isTrial, messageOfReplica } from '../../../model/services/replica.ts';
import { dependentsOf, stopMsOf } from '../../../model/services/stop-order.ts';
import { compareGenerations } from '../../../model/volumes/generations.ts';
import type { OperationStep } from '../../../model/volumes/operation-commands.ts';
import {
  convertedAppOf,
  type OperationRows,
  preparesTarget,
  replicasToEnd,
  usersAsApp,
  usersOf,
} from '../../../model/volumes/operations.ts';
import type { Generation, VolumeOperation } from '../../../model/volumes/status-schema.ts';
import type { VolumeState } from '../../../protocol/agent/volume-orders.ts';
import { copyIn } from './states.ts';

/** An operation that has begun, with all its volumes. */
export interface ActiveOperation extends VolumeOperation {
  readonly volumes: readonly [Volume, ...Volume[]];
}

export interface OperationFacts {
  readonly rows: OperationRows;
  /** The last report of a connected agent. */
  readonly stateOf: (node: string) => VolumeState | undefined;
}

/** `waiting`: for the agent that has to fetch the next image (version-images.ts). */
export type ImageProgress = 'fetched' | 'fetching' | 'waiting' | { readonly error: string };

/** What only the current leader knows about an operation. */
export interface Progress {
  readonly inStepMs: number;
  readonly sinceProgressMs: number;
  readonly images: ImageProgress;
}

/** In the error of a move whose target cannot run a user. */
export const notPrepared = 'could not be prepared';

type Result = VolumeState['results'][number];

export function nextOperationStep(
  running: ActiveOperation,
  observed: OperationFacts,
  progress: Progress,
): OperationStep | undefined {
  const about = { name: running.volumes[0].metadata.name, id: running.id };
  const { images } = progress;
  const delay = timeoutError(running, observed, progress);
  // Apply may refuse a commit again and again, so the limit of the last step comes before it.
  const failure =
    operationError(running, observed) ??
    (typeof images === 'object' ? images.error : undefined) ??
    (running.step === 'finishing' ? delay : undefined);
  if (failure !== undefined) return { kind: 'volume.abort', ...about, error: failure };
  if (running.step === 'preparing' && images === 'fetched' && isPrepared(running, observed))
    return { kind: 'volume.stop', ...about };
  const isConversion = convertedAppOf(running.volumes) !== undefined;
  if (running.step === 'stopping' && replicasToEnd(running, observed.rows).length === 0) {
    return running.kind === 'move' || isConversion
      ? { kind: 'volume.finish', ...about }
      : { kind: 'volume.commit', ...about, generations: {} };
  }
  const isFinishing = running.step === 'finishing';
  const reads = isFinishing && isConversion ? finalReads(running, observed) : undefined;
  if (reads !== undefined) return { kind: 'volume.commit', ...about, generations: {}, ...reads };
  const generations = isFinishing && !isConversion ? finalGenerations(running, observed) : undefined;
  if (generations !== undefined) return { kind: 'volume.commit', ...about, generations };
  return delay === undefined ? undefined : { kind: 'volume.abort', ...about, error: delay };
}

/** The node that reports the results of the steps. */
const reportingNodeOf = ({ kind, to, volumes }: ActiveOperation): string =>
  kind === 'move' ? (volumes[0].status.node ?? '') : to;

const nodesOf = (running: ActiveOperation): readonly string[] => [
  ...new Set([reportingNodeOf(running), running.to]),
];

function heldReplicas({ kind, to, volumes }: ActiveOperation, rows: OperationRows): readonly Assignment[] {
  if (kind !== 'move') return [];
  return usersAsApp(volumes, rows).replicas.filter(
    (one) => preparesTarget(one, to) && (isLive(one) || isTrial(one)),
  );
}

/** Differs from an earlier value if the operation has advanced since. */
export function progressFingerprint(running: ActiveOperation, { rows, stateOf }: OperationFacts): string {
  const reported = nodesOf(running).map((node) =>
    stateOf(node)?.progress.filter(({ id }) => id === running.id),
  );
  return JSON.stringify([reported, heldReplicas(running, rows).map(({ status }) => status.progressAt)]);
}

function operationError(running: ActiveOperation, { rows, stateOf }: OperationFacts): string | undefined {
  const { id, step, to } = running;
  for (const name of nodesOf(running)) {
    const { state = 'gone', leaving } = rows.get('node', name)?.status ?? {};
    if (leaving === true) return `${name} shuts down`;
    if (state === 'gone' || state === 'down') return `${name} is ${state}`;
    if (state === 'unknown' && step !== 'preparing') return `${name} has lost contact`; // S3
    const error = stateOf(name)?.results.find((one) => one.id === id && one.error !== undefined)?.error;
    if (error !== undefined) return error;
  }
  const unsure = running.volumes.find((one) => isSwapUnsafe(one, stateOf));
  if (unsure !== undefined)
    return `the mirror of ${unsure.metadata.name} on ${to} has had a crash or a disk error`;
  if (running.isForDrain === true && rows.get('node', reportingNodeOf(running))?.spec.drain === undefined)
    return 'the drain was cancelled';
  const failed = heldReplicas(running, rows).find(({ status }) => status.state === 'failed');
  return failed && `${failed.spec.service} ${notPrepared} on ${to}: ${messageOfReplica(failed)}`;
}

/** The log may still call such a mirror current (M2, M7 and M8 of src/model/volumes/mirrors.ts). */
function isSwapUnsafe({ metadata, status }: Volume, stateOf: OperationFacts['stateOf']): boolean {
  const { node = '', operation, device } = status;
  if (operation?.isSwap !== true || device === undefined) return false;
  const [owner, mirror] = [node, operation.to].map((one) =>
    stateOf(one)?.devices?.find(({ uid }) => uid === metadata.uid),
  );
  return mirror?.isSuspect === true || owner?.aloneIn === device.link;
}

function resultOf(
  { metadata }: Volume,
  running: ActiveOperation,
  { stateOf }: OperationFacts,
): Result | undefined {
  const results = stateOf(reportingNodeOf(running))?.results ?? [];
  return results.find(
    ({ uid, id, step }) => uid === metadata.uid && id === running.id && step === running.step,
  );
}

/** Whether the users may be stopped (S1). */
const isPrepared = (running: ActiveOperation, observed: OperationFacts): boolean =>
  nodesOf(running).every(
    (node) =>
      observed.rows.get('node', node)?.status.state === 'ready' && observed.stateOf(node) !== undefined,
  ) &&
  running.volumes.every((volume) => resultOf(volume, running, observed) !== undefined) &&
  heldReplicas(running, observed.rows).every(({ status }) => status.preparation === 'done');

/** Returns undefined until the owner has reported the final generations, and the target has them (S2). */
function finalGenerations(
  running: ActiveOperation,
  observed: OperationFacts,
): Record<string, Omit<Generation, 'time'>> | undefined {
  const generations: Record<string, Omit<Generation, 'time'>> = {};
  for (const volume of running.volumes) {
    const result = resultOf(volume, running, observed);
    if (result !== undefined && volume.status.operation?.isSwap === true) continue;
    const final = result?.generation;
    const copy = copyIn(observed.stateOf(running.to), volume.metadata);
    if (final === undefined || copy === undefined || compareGenerations(copy, final) < 0) return undefined;
    generations[volume.metadata.name] = { epoch: final.epoch, number: final.number };
  }
  return generations;
}

/** Returns undefined until the node has staged the final data of each original. */
function finalReads(
  running: ActiveOperation,
  observed: OperationFacts,
): Pick<Extract<OperationStep, { kind: 'volume.commit' }>, 'readAt' | 'marks'> | undefined {
  const readAt: Record<string, string> = {};
  const marks: Record<string, NonNullable<Result['marks']>> = {};
  for (const volume of running.volumes) {
    const result = resultOf(volume, running, observed);
    if (result?.generation === undefined) return undefined;
    readAt[volume.metadata.name] = result.generation.time;
    if (result.marks !== undefined) marks[volume.metadata.name] = result.marks;
  }
  return { readAt, marks };
}

function stopLimitOf({ spec }: Assignment, { volumes }: ActiveOperation, rows: OperationRows): number {
  const serviceOf = (name: string): Service | undefined => rows.get('service', name);
  const dependents = dependentsOf(spec.service, usersOf(volumes, rows), serviceOf);
  const ownMs = stopMsOf({ ...spec.workload, rollout: serviceOf(spec.service)?.spec.rollout });
  return stopLimitMs(ownMs, dependents);
}

/** Explains that the step has exceeded its time limit, if it has (S4). */
function timeoutError(
  running: ActiveOperation,
  { rows }: OperationFacts,
  { inStepMs, sinceProgressMs }: Progress,
): string | undefined {
  const { preparingSilenceMs } = operationDeadlines;
  switch (running.step) {
    case 'preparing': {
      const isBuilding = heldReplicas(running, rows).some(
        ({ status }) => status.preparation === 'progressing',
      );
      const isLate = sinceProgressMs > preparingSilenceMs && !isBuilding;
      return isLate ? `it made no progress for ${preparingSilenceMs / 1_000} s` : undefined;
    }
    case 'stopping': {
      const late = replicasToEnd(running, rows).find((one) => inStepMs > stopLimitOf(one, running, rows));
      return late && `${late.spec.service} did not end on ${late.spec.node}`;
    }
    case 'finishing': {
      const { totalMs, silenceMs } = deadlineOfLastCopy(running.kind);
      if (inStepMs > totalMs) return `the last copy took more than ${totalMs / 1_000} s`;
      return sinceProgressMs > silenceMs
        ? `the last copy made no progress for ${silenceMs / 1_000} s`
        : undefined;
    }
    default:
      return unreachable(running.step);
  }
}
