// Queries about an app that apply and the controllers of updates share: its volumes, whether it may be
// updated, and whether it could be rolled back. Pure.

import { appNamed, appNameOf, type AppMembers, volumesOfApp } from '../../../model/apps.ts';
import { obstacleInHolds } from '../../../model/holds/admission.ts';
import { scopeOfApp } from '../../../model/holds/hold.ts';
import type { Assignment, Service, Volume } from '../../../model/objects.ts';
import { isOfPreview } from '../../../model/preview-mark.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { activeBindings } from '../../../model/services/binding.ts';
import { parseImageName } from '../../../model/services/image-name.ts';
import { isServing } from '../../../model/services/replica.ts';
import { isGood, originOf } from '../../../model/services/revert.ts';
import type { UpdatePolicy } from '../../../model/services/update-schema.ts';
import { partsOfImage, activeUpdate } from '../../../model/services/updates.ts';
import { sharesOf, unkeptDataOf } from '../../../model/services/written-data.ts';
import { usersOf } from '../../../model/volumes/operations.ts';
import { isCache, policyOf } from '../../../model/volumes/policy.ts';
import type { Rows } from '../../../server/state/rows.ts';
import type { UpdateTarget } from '../schema.ts';

export const appIn = (rows: Rows, name: string): AppMembers | undefined =>
  appNamed(name, [...rows.all('service'), ...rows.all('job')]);

export const currentRevision = (rows: Rows, { metadata }: Service): RevisionRow | undefined =>
  rows.revisionsOf(metadata.name).at(-1);

/**
 * The revision that goes with the present data, to which a failed update returns. An update may be the fix for a failed rollout: if that
 * has not run on the data (G2 of last-good.ts), this is the last good revision, which may still serve.
 */
export function workingRevision(rows: Rows, { metadata, status }: Service): number {
  const revisions = rows.revisionsOf(metadata.name);
  const good = revisions.findLast(isGood);
  if (good === undefined || (good.laterWriters ?? good.hasLaterImage) !== undefined) return status.revision;
  // Earlier levels have not recorded all that has run, and an undo may have brought earlier data.
  const leavesDataAlone = (row: RevisionRow): boolean =>
    row.result !== 'complete' && (row.level ?? 0) >= 5 && originOf(row) >= originOf(good);
  const later = revisions.filter(({ revision }) => revision > good.revision);
  return later.every(leavesDataAlone) ? good.revision : status.revision;
}

/** The last good revision, if a replica of it serves although a later one was rolled out. */
export function servingRevision(rows: Rows, { metadata: { name }, status }: Service): number | undefined {
  const revision = rows.revisionsOf(name).findLast(isGood)?.revision;
  const serves = (one: Assignment): boolean =>
    one.spec.revision === revision && isServing(one, rows.get('node', one.spec.node));
  const isEarlier = revision !== status.revision;
  return isEarlier && rows.assignmentsOfService(name).some(serves) ? revision : undefined;
}

/** The volumes of the app that have data. */
export const readyVolumes = (rows: Rows, app: AppMembers): readonly Volume[] =>
  volumesOfApp(app)
    .flatMap((name) => rows.get('volume', name) ?? [])
    .filter(({ status }) => status.phase === 'ready');

export const keepsBeforeRollout = ({ spec }: Volume): boolean => policyOf(spec).keepBeforeRollout > 0;

/** The `update` mode of the service. One from before level 4 defaults to `off` until its next revision. */
export function updateMode(rows: Rows, service: Service): UpdatePolicy['mode'] {
  if (isOfPreview(service)) return 'off';
  return service.spec.update?.mode ?? ((currentRevision(rows, service)?.level ?? 0) >= 4 ? 'notify' : 'off');
}

/** Why the image of the service cannot be updated from a registry, as a phrase that follows its name. */
export function whyNotUpdatable(rows: Rows, service: Service): string | undefined {
  const { image, container } = service.spec;
  const row = currentRevision(rows, service);
  if (image === undefined) return 'has no image from a registry';
  if (image.includes('@')) return 'names its image by a digest: change that in its file';
  if (row?.pushed !== undefined || container?.pull === 'never' || row?.image?.digests.length === 0)
    return 'runs an image that does not come from a registry';
  return undefined;
}

/** Why an update must not change the tag: a followed git repository decides it. */
export function whyTagStays(rows: Rows, service: Service, tag: string): string | undefined {
  const app = appNameOf(service);
  const isFollowed = service.status.commit !== undefined && rows.get('repository', app) !== undefined;
  return isFollowed && tag !== parseImageName(service.spec.image ?? '').version
    ? `its tag comes from the repository ${app}: commit ${tag} there`
    : undefined;
}

/** Why the update cannot begin now, with a hint. */
export function obstacleToUpdate(
  rows: Rows,
  app: AppMembers,
  targets: readonly UpdateTarget[],
): string | undefined {
  for (const { service: name, image } of targets) {
    const service = app.services.find(({ metadata }) => metadata.name === name);
    if (service === undefined) return `${name} is none of its services`;
    const { name: repository, tag } = partsOfImage(image);
    const unfit = whyNotUpdatable(rows, service);
    if (unfit !== undefined) return `${name} ${unfit}`;
    if (repository !== parseImageName(service.spec.image ?? '').name)
      return `${name} runs ${service.spec.image}, and an update stays in that repository`;
    if (service.spec.stopped === true) return `${name} is stopped: run \`orion start ${name}\``;
    const fixed = whyTagStays(rows, service, tag);
    if (fixed !== undefined) return fixed;
  }
  // An update may be the fix for a rollout that has failed.
  const unsettled = app.services.find((one) => {
    const { result } = currentRevision(rows, one) ?? {};
    const isFixed = result === 'failed' && targets.some(({ service }) => service === one.metadata.name);
    return one.spec.stopped !== true && result !== 'complete' && !isFixed;
  })?.metadata.name;
  if (unsettled !== undefined)
    return `the rollout of ${unsettled} is not complete: see \`orion rollout status ${unsettled}\``;
  return obstacleInVolumes(rows, app);
}

/** The operation on a volume of the app that keeps an update from stopping it. */
export function obstacleInVolumes(rows: Rows, app: AppMembers): string | undefined {
  const volumes = scopeOfApp(app, rows.all('volume')).volumes;
  return obstacleInHolds('update', { services: [], volumes });
}

/**
 * Whether the app has other services or revisions than its update expects, which ends the update (U5 of
 * ../schema.ts).
 */
export const wasChanged = ({ services }: AppMembers): boolean =>
  services.some(
    (one) =>
      activeUpdate(one)?.revision !== one.status.revision || activeUpdate(one)?.services !== services.length,
  );

/** The reasons why a rollback would miss some data of the app, or would also affect another app. */
export function rollbackGaps(rows: Rows, app: AppMembers): readonly string[] {
  const volumes = readyVolumes(rows, app);
  const unkept =
    rows.level < 6
      ? app.services.filter((one) => activeBindings(one).length + sharesOf(one.spec, rows.level).length > 0)
      : [...app.services, ...app.jobs].filter((one) => unkeptDataOf(one).length > 0);
  return [
    ...unkept.map(({ metadata }) => `${metadata.name} writes to data that is not in a volume`),
    ...volumes
      .filter((one) => !keepsBeforeRollout(one) && !isCache(one))
      .map(({ metadata }) => `the volume ${metadata.name} has keepBeforeRollout: 0`),
    ...usersOf(volumes, rows)
      .filter(({ metadata }) => metadata.owner !== app.name)
      .map(({ metadata }) => `${metadata.name} of another app uses its volumes`),
  ];
}

export const changedMessage = 'a service of the app was changed meanwhile';
