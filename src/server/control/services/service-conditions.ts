// The conditions that the reconciler sets on a service: Placed, Progressing, NodesUsable once the
// service has avoided a node, and Spread once its replicas had to be spread again.
// They are written only when they change, so an idle cluster writes nothing.

import { type ConditionUpdate, restated } from '../../../model/conditions.ts';
import { holdOfService } from '../../../model/holds/hold.ts';
import type { Setback } from '../../../model/metadata.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { spreadType, spreadWarning } from '../../../model/scheduling/spread.ts';
import { dependencyFailed, dependencyMissing } from '../../../model/services/dependencies.ts';
import { awaitingSwap } from '../../../model/services/models.ts';
import {
  isRevert,
  progressingType,
  revertOf,
  rolledOut,
  rollingOut,
  stoppedAs,
  suspendedBy,
} from '../../../model/services/progress.ts';
import { isLive, isUnknown } from '../../../model/services/replica.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { isAsleep } from '../../../model/services/sleep.ts';
import { same } from '../../state/same.ts';
import type { View } from '../../state/view.ts';
import type { ConditionsCommand } from '../plan.ts';
import type { Wait } from '../wait.ts';
import { reasonToLeave } from './relocation.ts';
import type { RolloutProgress } from './rollout-progress.ts';
import { briefCauseOf, quoting } from './setbacks.ts';
import { currentOf, type Obstacle, type Slot } from './slots.ts';

/** The reconciler's findings, in addition to the slots. */
export interface Findings {
  readonly obstacle: Obstacle | undefined;
  /** Replicas that have to leave their nodes. */
  readonly misplaced: readonly Assignment[];
  readonly view: Pick<View, 'nodes' | 'level'>;
  /** Replicas that failed because of their nodes, and are tried on others. */
  readonly retried: readonly Assignment[];
  /** The condition about the nodes that the service avoids. */
  readonly usable: ConditionUpdate | undefined;
  /** The condition about waiting hooks. */
  readonly started: ConditionUpdate | undefined;
  /** The warning about replicas that share a node. */
  readonly spread: ConditionUpdate | undefined;
  readonly rollout: RolloutProgress;
  /** The failure that the current revision reverts, if it is a revert. */
  readonly revertedFor: Setback | undefined;
  /** Its app runs again. The command ends its exemption from cordons, so it is due even if no condition changes. */
  readonly hasResumed: boolean;
}

/** The command that updates the conditions, or none if they are up to date. */
export function reportOn(service: Service, slots: readonly Slot[], findings: Findings): ConditionsCommand[] {
  if (findings.obstacle?.awaitsPaths === true) return []; // Clients would take it for a failed rollout.
  const how = progressing(service, slots, findings);
  const conditions = [
    placed(service, findings),
    asRevert(how, findings),
    ...spread(service, findings.spread),
  ];
  if (findings.usable !== undefined) conditions.push(findings.usable);
  if (findings.started !== undefined) conditions.push(findings.started);
  return conditionsCommand(service, conditions, findings.hasResumed);
}

/** Like `reportOn`, while the first replicas wait. */
export function reportWait(service: Service, { subject, failure }: Wait): ConditionsCommand[] {
  const message = `the first replicas wait for ${subject}`;
  const progressing: ConditionUpdate =
    failure === undefined
      ? { ...rollingOut(service.status.revision), reason: dependencyMissing, message }
      : {
          type: progressingType,
          status: 'False',
          reason: dependencyFailed,
          message: `${message}: ${failure}`,
        };
  return reportWaiting(service, progressing);
}

/** Like `reportOn`, while a model waits for its turn. */
export const reportQueued = (service: Service, message: string): ConditionsCommand[] =>
  reportWaiting(service, { ...rollingOut(service.status.revision), reason: awaitingSwap, message });

function reportWaiting(service: Service, progressing: ConditionUpdate): ConditionsCommand[] {
  // An outdated obstacle would hide the reason, and fail the rollout as soon as the wait ends.
  const hasObstacle = service.status.conditions.some(
    ({ type, status }) => type === 'Placed' && status === 'False',
  );
  return conditionsCommand(service, hasObstacle ? [allPlaced, progressing] : [progressing]);
}

/** Like `reportOn`, for a stopped service. */
export function reportStop(service: Service): ConditionsCommand[] {
  const hold = service.spec.stopped === true ? undefined : holdOfService(service);
  const progressing = hold === undefined ? stoppedAs(service.metadata.name) : suspendedBy(hold.title);
  return conditionsCommand(service, [progressing, ...spread(service, undefined)]);
}

function conditionsCommand(
  service: Service,
  conditions: readonly ConditionUpdate[],
  isDue = false,
): ConditionsCommand[] {
  const { name, uid, generation } = service.metadata;
  const { revision } = service.status;
  const isKnown = conditions.every((condition) => isUpToDate(service, condition));
  if (!isDue && isKnown && service.status.observedGeneration === generation) return [];
  return [{ kind: 'service.conditions', service: name, serviceUid: uid, generation, revision, conditions }];
}

function isUpToDate(
  { status }: Service,
  { type, status: value, reason, message, cause }: ConditionUpdate,
): boolean {
  return status.conditions.some(
    (condition) =>
      condition.type === type &&
      condition.status === value &&
      condition.reason === reason &&
      condition.message === message &&
      same(condition.cause, cause),
  );
}

const allPlaced: ConditionUpdate = {
  type: 'Placed',
  status: 'True',
  reason: 'NodesFound',
  message: 'every replica has a node',
};

function placed({ status }: Service, { obstacle, view }: Findings): ConditionUpdate {
  if (obstacle === undefined) return allPlaced;
  const reported = status.conditions.find(({ type }) => type === 'Placed');
  if (obstacle.isProvisional && reported !== undefined) return restated(reported);
  const why = quoting(`replica ${obstacle.index} fits no node`, { message: obstacle.explanation }, view);
  return { type: 'Placed', status: 'False', reason: 'NoNodeFits', ...why };
}

function spread({ status }: Service, warning: ConditionUpdate | undefined): readonly ConditionUpdate[] {
  if (warning !== undefined) return [warning];
  if (spreadWarning(status.conditions) === undefined) return [];
  return [{ type: spreadType, status: 'True', reason: 'NothingToMove', message: 'no replica has to move' }];
}

function progressing(
  service: Service,
  slots: readonly Slot[],
  { misplaced, view, retried, usable, rollout }: Findings,
): ConditionUpdate {
  const type = progressingType;
  const current = currentOf(slots);
  const failed = current.find((one) => hasFailed(one) && !retried.includes(one));
  if (failed !== undefined) {
    return {
      type,
      status: 'False',
      reason: 'ReplicaFailed',
      ...failureOf(failed, isUnknown(failed) ? 'is unknown' : 'failed', view),
    };
  }
  const { failure } = service.status.fallback ?? {};
  if (failure !== undefined) return restated({ type, status: 'False', ...failure });
  if (rollout.delay !== undefined) {
    return { type, status: 'False', reason: 'DeadlineExceeded', ...rollout.delay };
  }
  const reported = service.status.conditions.find((condition) => condition.type === type);
  // The pause between two attempts of a crash loop, or between two nodes, is no progress: the condition stays
  // until the replica runs. That also holds for a failed model that was swapped out.
  const isSwappedOut = service.spec.model !== undefined && isAsleep(service.spec);
  const isBetweenNodes = usable?.status === 'False' && current.length < slots.length;
  if (
    reported?.status === 'False' &&
    !isRevert(reported) &&
    (current.some(isRetrying) || retried.length > 0 || isBetweenNodes || isSwappedOut)
  ) {
    return restated(reported);
  }
  const { revision } = service.status;
  const [firstMisplaced] = misplaced;
  if (firstMisplaced !== undefined) {
    const { index, node } = firstMisplaced.spec;
    const message = `replica ${index} is to leave ${node}, ${reasonToLeave(service, firstMisplaced, view.nodes.get(node))}`;
    return { ...rollingOut(revision), message };
  }
  if (slots.every(({ current, old }) => current && rollout.isHealthy(current) && !old.some(isLive))) {
    return rolledOut(revision);
  }
  if (rollout.hold !== undefined) return held(service, rollout);
  const crashed = current.find(({ status }) => status.state === 'failed');
  if (crashed === undefined) return rollingOut(revision);
  const next = retried.includes(crashed) ? 'is tried on another node, because it failed' : 'is started again';
  return { ...rollingOut(revision), ...failureOf(crashed, next, view) };
}

/** A revert reports the failure that caused it, unless it fails itself. */
function asRevert(update: ConditionUpdate, { rollout, revertedFor }: Findings): ConditionUpdate {
  if (rollout.revision === undefined || revertedFor === undefined || update.status === 'False') return update;
  const isComplete = update.reason === rolledOut(rollout.revision.revision).reason;
  return revertOf(rollout.revision, { isComplete, why: revertedFor });
}

function isRetrying({ status }: Assignment): boolean {
  return status.state === 'starting' && status.restarts > 0;
}

function held({ metadata, status }: Service, { hold, rules }: RolloutProgress): ConditionUpdate {
  const { revision } = status;
  const { name } = metadata;
  if (hold === 'paused') {
    const message = `revision ${revision} is paused: \`orion rollout resume ${name}\` continues it`;
    return { ...rollingOut(revision), reason: 'Paused', message };
  }
  const { replicas = 0, seconds } = rules.canary ?? {};
  const next =
    seconds === undefined
      ? `\`orion rollout promote ${name}\` replaces the others`
      : `the others follow once it was ready for ${seconds} s`;
  const message = `revision ${revision} is tried on ${replicas} replica(s): ${next}`;
  return { ...rollingOut(revision), reason: 'Canary', message };
}

/** One sentence; the last log lines stay in the replica's status. */
const failureOf = (replica: Assignment, what: string, view: Pick<View, 'level'>): Setback =>
  quoting(`replica ${replica.spec.index} ${what} on ${replica.spec.node}`, briefCauseOf(replica), view);
