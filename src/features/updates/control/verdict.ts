// Decides whether an app works after an update has started it again. The controller calls `startupVerdict` on
// each tick of the step `starting`. Pure, given the timers.
//
// V1. A rollout that has missed its deadline, and a program that will not run again, fail the update at once.
// V2. A crash fails it only if it persists after the other services have started. The whole app starts at
//     once, so a service may find its database not ready yet.
// V3. A service whose image has not changed has no rollout, so it gets the same deadline here.

import type { AppMembers } from '../../../model/apps.ts';
import { updateDeadlines } from '../../../model/holds/deadline.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { conditionOf, progressingType } from '../../../model/services/progress.ts';
import { isEnded, messageOfReplica } from '../../../model/services/replica.ts';
import { rolloutRules } from '../../../model/services/rollout-policy.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import { awaited } from '../../../server/control/services/dependencies.ts';
import { setbackOf } from '../../../server/control/services/setbacks.ts';
import { currentOf, isSettled, isStuck, slotsOf } from '../../../server/control/services/slots.ts';
import type { View } from '../../../server/state/view.ts';
import { updateLimits } from '../limits.ts';

/**
 * Records that `condition` is true now. Returns the milliseconds for which it has been true on every tick.
 */
export type ConditionTimer = (condition: string) => number;

interface ServiceProgress {
  readonly service: Service;
  readonly replicas: readonly Assignment[];
  readonly isRolledOut: boolean;
  readonly isUp: boolean;
}

export function startupVerdict(
  view: View,
  app: AppMembers,
  lastedMs: ConditionTimer,
): 'works' | 'starts' | { failure: string } {
  const pending = app.services
    .filter((one) => activeUpdate(one)?.resumes === true && one.spec.stopped !== true)
    .map((one) => serviceProgress(view, one))
    .filter(({ isUp }) => !isUp);
  if (pending.length === 0) return 'works';
  const replicas = pending.flatMap((one) => one.replicas).filter((one) => !isSettled(one) || hasCrashed(one));
  const areOthersStarting = replicas.some((one) => !hasCrashed(one) && !isStuck(one)); // V2
  const isCrashing =
    replicas.some(hasCrashed) && !areOthersStarting && lastedMs('crashing') > updateLimits.crashGraceMs;
  const failed = replicas.find((one) => hasFailed(one) && (isEnded(one) || isCrashing));
  const failure =
    failed === undefined
      ? pending.map((one) => startTimeout(view, one, lastedMs)).find((one) => one !== undefined)
      : `${failed.spec.service}: ${setbackOf(failed, view).message}`;
  return failure === undefined ? 'starts' : { failure };
}

const hasCrashed = (one: Assignment): boolean => one.status.restarts > 0 || hasFailed(one);

function serviceProgress(view: View, service: Service): ServiceProgress {
  const { name } = service.metadata;
  const slots = slotsOf(service, view.assignmentsOfService(name));
  const replicas = currentOf(slots);
  const isRolledOut = view.revisionsOf(name).at(-1)?.result === 'complete';
  const isUp = isRolledOut && replicas.length === slots.length && replicas.every(isSettled);
  return { service, replicas, isRolledOut, isUp };
}

function startTimeout(
  view: View,
  { service, replicas, isRolledOut }: ServiceProgress,
  lastedMs: ConditionTimer,
): string | undefined {
  const { name } = service.metadata;
  const progressing = conditionOf(service, progressingType);
  if (progressing?.reason === 'DeadlineExceeded') return `${name}: ${progressing.message}`; // V1
  const { deadlineSeconds } = rolloutRules(service.spec);
  const hasDeadline =
    (isRolledOut || progressing?.status === 'False') && awaited(service, view) === undefined;
  const limitMs = hasDeadline ? deadlineSeconds * 1_000 : updateDeadlines.startingMs; // V3
  if (lastedMs(`${name} ${limitMs}`) <= limitMs) return undefined;
  const detail = replicas.map(messageOfReplica).find(Boolean) ?? progressing?.message ?? '';
  return `${name} was not ready within ${limitMs / 1_000} s: ${detail}`;
}
