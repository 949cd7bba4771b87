// What apply and the controllers need to know about an app that is updated. Pure.

import { appNamed, appNameOf, type AppMembers, volumesOfApp } from '../../../model/apps.ts';
import { obstacleInHolds } from '../../../model/holds/admission.ts';
import { scopeOfApp } from '../../../model/holds/hold.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { isOfPreview } from '../../../model/preview-mark.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { activeBindings, sharedMountsOf } from '../../../model/services/binding.ts';
import { parseImageName } from '../../../model/services/image-name.ts';
import type { UpdatePolicy } from '../../../model/services/update-schema.ts';
import { partsOfImage, activeUpdate } from '../../../model/services/updates.ts';
import { usersOf } from '../../../model/volumes/operations.ts';
import { isCache, policyOf } from '../../../model/volumes/policy.ts';
import type { Rows } from '../../../server/state/rows.ts';
import type { UpdateTarget } from '../schema.ts';

export const appIn = (rows: Rows, name: string): AppMembers | undefined =>
  appNamed(name, [...rows.all('service'), ...rows.all('job')]);

export const currentRowOf = (rows: Rows, { metadata }: Service): RevisionRow | undefined =>
  rows.revisionsOf(metadata.name).at(-1);

/** Those that have data. */
export const volumesIn = (rows: Rows, app: AppMembers): readonly Volume[] =>
  volumesOfApp(app)
    .flatMap((name) => rows.get('volume', name) ?? [])
    .filter(({ status }) => status.phase === 'ready');

export const isKept = ({ spec }: Volume): boolean => policyOf(spec).keepBeforeRollout > 0;

/** A service from before level 4 is not checked until its next revision. */
export function modeOf(rows: Rows, service: Service): UpdatePolicy['mode'] {
  if (isOfPreview(service)) return 'off';
  return service.spec.update?.mode ?? ((currentRowOf(rows, service)?.level ?? 0) >= 4 ? 'notify' : 'off');
}

/** Why no registry has newer versions of its image. */
export function whyNotUpdatable(rows: Rows, service: Service): string | undefined {
  const { image, container } = service.spec;
  const row = currentRowOf(rows, service);
  if (image === undefined) return 'has no image from a registry';
  if (image.includes('@')) return 'names its image by a digest: change that in its file';
  if (row?.pushed !== undefined || container?.pull === 'never' || row?.image?.digests.length === 0)
    return 'runs an image that does not come from a registry';
  return undefined;
}

/** The file of a followed repository decides the tag. */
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
    const { result } = currentRowOf(rows, one) ?? {};
    const isFixed = result === 'failed' && targets.some(({ service }) => service === one.metadata.name);
    return one.spec.stopped !== true && result !== 'complete' && !isFixed;
  })?.metadata.name;
  if (unsettled !== undefined)
    return `the rollout of ${unsettled} is not complete: see \`orion rollout status ${unsettled}\``;
  return obstacleInVolumes(rows, app);
}

/** The operation on a volume of the app that keeps an update from stopping it. Below level 5, only volumes with data count. */
export function obstacleInVolumes(rows: Rows, app: AppMembers): string | undefined {
  const volumes = rows.level < 5 ? volumesIn(rows, app) : scopeOfApp(app, rows.all('volume')).volumes;
  return obstacleInHolds('update', { services: [], volumes });
}

/** U5. Whether the app has other services or revisions than its update expects. */
export const wasChanged = ({ services }: AppMembers): boolean =>
  services.some(
    (one) =>
      activeUpdate(one)?.revision !== one.status.revision || activeUpdate(one)?.services !== services.length,
  );

/** Why a restore would not bring back all the data of the app, or only its data. */
export function gapsInWayBack(rows: Rows, app: AppMembers): readonly string[] {
  const volumes = volumesIn(rows, app);
  return [
    ...app.services
      .filter((one) => activeBindings(one).length > 0 || sharedMountsOf(one.spec).length > 0)
      .map(({ metadata }) => `${metadata.name} writes to data that is not in a volume`),
    ...volumes
      .filter((one) => !isKept(one) && !isCache(one))
      .map(({ metadata }) => `the volume ${metadata.name} has keepBeforeRollout: 0`),
    ...usersOf(volumes, rows)
      .filter(({ metadata }) => metadata.owner !== app.name)
      .map(({ metadata }) => `${metadata.name} of another app uses its volumes`),
  ];
}

export const changedMessage = 'a service of the app was changed meanwhile';
