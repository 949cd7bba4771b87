// Revisions: every version of what a service runs, with its author and its result.
// R1. `status.revision` and a service's newest row advance together, in one entry, with the Progressing
//     condition, which from then on refers to the new revision. The rollout replaces replicas of older ones.
// R2. The last `limits.revisionsMax` rows of a service are kept, and are deleted with it.
// R3. A complete rollout stays complete, whatever its replicas do later; a failed one may still complete; one
//     that another revision overtook is superseded.
// R4. The row of the current revision has the spec that was last requested in it, including labels, placement
//     and replicas.
// R5. The last good revision is also kept, however many have failed since: a failed
//     rollout reverts to it. So are those that the undo of a recent change of the image needs.
// R6. A revision that a failed rollout restored is marked as such until a user applies the same spec, or
//     changes it.
// R7. A later revision wakes a sleeping service: only a replica can show whether the revision works.
// R8. A revision includes its settings and imported secrets (kept-values.ts). Other values are another
//     version, which an undo takes back.

import { limits } from '../../../lib/limits.ts';
import { type Commit, commitVariables } from '../../../model/commit.ts';
import { listingOf } from '../../../model/network/proxy-labels.ts';
import type { Service, ServiceSpec, Workload } from '../../../model/objects.ts';
import type { KeptValues, RevisionRow } from '../../../model/records.ts';
import { indexesOf } from '../../../model/scheduling/every-node.ts';
import { withStopFirst } from '../../../model/services/compose-defaults.ts';
import { rowsForWayBack } from '../../../model/services/image-changes.ts';
import { originsOf, withCurrentFiles } from '../../../model/services/mounted-files.ts';
import { progressingType, resultOf, rollingOut } from '../../../model/services/progress.ts';
import { type ReplacedImages, replacedImagesOf } from '../../../model/services/replaced-images.ts';
import { workloadOf } from '../../../model/services/replica.ts';
import { isGood } from '../../../model/services/revert.ts';
import type { Origin } from '../../../model/services/site-schema.ts';
import { isAsleep } from '../../../model/services/sleep.ts';
import { withoutStopMark } from '../../../model/services/stop-signal.ts';
import { withConditions } from '../conditions.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { retryDependents, statusInApp } from './app.ts';
import { bindRunning } from './binding.ts';
import { withCommit } from './commit.ts';
import { recordScaling } from './event.ts';
import { settleRevision } from './hooks.ts';
import { pinOutgoing } from './image-pin.ts';
import { imageForRestart, type InheritedImage } from './inherited-image.ts';
import { changedValues, keepSettings, keptFor, keptWithout } from './kept-values.ts';
import { findPushed, withPushed } from './stored-images.ts';
import { inheritedReplacements, withoutFindings } from './updated-image.ts';
import { workloadNow } from './uses.ts';

/**
 * Writes `service` and begins its revision `revision`. `repeats`: the earlier revision whose workload it runs
 * again. `reverts`: the revision whose rollout failed. `level`: the feature level whose defaults apply.
 * `image`, `pushed` and `kept`: the pin, the pushed image and the values that it inherits. `replaced`: if an update has chosen its image.
 */
export function beginRevision(
  overlay: Overlay,
  service: Service,
  {
    revision,
    commit,
    repeats,
    reverts,
    level = overlay.level,
    image,
    pushed = (image ?? reverts) === undefined
      ? findPushed(overlay, service.spec.image)?.spec.variants
      : undefined,
    pullsImage,
    followsTag,
    kept: inherited,
    replaced,
  }: InheritedImage & {
    readonly revision: number;
    readonly commit: Commit | undefined;
    readonly repeats?: number;
    readonly reverts?: number;
    readonly level?: number;
    readonly kept?: KeptValues | undefined;
    readonly replaced?: ReplacedImages | undefined;
  },
): void {
  const { metadata } = service;
  keepFollowedFiles(overlay, metadata.name);
  const wakes = revision > 1 && isAsleep(service.spec); // R7
  const isRepeated = revision > 1 && (repeats ?? pullsImage) !== undefined;
  const asked =
    isRepeated && predatesLevel4(overlay, service, repeats) ? withStopFirst(service) : service.spec;
  const spec = wakes ? { ...asked, replicas: 1 } : asked;
  if (wakes) recordScaling(overlay, service, 1, `revision ${revision} is rolled out`);
  const hasSameImage =
    pullsImage !== true && overlay.revisionsOf(metadata.name).at(-1)?.spec.image === spec.image;
  const found = hasSameImage ? service.status : withoutFindings(service.status);
  const {
    rollout: _rollout,
    fallback: _fallback,
    ...status
  } = statusInApp(overlay, spec.app, withCommit(found, commit));
  const conditions = withConditions(status.conditions, [rollingOut(revision)], overlay.time);
  overlay.put('service', {
    ...service,
    spec,
    status: { ...withPushed(status, pushed), revision, conditions },
  }); // R1
  bindRunning(overlay, service);
  retryDependents(overlay, service);
  keepSettings(overlay, metadata.name); // R8
  const kept = keptFor(inherited, spec);
  const outgoing = overlay.revisionsOf(metadata.name).at(-1);
  const changed = changedValues(overlay, outgoing, { spec, ...(kept !== undefined && { kept }) });
  const updated = replacedImagesOf(
    replaced?.updatedFrom === undefined
      ? inheritedReplacements(overlay, service, repeats !== undefined)
      : replaced,
  );
  const byDeveloper = overlay.level >= 6 && isByDeveloper(overlay, service, replaced !== undefined);
  if (outgoing !== undefined) pinOutgoing(overlay, outgoing);
  evictOldest(overlay, metadata.name);
  for (const row of overlay.revisionsOf(metadata.name)) {
    if (row.result === 'progressing') overlay.putRevision({ ...row, result: 'superseded' }); // R3
  }
  overlay.putRevision({
    kind: 'Revision',
    service: metadata.name,
    serviceUid: metadata.uid,
    revision,
    index: overlay.index,
    time: overlay.time,
    actor: overlay.actor,
    ...(byDeveloper && { byDeveloper }),
    spec: withoutStopped(spec),
    labels: metadata.labels,
    result: 'progressing',
    ...(repeats !== undefined && { repeats }),
    ...(reverts !== undefined && { reverts }),
    ...(level >= 3 && { level }), // A revert repeats the level of its target, and rows below level 3 name none.
    ...(commit !== undefined && { commit }),
    ...(image !== undefined && { image: { ...image, isInherited: true } }),
    ...(pushed !== undefined && { pushed }),
    ...(pullsImage !== undefined && { pullsImage }),
    ...(followsTag !== undefined && { followsTag }),
    ...(kept !== undefined && { kept }),
    ...(changed.length > 0 && { changedValues: changed }),
    ...updated,
  });
}

/** M6 of mounted-files.ts. Call it before the service is written. */
function keepFollowedFiles(overlay: Overlay, name: string): void {
  const service = overlay.get('service', name);
  const row = service && currentOf(overlay, service);
  if (service === undefined || row === undefined) return;
  const followed = originsOf(service, row.spec).filter(({ current }) => current !== undefined);
  if (followed.length > 0) overlay.putRevision({ ...row, followed });
}

const placeOf = (one: Origin): readonly string[] => [one.target, one.node, one.link ?? one.path];

type Followed = Pick<RevisionRow, 'spec' | 'followed'>;

/** M6. The spec of `target` with the files that it had last, except where `service` still follows their origin. */
export function withLastFiles(service: Service, target: Followed): ServiceSpec {
  const live = originsOf(service, target.spec).map(placeOf);
  const origins = target.followed?.filter((one) => !live.some((place) => same(place, placeOf(one))));
  return withCurrentFiles({ status: { site: { origins } } }, target.spec);
}

/** Likewise. But if the service has exactly those files, the user has only started an edit, and wants the files from before it. */
export function withEarlierFiles(service: Service, target: Followed): ServiceSpec {
  const spec = withLastFiles(service, target);
  return hasSameRevision(service.spec, spec) ? target.spec : spec;
}

const listed = ({ container, env }: ServiceSpec): object => listingOf(container?.labels ?? {}, env);

/** Whether a developer has chosen the labels for proxies, or the image, which may have its own. A restart, an undo or an update keeps that. */
function isByDeveloper(overlay: Overlay, { metadata, spec }: Service, isUpdate: boolean): boolean {
  const source = overlay
    .revisionsOf(metadata.name)
    .findLast((row) => (isUpdate || row.spec.image === spec.image) && same(listed(row.spec), listed(spec)));
  return (
    spec.runtime === 'container' && (source === undefined ? overlay.byDeveloper : source.byDeveloper === true)
  );
}

/** `spec` without `stopped`, which an undo never changes (S1 of stopping.ts). */
function withoutStopped({ stopped: _stopped, ...spec }: ServiceSpec): ServiceSpec {
  return spec;
}

/** R2, R5: leaves space for one more. */
function evictOldest(overlay: Overlay, service: string): void {
  const kept = overlay.revisionsOf(service);
  const spared = new Set([kept.findLast(isGood), ...rowsForWayBack(kept, overlay.time)]);
  const excess = Math.max(0, kept.length + 1 - limits.revisionsMax);
  for (const row of kept.filter((one) => !spared.has(one)).slice(0, excess)) overlay.deleteRevision(row);
}

/**
 * A new revision with the same workload: every replica is replaced. `pullsImage`: it pulls and resolves its
 * tag again, which makes it a version of its own for an undo.
 */
export function repeatRevision(overlay: Overlay, service: Service, pullsImage?: true): void {
  const row = currentOf(overlay, service);
  beginRevision(
    overlay,
    { ...service, spec: withStopMark(service.spec, row) },
    {
      revision: service.status.revision + 1,
      commit: service.status.commit,
      kept: row?.kept,
      ...(pullsImage === true
        ? { pullsImage }
        : { repeats: originOf(overlay, service), ...imageForRestart(overlay, row) }),
    },
  );
}

/** R8. A new revision with the same program and image, and with the current values apart from those in `kept`. */
export function reviseValues(
  overlay: Overlay,
  service: Service,
  {
    kept,
    commit = service.status.commit,
  }: { readonly kept: KeptValues | undefined; readonly commit?: Commit | undefined },
): void {
  const row = currentOf(overlay, service);
  beginRevision(
    overlay,
    { ...service, spec: withStopMark(service.spec, row) },
    { revision: service.status.revision + 1, commit, kept, ...imageForRestart(overlay, row) },
  );
}

/** R8. A new revision that differs only in the current value of one setting or secret. */
export function rollOutValue(overlay: Overlay, service: Service, list: keyof KeptValues, name: string): void {
  const spec = predatesLevel4(overlay, service) ? withStopFirst(service) : service.spec;
  reviseValues(
    overlay,
    { ...service, spec },
    { kept: keptWithout(currentOf(overlay, service)?.kept, list, name) },
  );
}

/** `spec` for a new revision that repeats `row`. */
export const withStopMark = (
  spec: ServiceSpec,
  row: Pick<RevisionRow, 'overridesImageSignal'> | undefined,
): ServiceSpec =>
  row?.overridesImageSignal === true ? { ...spec, stop: { ...spec.stop, overridesImage: true } } : spec;

/**
 * `spec` as the current revision of `service` would store it. A revision from below level 3 always sends
 * SIGTERM, so the mark of stop-signal.ts does not count as a change. Its row keeps the mark for the revisions
 * that repeat it.
 */
export function absorbStopMark(overlay: Overlay, service: Service, spec: ServiceSpec): ServiceSpec {
  const row = currentOf(overlay, service);
  if (spec.image === undefined || row?.level !== undefined) return spec;
  const unmarked = withoutStopMark(spec);
  if (!hasSameRevision(service.spec, unmarked)) return spec;
  if (row === undefined) return unmarked;
  const { overridesImageSignal, ...rest } = row;
  if (overridesImageSignal !== spec.stop.overridesImage) {
    overlay.putRevision(overridesImageSignal === true ? rest : { ...rest, overridesImageSignal: true });
  }
  return unmarked;
}

/** Whether a change from `before` to `after` needs no new revision. */
export const hasSameRevision = (before: ServiceSpec, after: ServiceSpec): boolean =>
  before.placement.gpus === after.placement.gpus && same(workloadOf(before), workloadOf(after));

/** The revision that first had the spec that `service` runs, so that two undos go back two versions. */
function originOf(overlay: Overlay, service: Service): number {
  return currentOf(overlay, service)?.repeats ?? service.status.revision;
}

/** Whether the spec of the revision `origin` is from before level 4. */
export function predatesLevel4(
  overlay: Overlay,
  service: Service,
  origin = originOf(overlay, service),
): boolean {
  const row = overlay.revisionsOf(service.metadata.name).find(({ revision }) => revision >= origin);
  return (row?.level ?? 0) < 4;
}

/** R4. `service` must be the row that was just written. */
export function syncCurrentRevision(overlay: Overlay, service: Service): void {
  const row = currentOf(overlay, service);
  if (row !== undefined)
    overlay.putRevision({ ...row, spec: withoutStopped(service.spec), labels: service.metadata.labels });
  acceptRevert(overlay, service);
}

/** R6. `service` must be the row that was just written. */
export function acceptRevert(overlay: Overlay, service: Service): void {
  const row = currentOf(overlay, service);
  if (row?.reverts === undefined) return;
  const { reverts: _reverts, ...rest } = row;
  overlay.putRevision(rest);
  const conditions = withConditions(
    service.status.conditions,
    [rollingOut(service.status.revision)],
    overlay.time,
  );
  overlay.put('service', { ...service, status: { ...service.status, conditions } });
}

/** R3. `service` must be the row that was just written, with its new conditions. */
export function recordRolloutResult(overlay: Overlay, service: Service): void {
  const row = currentOf(overlay, service);
  const result = resultOf(service.status.conditions);
  if (row === undefined || result === undefined || row.result === 'complete') return;
  const { message: _message, ...rest } = row;
  const progressing = service.status.conditions.find(({ type }) => type === progressingType);
  const message = result === 'failed' && progressing !== undefined && progressing.message;
  const isUntried = result === 'complete' && indexesOf(service).length === 0;
  const after = { ...rest, result, ...(message !== false && { message }), ...(isUntried && { isUntried }) };
  if (result === row.result) return overlay.putRevision(after);
  const withHookRun = settleRevision(overlay, service, after);
  if (withHookRun !== service) overlay.put('service', withHookRun);
}

export function dropRevisions(overlay: Overlay, service: Service): void {
  for (const row of overlay.revisionsOf(service.metadata.name)) overlay.deleteRevision(row);
}

/** The workload of the current revision of `service`. */
export function currentWorkload(overlay: Overlay, service: Service): Workload {
  const { level, kept } = currentOf(overlay, service) ?? {};
  const workload = workloadNow(overlay, service.spec, kept);
  const env = { ...workload.env, ...commitVariables(service.status.commit) };
  return { ...workload, env, ...(level !== undefined && { level }) };
}

/** Undefined in a restored state that predates stored revisions. */
export function currentOf(overlay: Overlay, { metadata, status }: Service): RevisionRow | undefined {
  return overlay.revisionsOf(metadata.name).find(({ revision }) => revision === status.revision);
}
