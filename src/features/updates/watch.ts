// The leader's loop that checks each app for newer images once a day, and begins the updates of services with
// `update: auto`.
//
// W1. The services of an app are checked together, since images that share a version move together or not at
//     all.
// W2. `auto` never tries an image twice: neither one that has failed its trial, nor one that a stored
//     revision has run. So an undo is not reversed by the next automatic update.
// W3. If the policy has a schedule, the check and the update follow its ticks.

import { groupBy } from '../../lib/group-by.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import { scopeOfApp } from '../../model/holds/hold.ts';
import { isAttempt } from '../../model/jobs/jobs.ts';
import { withZone } from '../../model/jobs/schedule.ts';
import type { Service } from '../../model/objects.ts';
import { partsOfImage, activeUpdate } from '../../model/services/updates.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import { type Rows, rowsOf } from '../../server/state/rows.ts';
import { tickAfter } from '../volume-backups/schedules.ts';
import type { CheckParts, RegistryChecks } from './checks.ts';
import { updateLimits } from './limits.ts';
import type { UpdateTarget } from './schema.ts';
import { appIn, currentRevision, updateMode, obstacleToUpdate, whyNotUpdatable } from './state/facts.ts';
import { replicasLeft } from './state/replicas.ts';
import {
  followsTag,
  imageOf,
  leftBehind,
  repositoryOf,
  tagOf,
  type VersionGroup,
  versionGroups,
} from './state/shared-versions.ts';
import { obstacleToAutomatic } from './trial-plan.ts';

interface WatchParts extends Pick<CheckParts, 'view' | 'propose' | 'clock'> {
  readonly checks: Pick<RegistryChecks, 'check'>;
  readonly random: () => number;
  readonly newId: () => string;
  readonly onError: (error: unknown) => void;
}

/**
 * Whether its registry is asked without a request. It must have run, or there is nothing to compare with. Podman lists the digests of
 * local builds under `localhost/`, which is no registry.
 */
export const isWatched = (rows: Rows, service: Service): boolean =>
  service.spec.image !== undefined &&
  updateMode(rows, service) !== 'off' &&
  whyNotUpdatable(rows, service) === undefined &&
  currentRevision(rows, service)?.image?.digests.some((one) => !one.startsWith('localhost/')) === true;

export class UpdateWatch extends LeaderLoop {
  readonly #parts: WatchParts;
  /** By app. `atMs` is of the wall clock, like the ticks. */
  #checks = new Map<string, { readonly dueMs: number; readonly atMs: number }>();
  /** The apps whose checks are in flight. */
  readonly #checking = new Set<string>();
  #lookMs = 0;

  constructor(parts: WatchParts) {
    super(parts.onError);
    this.#parts = parts;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, clock, random, propose, newId } = this.#parts;
    if (clock.monotonicMs() < this.#lookMs) return undefined;
    this.#lookMs = clock.monotonicMs() + updateLimits.lookMs;
    const rows = rowsOf(view);
    const apps = groupBy(
      rows.all('service').filter((one) => isWatched(rows, one)),
      appNameOf,
    );
    const first = { atMs: clock.wallMs() - updateLimits.windowMs };
    const dueMs = (): number => clock.monotonicMs() + updateLimits.firstCheckMs * (1 + random());
    this.#checks = new Map(
      [...apps.keys()].map((name) => [name, this.#checks.get(name) ?? { ...first, dueMs: dueMs() }]),
    );
    for (const [name, services] of apps) {
      if (services.some(activeUpdate) || this.#checking.has(name)) continue;
      if (this.#isDue(name, services)) {
        if (this.#checking.size >= updateLimits.checkedAppsMax) continue;
        return async () => void this.attempt(() => this.#check(term, name, services));
      }
      const app = services.some((one) => one.status.update?.available) ? appIn(rows, name) : undefined;
      const targets = app === undefined ? [] : automaticTargets(rows, app, clock.wallMs());
      if (targets.length > 0)
        return () => propose(term, { kind: 'update.start', id: newId(), name, targets });
    }
    return undefined;
  }

  #isDue(app: string, services: readonly Service[]): boolean {
    const { clock } = this.#parts;
    const { dueMs = 0, atMs = 0 } = this.#checks.get(app) ?? {};
    const hasTicked = (one: Service): boolean => (nextTickOf(one, atMs) ?? Infinity) <= clock.wallMs(); // W3
    return clock.monotonicMs() >= dueMs || services.some(hasTicked);
  }

  /** Checks all services of the app together (W1), and plans their next check. */
  async #check(term: number, app: string, services: readonly Service[]): Promise<void> {
    const { checks, clock } = this.#parts;
    const planNext = (afterMs: number): unknown =>
      this.#checks.set(app, { dueMs: clock.monotonicMs() + afterMs, atMs: clock.wallMs() });
    planNext(updateLimits.checkRetryMs);
    this.#checking.add(app);
    const { findings } = await checks.check(term, services).finally(() => this.#checking.delete(app));
    if (findings.every(({ problem }) => problem === undefined)) planNext(updateLimits.checkEveryMs);
  }
}

/** Undefined without a schedule. */
const nextTickOf = ({ spec: { update }, status }: Service, fromMs: number): number | undefined =>
  update?.schedule === undefined
    ? undefined
    : tickAfter(withZone(update.schedule, status.timeZones?.['update']), fromMs);

/** Whether `auto` may apply the newer image of the service, once its schedule allows it. */
function mayApply(rows: Rows, app: AppMembers, service: Service, nowMs: number): boolean {
  const { metadata, spec, status } = service;
  const { available, rejected, result } = status.update ?? {};
  if (spec.update?.mode !== 'auto' || available === undefined || available.obstacle !== undefined)
    return false;
  const { tag, digest } = partsOfImage(available.image);
  if (!followsTag(app.services, service, tag)) return false;
  const ranDigest = rows
    .revisionsOf(metadata.name)
    .map(({ image }) => image?.digests.some((one) => one.endsWith(digest)) === true);
  // The image that runs may get the new tag of its group.
  const isRetagged = ranDigest.at(-1) === true && tag !== tagOf(service);
  const hasRunBefore = ranDigest.includes(true) && !isRetagged;
  const isBackingOff =
    result?.outcome === 'unchanged' && Math.abs(nowMs - Date.parse(result.time)) < updateLimits.retryMs;
  return !isBackingOff && !hasRunBefore && rejected !== available.image; // W2
}

/** The images of a group that are due now (W1). */
function dueTargets(
  rows: Rows,
  app: AppMembers,
  group: VersionGroup,
  nowMs: number,
): readonly UpdateTarget[] {
  const minuteMs = nowMs - (nowMs % 60_000); // Ticks are remembered by their start.
  const isTime = (one: Service): boolean => (nextTickOf(one, minuteMs - updateLimits.windowMs) ?? 0) <= nowMs; // W3
  const ready = group.filter((one) => mayApply(rows, app, one, nowMs));
  const targetsOf = (services: readonly Service[]): readonly UpdateTarget[] =>
    group.flatMap((member) => {
      const { image } =
        services.find((one) => imageOf(one) === imageOf(member))?.status.update?.available ?? {};
      if (image === undefined) return [];
      const { tag, digest } = partsOfImage(image);
      return { service: member.metadata.name, image: `${repositoryOf(member)}:${tag}@${digest}` };
    });
  const due = ready.filter(isTime);
  if (
    due.length === 0 ||
    group.some((one) => isWatched(rows, one) && one.status.update?.problem !== undefined)
  )
    return [];
  // A new version takes the whole group along, whichever schedule has ticked.
  return [targetsOf(due), targetsOf(ready)].find((targets) => leftBehind(group, targets).length === 0) ?? [];
}

/** The images that are due now. A running job postpones them. */
function automaticTargets(rows: Rows, app: AppMembers, nowMs: number): readonly UpdateTarget[] {
  const targets = versionGroups(app.services).flatMap((group) => dueTargets(rows, app, group, nowMs));
  if (targets.length === 0 || replicasLeft(rows, app).some(isAttempt)) return [];
  if (blockingHold('automaticUpdate', scopeOfApp(app, rows.all('volume'))) !== undefined) return [];
  const names = targets.map(({ service }) => service);
  return (obstacleToUpdate(rows, app, targets) ?? obstacleToAutomatic(app, names)) === undefined
    ? targets
    : [];
}
