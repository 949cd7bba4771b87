// Finds crash loops, failed rollouts and unavailable services. These often have one cause, so the first to fire stands for the
// others. The exception is a service that stops serving after a mere warning.

import type { Assignment, Service } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { boundNode } from '../../model/services/binding.ts';
import { dependencyMissing } from '../../model/services/dependencies.ts';
import { awaitingSwap, wakeSecondsOf, wokeAt } from '../../model/services/models.ts';
import { conditionOf, isRevert, progressingType } from '../../model/services/progress.ts';
import { isEnded, isLive, isPastStartup, isReady, isWaiting } from '../../model/services/replica.ts';
import { isAsleep } from '../../model/services/sleep.ts';
import type { View } from '../../server/state/view.ts';
import {
  type Facts,
  type Finding,
  isNodeReady,
  openIncident,
  type Problem,
  withoutOutput,
} from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';

type Symptom = Pick<Problem, 'alert' | 'summary' | 'forMs' | 'node' | 'needsMachine'>;

const serviceAlerts = ['crash-loop', 'rollout-failed', 'service-unavailable'];

export const isResting = ({ spec }: Service): boolean => spec.stopped === true || isAsleep(spec);

export const findServices = (facts: Facts): readonly Finding[] =>
  [...facts.view.services.values()]
    .filter((one) => !isResting(one) && !isOfPreview(one))
    .flatMap((one) => findingsOf(facts, one));

function findingsOf(facts: Facts, service: Service): readonly Finding[] {
  const { view, nowMs } = facts;
  const { name } = service.metadata;
  const about = { subject: name, object: `service/${name}` };
  const replicas = reachableReplicas(view, service);
  const crashing = replicas.filter((one) => isCrashing(one, nowMs));
  const isDown =
    !replicas.some((one) => isReady(one) && !crashing.includes(one)) &&
    (crashing.length > 0 || conditionOf(service, 'Available')?.status === 'False');
  const severity = isDown ? 'critical' : 'warning';
  const problem = (symptom: Symptom): Problem => ({ kind: 'problem', ...about, severity, ...symptom });
  const unknown = (alert: string): Finding => ({ kind: 'unknown', ...about, alert });

  const revert = revertOf(service);
  const reverts = revert === undefined ? [] : [problem(revert)];
  const failure = failureOf(view, service, crashing);
  if (failure === undefined && !isDown) return reverts;
  const isReverting = conditionOf(service, progressingType)?.reason === 'Reverting';
  // A completed revert stays until the next apply, so it must not stand for later problems.
  const alerts = serviceAlerts.filter((alert) => alert !== revert?.alert || isReverting);
  const isExpected = failure === undefined && isStarting(facts, service, replicas);
  if (isExpected || lacksDependency(facts, service)) return [...reverts, ...alerts.map(unknown)];

  const firing = alerts.filter((alert) => openIncident(view, alert, name)?.state === 'firing');
  if (firing.length === 0) return [...reverts, problem(failure ?? outageOf(service, replicas))];
  const hasWorsened =
    isDown && firing.every((alert) => openIncident(view, alert, name)?.severity !== severity);
  const isOver = (alert: string): boolean => alert === 'service-unavailable' && !isDown;
  return [
    ...reverts,
    ...firing.filter((alert) => !isOver(alert)).map(unknown),
    ...(hasWorsened ? [problem(outageOf(service, replicas))] : []),
  ];
}

export const reachableReplicas = (view: View, { metadata }: Service): readonly Assignment[] =>
  view
    .assignmentsOfService(metadata.name)
    .filter((one) => isLive(one) && !isEnded(one) && isNodeReady(view, one.spec.node));

/** It waits for a restart, or has just had one of several. `startedAt` is by the node's clock, which may be ahead. */
function isCrashing({ status }: Assignment, nowMs: number): boolean {
  const { state, restarts, startedAt } = status;
  if (state === 'failed') return true;
  if (restarts < 2 || isWaiting(status)) return false;
  return startedAt === undefined || Math.abs(nowMs - Date.parse(startedAt)) < alertLimits.stableMs;
}

const rolloutFailed = ({ metadata }: Service, reason: string): Symptom => ({
  alert: 'rollout-failed',
  summary: `The rollout of service ${metadata.name} failed: ${withoutOutput(reason)}`,
  forMs: builtInDelayMs.brief,
});

function revertOf(service: Service): Symptom | undefined {
  const progress = conditionOf(service, progressingType);
  return progress && isRevert(progress) ? rolloutFailed(service, progress.message) : undefined;
}

function failureOf(view: View, service: Service, crashing: readonly Assignment[]): Symptom | undefined {
  const { name } = service.metadata;
  const { result, message = '' } = view.revisionsOf(name).at(-1) ?? {};
  const replica = crashing.find(({ status }) => status.state === 'failed') ?? crashing[0];
  if (result === 'failed' && (replica === undefined || hasRolledOut(view, name)))
    return {
      ...rolloutFailed(service, message),
      needsMachine: replica === undefined && hasLostReplica(view, name),
    };
  if (replica === undefined) return undefined;
  const { spec, status } = replica;
  // The agent reports CRASHED for a single exit after a stable run.
  const isBackingOff = status.state === 'failed' && status.reason !== 'CRASHED';
  const detail = withoutOutput(status.message ?? `${status.restarts} restarts`);
  return {
    alert: 'crash-loop',
    summary: `Service ${name} is in a crash loop on ${spec.node}: ${detail}`,
    forMs: isBackingOff ? builtInDelayMs.brief : builtInDelayMs.slowCrashLoop,
  };
}

const hasLostReplica = (view: View, service: string): boolean =>
  view.assignmentsOfService(service).some(({ status }) => status.state === 'lost');

const hasRolledOut = (view: View, service: string): boolean =>
  view.revisionsOf(service).some(({ result }) => result === 'complete');

function outageOf(service: Service, replicas: readonly Assignment[]): Symptom {
  const placed = conditionOf(service, 'Placed');
  const reason = placed?.status === 'False' ? placed.message : replicas[0]?.status.message;
  return {
    alert: 'service-unavailable',
    summary: `Service ${service.metadata.name} is unavailable: ${withoutOutput(reason ?? 'no replica is ready')}`,
    forMs: builtInDelayMs.service,
    node: boundNode(service, 0),
    needsMachine: replicas.length === 0,
  };
}

/** A first rollout has a deadline of its own. */
function isStarting({ view, nowMs }: Facts, service: Service, replicas: readonly Assignment[]): boolean {
  const { reason } = conditionOf(service, progressingType) ?? {};
  if (reason === dependencyMissing) return true;
  if (reason === awaitingSwap)
    return nowMs - Date.parse(wokeAt(service)) < wakeSecondsOf(service.spec) * 1_000;
  const isMoving = service.spec.volumes?.some(
    ({ volume }) => view.table('volume').get(volume)?.status.operation,
  );
  const isInTime = ({ metadata }: Assignment): boolean =>
    nowMs - Date.parse(metadata.updatedAt) < builtInDelayMs.planned ||
    !hasRolledOut(view, service.metadata.name);
  return isMoving === true || replicas.some((one) => !isPastStartup(one) && isInTime(one));
}

/** The dependency has the alert. After its return, the service may still be in its restart backoff. */
function lacksDependency({ view, nowMs }: Facts, { spec }: Service): boolean {
  return (spec.dependsOn ?? []).some((name) => {
    const dependency = view.services.get(name);
    if (dependency === undefined || isResting(dependency)) return false;
    const { status, lastTransitionTime = '' } = conditionOf(dependency, 'Available') ?? {};
    return status === 'True'
      ? nowMs - Date.parse(lastTransitionTime) < alertLimits.dependentRecoveryMs
      : !reachableReplicas(view, dependency).some(isReady);
  });
}
