// The progress of a rollout: which replicas are healthy, what blocks it, and whether it has missed its
// deadline. All of it is derived from the state and the clock, so the next leader continues it.
// P1. A new replica is healthy once it has been ready for `healthySeconds` on a ready node. If it replaces
//     nothing that served (in a first deployment, and after the rollout), it is healthy immediately. So is
//     one whose port stayed closed and that counts as ready because it ran for long enough: waiting longer
//     would show nothing.
// P2. A canary blocks the rollout until it has been ready for long enough, or a user promotes it. A revert
//     has no canary.
// P3. A rollout is late if a started replica is not ready, or one fits no node, `deadlineSeconds` after the
//     last progress: a replica started or became ready, or a user made a request. A pause and a healthy
//     canary do not count as delay. Nor does a download, pull or build while it advances, or a prepared
//     replica's wait for the old one to stop.
// P4. A new leader enforces no deadline until it has led for `limits.rolloutGraceMs`, because agents may
//     still have reports.
// P5. The clocks of leaders differ. A time that is in the future by this leader's clock counts as the moment
//     at which it became leader.
// P6. The log's time never goes back, so even this leader's own entries can be in its future, all with the same
//     time. So an event of a rollout counts from when this leader first saw it, if that is before its time.

import { limits } from '../../../lib/limits.ts';
import { rememberLast } from '../../../lib/remember-last.ts';
import type { Setback } from '../../../model/metadata.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { isLive, isReady, messageOfReplica } from '../../../model/services/replica.ts';
import { type RolloutRules, rolloutRules } from '../../../model/services/rollout-policy.ts';
import type { View } from '../../state/view.ts';
import { quoting } from './setbacks.ts';
import { currentOf, isSettled, type Slot } from './slots.ts';

export interface RolloutProgress {
  readonly rules: RolloutRules;
  /** The row of the current revision. Undefined in a state that predates stored revisions. */
  readonly revision: RevisionRow | undefined;
  /** The current revision has completed once: later changes of its replicas do not concern the rollout. */
  readonly isOver: boolean;
  readonly isHealthy: (replica: Assignment) => boolean;
  /** The canary has not passed yet: only its number of replicas is replaced. */
  readonly isCanary: boolean;
  /** Why no further replica is replaced. `proven`: the canary has been ready for long enough. */
  readonly hold: 'paused' | 'canary' | 'proven' | undefined;
  /** Why it is late, in one sentence, with a replica's own message. */
  readonly delay: Setback | undefined;
  /** When to evaluate again even if the state is unchanged, in milliseconds since 1970. */
  readonly requeueAtMs: number | undefined;
  readonly timeOf: TimeOf;
}

/** P6. By service and event: when this leader first saw it, in milliseconds since 1970. */
export type Sightings = Map<string, ReadonlyMap<string, number>>;

interface ProgressInput {
  readonly service: Service;
  readonly slots: readonly Slot[];
  readonly view: Pick<View, 'level' | 'nodes' | 'revisionsOf'>;
  /** Milliseconds since 1970. */
  readonly wallMs: number;
  /** When this peer became the leader, in milliseconds since 1970. */
  readonly ledSinceMs: number;
  readonly sightings: Sightings;
}

/** Parses a timestamp to milliseconds since 1970 (P5). Returns 0 without one. */
type TimeOf = (text: string | undefined) => number;

/** Like {@link TimeOf}, by P6. `event` tells apart those with the same timestamp. */
type TimeOfEvent = (event: string, text: string | undefined) => number;

/** Cached, because replicas placed by one entry share their timestamp. */
const parseTime = rememberLast(Date.parse);

export function progressOf(input: ProgressInput): RolloutProgress {
  const { service, slots, view, wallMs, ledSinceMs } = input;
  const { metadata, spec, status } = service;
  const current = currentOf(slots);
  const rules = rolloutRules(spec, {
    hasImageCheck: current.some(hasImageCheck),
    isFromGit: service.status.commit !== undefined,
  });
  const timeOf: TimeOf = (text) => {
    const timeMs = text === undefined ? 0 : parseTime(text);
    if (timeMs <= wallMs) return timeMs;
    return ledSinceMs <= wallMs ? ledSinceMs : 0; // P5; if that is also in the future, its own clock was set back
  };
  const timeOfEvent = eventTimer(input);
  const readySinceMs = ({ metadata, status: { readySince } }: Assignment): number =>
    timeOfEvent(`${metadata.name} ready`, readySince);
  const revisions = view.revisionsOf(metadata.name).filter((row) => row.serviceUid === metadata.uid);
  const revision = revisions.find((row) => row.revision === status.revision);
  const isOver = revision === undefined || revision.result === 'complete';
  const hasServed = revisions.some((row) => row.revision < status.revision && row.result === 'complete');
  const isReplacing = !isOver && hasServed;
  /** A replica is healthy `healthySeconds` after it became ready, unless waiting would show nothing (P1). */
  const healthySinceMs = (one: Assignment): number => {
    const isProven = (!isReplacing && one.spec.replaces === undefined) || hasClosedPort(one);
    return readySinceMs(one) + (isProven ? 0 : rules.healthySeconds * 1_000);
  };

  const isHealthy = (one: Assignment): boolean => {
    if (!isReady(one) || (isOver && one.spec.replaces === undefined)) return isSettled(one);
    const isNodeReady = view.nodes.get(one.spec.node)?.status.state === 'ready';
    return isNodeReady && healthySinceMs(one) <= wallMs;
  };
  const times = current.filter(isReady).map(healthySinceMs);

  const asked = status.rollout;
  const isCanary =
    rules.canary !== undefined && !isOver && asked?.promoted !== true && revision.reverts === undefined; // P2
  const canary = isCanary ? canaryOf(slots, { rules, isHealthy, wallMs, readySinceMs }) : undefined;
  if (canary?.provenMs !== undefined) times.push(canary.provenMs);
  const hold = !isOver && asked?.paused === true ? 'paused' : canary?.hold;

  const isDone = slots.every((slot) => slot.current && isHealthy(slot.current) && !slot.old.some(isLive));
  const mayBeLate =
    !isOver && !isDone && hold !== 'paused' && (hold === undefined || !current.every(isReady));
  let delay: Setback | undefined;
  if (mayBeLate && Number.isFinite(rules.deadlineSeconds)) {
    const progressMs = lastProgressMs(service, current, { revision, healthySinceMs, wallMs, timeOfEvent });
    const dueMs = Math.max(
      progressMs + rules.deadlineSeconds * 1_000, // P3
      ledSinceMs + limits.rolloutGraceMs, // P4
    );
    if (dueMs <= wallMs) delay = delayOf(service, current, rules, view);
    else times.push(dueMs);
  }
  const next = Math.min(...times.filter((timeMs) => timeMs > wallMs));
  const requeueAtMs = Number.isFinite(next) ? next : undefined;
  return { rules, revision, isOver, isHealthy, isCanary, hold, delay, requeueAtMs, timeOf };
}

/** P6. It forgets the events that it is not asked for, so one that recurs counts again. */
function eventTimer({ service: { metadata }, sightings, wallMs }: ProgressInput): TimeOfEvent {
  const before = sightings.get(metadata.name);
  const seen = new Map<string, number>();
  sightings.delete(metadata.name);
  return (event, text) => {
    const timeMs = text === undefined ? 0 : parseTime(text);
    const key = `${event} ${text}`;
    const seenMs = Math.min(before?.get(key) ?? wallMs, wallMs);
    if (timeMs <= seenMs) return timeMs;
    sightings.set(metadata.name, seen.set(key, seenMs));
    return seenMs;
  };
}

const hasImageCheck = ({ spec, status }: Assignment): boolean =>
  status.image?.hasCheck === true && (spec.health?.ready ?? spec.health?.live) === undefined;

/** P1. Whether the replica became ready only by timeout, because its port stayed closed. */
function hasClosedPort(one: Assignment): boolean {
  const { metadata, spec, status } = one;
  if (spec.health?.ready !== undefined || hasImageCheck(one) || spec.workload.ports.length === 0)
    return false;
  return Date.parse(status.readySince ?? '') - Date.parse(metadata.createdAt) >= limits.closedPortMs;
}

/** P2; undefined while the canary lacks replicas, or no replica is left to hold back. */
function canaryOf(
  slots: readonly Slot[],
  {
    rules,
    isHealthy,
    wallMs,
    readySinceMs,
  }: Pick<RolloutProgress, 'rules' | 'isHealthy'> &
    Pick<ProgressInput, 'wallMs'> & { readonly readySinceMs: (replica: Assignment) => number },
): { readonly hold: 'canary' | 'proven'; readonly provenMs?: number } | undefined {
  const { replicas = 0, seconds } = rules.canary ?? {};
  const tried = currentOf(slots);
  const isLastStep = !slots.some((slot) => slot.current === undefined && slot.old.some(isLive));
  if (isLastStep || tried.length < replicas) return undefined;
  if (seconds === undefined || !tried.every(isHealthy)) return { hold: 'canary' };
  const provenMs = Math.max(...tried.map(readySinceMs)) + seconds * 1_000;
  return { hold: provenMs <= wallMs ? 'proven' : 'canary', provenMs };
}

function lastProgressMs(
  { status }: Service,
  current: readonly Assignment[],
  {
    revision,
    healthySinceMs,
    wallMs,
    timeOfEvent,
  }: {
    readonly revision: RevisionRow | undefined;
    readonly healthySinceMs: (replica: Assignment) => number;
    readonly wallMs: number;
    readonly timeOfEvent: TimeOfEvent;
  },
): number {
  const started = current.map(({ metadata }) => timeOfEvent(`${metadata.name} created`, metadata.createdAt));
  const ready = current.filter(isReady).map((one) => Math.min(wallMs, healthySinceMs(one)));
  const asked = [revision?.time, status.rollout?.since].map((time) =>
    timeOfEvent(`revision ${status.revision}`, time),
  );
  const prepared = current.map(({ metadata, spec, status: { preparation, progressAt } }) =>
    preparation === 'progressing'
      ? wallMs
      : timeOfEvent(`${metadata.name} ${spec.held ? 'prepared' : 'released'}`, progressAt),
  );
  return Math.max(...started, ...prepared, ...ready, ...asked);
}

function delayOf(
  { status }: Service,
  current: readonly Assignment[],
  { deadlineSeconds }: RolloutRules,
  view: Pick<View, 'level'>,
): Setback | undefined {
  const waiting = current.find((one) => !isSettled(one) && one.status.preparation !== 'done');
  if (waiting !== undefined) {
    const { index, node } = waiting.spec;
    const what = `replica ${index} on ${node} was not ready within ${deadlineSeconds} s`;
    return quoting(what, { reason: waiting.status.reason, message: messageOfReplica(waiting) }, view);
  }
  const placed = status.conditions.find(({ type }) => type === 'Placed');
  return placed?.status === 'False'
    ? { message: `no replica was replaced within ${deadlineSeconds} s: ${placed.message}` }
    : undefined;
}
