// Finds crash loops, failed rollouts, and unavailable or degraded services. These often have one cause, so the first to fire stands for
// the others while its symptom lasts. The exception is a service that stops serving after a mere warning.

import type { Assignment, Service } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import { boundNode } from '../../model/services/binding.ts';
import { dependencyMissing } from '../../model/services/dependencies.ts';
import { awaitingSwap, wakeSecondsOf, wokeAt } from '../../model/services/models.ts';
import { conditionOf, isRevert, progressingType } from '../../model/services/progress.ts';
import { isEnded, isLive, isPastStartup, isReady, restartedPrefix } from '../../model/services/replica.ts';
import { isAsleep } from '../../model/services/sleep.ts';
import { isStopped } from '../../model/services/updates.ts';
import type { View } from '../../server/state/view.ts';
import { crashesOften, isCrashing, mayCrashAgain } from './crashes.ts';
import {
  type Facts,
  type Finding,
  isFiring,
  isNodeReady,
  openIncident,
  type Problem,
  withoutOutput,
} from './finding.ts';
import { alertLimits, builtInDelayMs } from './limits.ts';
import type { Incident } from './schema.ts';

type Symptom = Pick<Problem, 'alert' | 'summary' | 'forMs' | 'node' | 'needsMachine' | 'causes'>;

export const isResting = (service: Service): boolean => isStopped(service) || isAsleep(service.spec);

export const findServices = (facts: Facts): readonly Finding[] =>
  [...facts.view.services.values()]
    .filter((one) => !isResting(one) && !isOfPreview(one))
    .flatMap((one) => findingsOf(facts, one));

function findingsOf(facts: Facts, service: Service): readonly Finding[] {
  const { view, nowMs } = facts;
  const { name } = service.metadata;
  const about = { subject: name, object: `service/${name}` };
  const fires = (alert: string): boolean => isFiring(view, { alert, subject: name });
  const replicas = reachableReplicas(view, service);
  const crashing = replicas.filter(
    (one) =>
      isCrashing(one, nowMs) ||
      crashesOften(one, nowMs) ||
      (fires('crash-loop') && mayCrashAgain(one, nowMs)),
  );
  const isDown =
    !replicas.some((one) => isReady(one) && !crashing.includes(one)) &&
    (crashing.length > 0 || conditionOf(service, 'Available')?.status === 'False');
  const severity = isDown ? 'critical' : 'warning';
  const problem = (symptom: Symptom): Problem => ({ kind: 'problem', ...about, severity, ...symptom });

  const revert = revertOf(service);
  const failure = failureOf(facts, service, crashing);
  const isExpected = failure === undefined && isStarting(facts, service, replicas);
  const isServing = failure === undefined && !isDown;
  const doubt = ({ alert, summary }: Pick<Symptom, 'alert' | 'summary'>): Finding => ({
    kind: 'unknown',
    ...about,
    alert,
    summary,
  });
  const degradation = degradationOf(service, replicas);
  // These two stand for no other alert.
  const minor = [
    ...(revert === undefined ? [] : [problem(revert)]),
    ...(degradation === undefined ? [] : [(isServing && !isExpected ? problem : doubt)(degradation)]),
  ];
  if (isServing) return minor;

  const outage = outageOf(service, replicas);
  const symptom = failure ?? outage;
  const isReverting = conditionOf(service, progressingType)?.reason === 'Reverting';
  const lasts = {
    'crash-loop': crashing.length > 0,
    'rollout-failed': isReverting || view.revisionsOf(name).at(-1)?.result === 'failed',
    'service-unavailable': isDown,
  };
  // A completed revert stays until the next apply, so it must not stand for later problems.
  const alerts = Object.entries(lasts).filter(([alert]) => alert !== revert?.alert || isReverting);
  const held = ([alert]: readonly [string, boolean]): Finding =>
    doubt({ alert, summary: (alert === outage.alert && crashing.length === 0 ? outage : symptom).summary });
  if (isExpected || lacksDependency(facts, service, replicas)) return [...minor, ...alerts.map(held)];

  const isInDoubt = view
    .assignmentsOfService(name)
    .some((one) => isLive(one) && !isNodeReady(view, one.spec.node));
  const firing = alerts.filter(([alert, isLasting]) => fires(alert) && (isLasting || isInDoubt));
  if (firing.length === 0) return [...minor, problem(symptom)];
  const hasWorsened =
    isDown &&
    !replicas.some(isReady) &&
    firing.every(([alert]) => {
      const incident = openIncident(view, alert, name);
      return (
        incident?.severity !== severity ||
        (alert === 'rollout-failed' && hasLostFallback(service, crashing, incident))
      );
    });
  return [...minor, ...(hasWorsened ? [problem(outage)] : []), ...firing.map(held)];
}

/** The last good version served after the rollout had failed, so this outage is a new one. */
function hasLostFallback(service: Service, crashing: readonly Assignment[], { since }: Incident): boolean {
  const { fallback, revision } = service.status;
  const { lastTransitionTime = '' } = conditionOf(service, 'Available') ?? {};
  return (
    fallback !== undefined &&
    Date.parse(lastTransitionTime) - Date.parse(since) > builtInDelayMs.brief &&
    crashing.every(({ spec }) => spec.revision !== revision)
  );
}

export const reachableReplicas = (view: View, { metadata }: Service): readonly Assignment[] =>
  view
    .assignmentsOfService(metadata.name)
    .filter((one) => isLive(one) && !isEnded(one) && isNodeReady(view, one.spec.node));

function rolloutFailed({ metadata: { name }, status }: Service, reason: string): Symptom {
  const wait =
    status.fallback?.hasNewerData === true ? `, and waits for you (see \`orion why ${name}\`)` : '';
  return {
    alert: 'rollout-failed',
    summary: `The rollout of service ${name} failed${wait}: ${withoutOutput(reason)}`,
    forMs: builtInDelayMs.brief,
  };
}

function revertOf(service: Service): Symptom | undefined {
  const progress = conditionOf(service, progressingType);
  return progress && isRevert(progress) ? rolloutFailed(service, progress.message) : undefined;
}

function failureOf(
  { view, nowMs }: Facts,
  service: Service,
  crashing: readonly Assignment[],
): Symptom | undefined {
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
  const cause = status.crashes?.at(-1)?.reason;
  const detail = withoutOutput(
    status.message ?? (cause ? restartedPrefix + cause : `${status.restarts} restarts`),
  );
  const isOften = crashing.some((one) => crashesOften(one, nowMs));
  const delayMs = isBackingOff || isOften ? builtInDelayMs.brief : builtInDelayMs.slowCrashLoop;
  return {
    alert: 'crash-loop',
    summary: `Service ${name} is in a crash loop on ${spec.node}: ${detail}`,
    // A rollout is about to fail, which is the better message.
    forMs: isOften && result !== 'progressing' ? 0 : delayMs,
  };
}

const hasLostReplica = (view: View, service: string): boolean =>
  view.assignmentsOfService(service).some(({ status }) => status.state === 'lost');

const hasRolledOut = (view: View, service: string): boolean =>
  view.revisionsOf(service).some(({ result }) => result === 'complete');

function outageOf(service: Service, replicas: readonly Assignment[]): Symptom {
  const placed = conditionOf(service, 'Placed');
  const progress = conditionOf(service, progressingType);
  const wait = progress?.reason === dependencyMissing ? progress.message : undefined;
  const needsChoice = replicas.length === 0 && service.status.fallback?.hasNewerData === true;
  const choice = needsChoice
    ? `it waits after a failed rollout, see \`orion why ${service.metadata.name}\``
    : undefined;
  const reason =
    placed?.status === 'False' ? placed.message : (wait ?? choice ?? replicas[0]?.status.message);
  return {
    alert: 'service-unavailable',
    summary: `Service ${service.metadata.name} is unavailable: ${withoutOutput(reason ?? 'no replica is ready')}`,
    // The manifest with a missing dependency may be applied next.
    forMs: wait === undefined ? builtInDelayMs.service : builtInDelayMs.planned,
    node: boundNode(service, 0),
    needsMachine: replicas.length === 0 && !needsChoice,
  };
}

/** It serves, but not as it should. */
function degradationOf(service: Service, replicas: readonly Assignment[]): Symptom | undefined {
  const condition = ['Placed', 'Available', 'HooksStarted']
    .map((type) => conditionOf(service, type))
    .find((one) => one?.status === 'False');
  if (condition === undefined) return undefined;
  return {
    alert: 'service-degraded',
    summary: `Service ${service.metadata.name} is degraded: ${condition.message}`,
    forMs: builtInDelayMs.degraded,
    needsMachine: condition.type === 'Placed',
    causes: replicas.map(({ spec }) => `drain-blocked/${spec.node}`),
  };
}

/** A first rollout has a deadline of its own. */
function isStarting({ view, nowMs }: Facts, service: Service, replicas: readonly Assignment[]): boolean {
  const { reason } = conditionOf(service, progressingType) ?? {};
  if (reason === dependencyMissing)
    return (service.spec.dependsOn ?? []).every((name) => view.services.get(name));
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

/** The dependency has the alert. After its return, the service may still be in its restart backoff, until it fails again. */
function lacksDependency(
  { view, nowMs }: Facts,
  { spec }: Service,
  replicas: readonly Assignment[],
): boolean {
  return (spec.dependsOn ?? []).some((name) => {
    const dependency = view.services.get(name);
    if (dependency === undefined || isResting(dependency)) return false;
    const { status, lastTransitionTime = '' } = conditionOf(dependency, 'Available') ?? {};
    if (status !== 'True') return !reachableReplicas(view, dependency).some(isReady);
    const returnedMs = Date.parse(lastTransitionTime);
    const hasFailedSince = replicas.some(
      (one) =>
        one.status.state === 'failed' &&
        Date.parse(one.metadata.updatedAt) - returnedMs > alertLimits.stableMs,
    );
    return nowMs - returnedMs < alertLimits.dependentRecoveryMs && !hasFailedSince;
  });
}
