// Summarises a service as one word, and one line about its problem or what it waits for.

import { holdOfService, holdOfVolume, isSuspending, type OperationHold } from '../../model/holds/hold.ts';
import type { Assignment, Service, Volume } from '../../model/objects.ts';
import { spreadWarning } from '../../model/scheduling/spread.ts';
import { dependencyFailed, dependencyMissing } from '../../model/services/dependencies.ts';
import { isExternalModel } from '../../model/services/models.ts';
import { awaitingSwap } from '../../model/services/models.ts';
import { conditionOf, isRevert, progressingType } from '../../model/services/progress.ts';
import { isEnded, isLive, isReady, isUnknown, isDetected } from '../../model/services/replica.ts';
import { isAsleep, sleepText } from '../../model/services/sleep.ts';
import {
  type Failure,
  failureLine,
  failureOf,
  isExit,
  isRestarted,
  quotedFailure,
} from '../explain/failure.ts';
import type { Tone } from './cells.ts';
import { type State, stateTones } from './states.ts';
import type { World } from './world.ts';

export interface ServiceState {
  readonly word: State;
  readonly tone: Tone;
  readonly why: string;
  readonly failure?: Failure;
  /** The replica that `why` is about. */
  readonly replica?: Assignment | undefined;
}

/** The words for a rollout that is waiting by design. */
const heldWords: Readonly<Record<string, State>> = {
  [dependencyMissing]: 'waiting',
  [awaitingSwap]: 'waiting',
  Paused: 'paused',
  Canary: 'canary',
};

const state = (word: State, why = ''): ServiceState => ({ word, tone: stateTones[word], why });

const failing = (word: State, failure: Failure): ServiceState => ({
  ...state(word, failureLine(failure)),
  failure,
});

export const stateIn = (world: World, service: Service): ServiceState =>
  serviceState(
    service,
    world.assignmentsOfService(service.metadata.name),
    stoppingOperation(service, world.objects.Volume.values(), (name) => world.services.get(name)),
  );

/** The move, restore or import that has stopped `service`, which uses its volume or is in an app that does. */
export function stoppingOperation(
  { metadata, spec: { app } }: Service,
  volumes: Iterable<Volume>,
  serviceOf: (name: string) => Service | undefined,
): OperationHold | undefined {
  const concerns = (name: string): boolean =>
    name === metadata.name || (app !== undefined && serviceOf(name)?.spec.app === app);
  for (const volume of volumes) {
    const [hold, { usedBy, operation }] = [holdOfVolume(volume), volume.status];
    if (!isSuspending(hold)) continue;
    const isConverted = app !== undefined && operation?.conversion?.app === app;
    const changesVersion = operation?.version?.changes.some(({ name }) => name === metadata.name);
    if (isConverted || changesVersion === true || usedBy.some(concerns)) return hold;
  }
  return undefined;
}

/** Without `replicas`, it reports only what the conditions show. */
export function serviceState(
  service: Service,
  replicas: readonly Assignment[],
  operation?: OperationHold,
): ServiceState {
  if (service.spec.stopped === true) return state(service.status.running === 0 ? 'stopped' : 'stopping');
  const hold = holdOfService(service);
  if (isSuspending(hold)) return state('updating', `it waits for ${hold?.title}`);
  if (operation !== undefined) return state('waiting', `it waits for ${operation.title}`);
  if (isExternalModel(service.spec)) return state('external');
  // A failure of an earlier revision is outdated by the rollout that replaces it, unless that is waiting.
  const isHeld = (conditionOf(service, progressingType)?.reason ?? '') in heldWords;
  const own = replicas.filter(
    ({ spec }) =>
      spec.serviceUid === service.metadata.uid &&
      spec.trial === undefined &&
      (isHeld || spec.revision === service.status.revision),
  );
  return own.map(replicaTrouble).find(Boolean) ?? rolloutTrouble(service, own) ?? progressOf(service, own);
}

/** Undefined unless the replica should run and fails. */
export function replicaTrouble(replica: Assignment): ServiceState | undefined {
  const { spec, status } = replica;
  const isFailing =
    status.state === 'failed' || isDetected(status.reason) || isRestarted(replica) || isUnknown(replica);
  if (spec.desired !== 'running' || !isFailing) return undefined;
  if (status.state === 'lost' && !isUnknown(replica)) return undefined;
  const failure = failureOf(replica);
  const word = isUnknown(replica) ? 'unknown' : isEnded(replica) ? 'failed' : wordOf(failure);
  return { ...failing(word, failure), replica };
}

function wordOf(failure: Failure): State {
  if (failure.reason === 'NOT_READY') return 'unready';
  return isExit(failure) || isDetected(failure.reason) ? 'crashing' : 'failed';
}

function rolloutTrouble(service: Service, replicas: readonly Assignment[]): ServiceState | undefined {
  const placed = conditionOf(service, 'Placed');
  if (placed?.status === 'False') return state('unplaced', quotedFailure(placed).text);
  const progress = conditionOf(service, progressingType);
  if (progress?.status !== 'False') return undefined;
  if (progress.reason === dependencyFailed) return state('blocked', progress.message);
  const failure = quotedFailure(progress);
  if (!isRevert(progress)) {
    const replica = replicas.find((one) => isLive(one) && !isReady(one));
    return { ...failing(wordOf(failure), failure), replica };
  }
  // A revert stays until the next apply, so it must not hide a later outage.
  const isOutage = progress.reason === 'Reverted' && conditionOf(service, 'Available')?.status === 'False';
  return isOutage ? undefined : failing('reverted', failure);
}

function progressOf(service: Service, replicas: readonly Assignment[]): ServiceState {
  const { spec, status } = service;
  const { desired, ready, running } = status;
  const progress = conditionOf(service, progressingType);
  const available = conditionOf(service, 'Available');
  const held = heldWords[progress?.reason ?? ''];
  if (held !== undefined) return state(held, progress?.message);
  if (isAsleep(spec) && spec.model !== undefined && ready > 0)
    return state('sleeping', 'it stops after its requests in flight; new requests wait');
  if (isAsleep(spec)) return state('sleeping', sleepText(spec));
  if (available?.reason === 'ReplicasCompleted') return state('completed', available.message);
  const isShort = available?.status === 'False';
  if (!isShort && ready >= desired && running <= desired) {
    if (desired > 0) return state('ready', spreadWarning(status.conditions));
    return state('off', spec.everyNode === true ? 'no node is eligible' : '');
  }
  const wasComplete = progress?.reason === 'Complete' || progress?.reason === 'Reverted';
  const word = !isShort ? 'updating' : wasComplete ? (ready > 0 ? 'degraded' : 'down') : 'starting';
  const replica = replicas.find((one) => isLive(one) && !isReady(one) && failureOf(one).text !== '');
  if (replica !== undefined) return { ...failing(word, failureOf(replica)), replica };
  return state(word, wasComplete && isShort ? `${ready} of ${desired} ready` : '');
}
