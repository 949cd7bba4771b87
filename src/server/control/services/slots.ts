// The slots of a service: one for each index below `spec.replicas`, with its assignments.

import { isAttempt } from '../../../model/jobs/jobs.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { indexesOf, isAskedFor } from '../../../model/scheduling/every-node.ts';
import { holdsSlot, isEnded, isHeld, isLive, isReady, isReserving } from '../../../model/services/replica.ts';
import { hasFailed } from '../../../model/services/rollout.ts';

export interface Slot {
  readonly index: number;
  /** The live assignment of the current revision, or an at-most-once assignment that may have run. */
  readonly current: Assignment | undefined;
  /**
   * Assignments of earlier revisions (live or lost), or replaced by `current` on another node. Excludes
   * stopping and held ones.
   */
  readonly old: readonly Assignment[];
  /** Whether an assignment is being stopped. */
  readonly isVacating: boolean;
}

/** The first replica that fits no node, and why. */
export interface Obstacle {
  readonly index: number;
  readonly explanation: string;
  /** A node may fit it once its agent has connected; the previous condition stays until that is known. */
  readonly isProvisional: boolean;
  readonly awaitsPaths?: true | undefined;
}

/**
 * One slot per desired replica of `service`, in order. `assignments` are all assignments with its service
 * name.
 */
export function slotsOf(service: Service, assignments: readonly Assignment[]): Slot[] {
  const { revision } = service.status;
  const byIndex = new Map<number, Assignment[]>();
  for (const assignment of assignments) {
    if (assignment.spec.serviceUid !== service.metadata.uid) continue;
    const { index } = assignment.spec;
    const rows = byIndex.get(index);
    if (rows === undefined) byIndex.set(index, [assignment]);
    else rows.push(assignment);
  }
  return indexesOf(service).map((index) => {
    const rows = byIndex.get(index);
    if (rows === undefined) return { index, current: undefined, old: [], isVacating: false };
    const last = rows.filter(({ spec }) => spec.revision === revision && spec.successor === undefined);
    const current = last.filter(holdsSlot);
    return {
      index,
      current: current.find(isLive) ?? current[0],
      old: rows.filter((row) => !last.includes(row) && row.spec.desired === 'running' && !isHeld(row)),
      isVacating: rows.some(({ spec }) => spec.desired === 'stopped'),
    };
  });
}

/** The current replicas of `slots`. Avoids `flatMap`, which is several times slower. */
export const currentOf = (slots: readonly Slot[]): readonly Assignment[] =>
  slots.map(({ current }) => current).filter((one) => one !== undefined);

/**
 * Whether a rollout may continue after this live replica: it is ready, or has exited permanently without a
 * failure.
 */
export function isSettled(assignment: Assignment): boolean {
  return isReady(assignment) || (assignment.status.state === 'exited' && isEnded(assignment));
}

/** It has failed, or its ready check is overdue. */
export const isStuck = (assignment: Assignment): boolean =>
  hasFailed(assignment) || assignment.status.reason === 'NOT_READY';

/**
 * Whether an assignment will release its capacity without intervention. `service` is the current one of that
 * name, and `siblings` all assignments with that name. A failed or paused rollout replaces nothing more.
 */
export function isLeaving(
  assignment: Assignment,
  service: Service | undefined,
  siblings: () => readonly Assignment[],
): boolean {
  if (!isReserving(assignment)) return false;
  const { spec } = assignment;
  if (isAttempt(assignment)) return spec.desired === 'stopped';
  if (spec.desired === 'stopped' || service?.metadata.uid !== spec.serviceUid) return true;
  if (!isAskedFor(service, spec)) return true;
  const { revision } = service.status;
  if (spec.revision === revision && spec.successor === undefined) return false;
  if (service.status.fallback !== undefined) return false;
  return !siblings().some((row) => row.spec.revision === revision && isLive(row) && hasFailed(row));
}
