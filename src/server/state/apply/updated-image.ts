// Keeps the image that an update has chosen. The nodes still have the earlier one under the tag, and the manifest may name an earlier
// tag. Either would start on data that the later version has migrated.
// U1. A manifest that still names the image from before the update stands for the updated one. Once it names another, it decides again.
// U2. A new revision with the same image name inherits the pin.
// U3. A job or a new service of the app that names the same image runs the updated one, too.
// U4. So does a service that is created again after its deletion, as long as the app has data (left-updates.ts).

import type { Assignment, Job, Service, ServiceSpec } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { RevisionPin } from '../../../model/services/image-pin.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { pinFor } from './image-pin.ts';
import { leftUpdatesOf } from './left-updates.ts';

/** U1. `row`: the current revision. An edit changes what runs, and says nothing about the manifest. */
export function withUpdatedImage(
  overlay: Overlay,
  row: RevisionRow | undefined,
  spec: ServiceSpec,
  isEdit: boolean,
): ServiceSpec {
  if (row?.updatedFrom === undefined || spec.image === undefined || isEdit) return spec;
  if (spec.image === row.spec.image) overlay.putRevision({ ...row, updatedFrom: spec.image });
  return spec.image === row.updatedFrom ? { ...spec, image: row.spec.image } : spec;
}

/** U2. */
export const updatedPinOf = (row: RevisionRow | undefined, { image }: ServiceSpec): RevisionPin | undefined =>
  row?.updatedFrom !== undefined && row.spec.image === image ? row.image : undefined;

/** `updatedFrom` of a new revision. `rows`: the earlier ones. `isRepeated`: it runs the workload of one of them again. */
export function updatedFromOf(
  rows: readonly RevisionRow[],
  { image }: ServiceSpec,
  isRepeated: boolean,
): Pick<RevisionRow, 'updatedFrom'> {
  const { updatedFrom } = rows.slice(isRepeated ? 0 : -1).findLast(({ spec }) => spec.image === image) ?? {};
  return updatedFrom === undefined ? {} : { updatedFrom };
}

/** `status` without what a check has found about the image that the service gives up. */
export function withoutFindings(status: Service['status']): Service['status'] {
  const { available: _available, problem: _problem, ...update } = status.update ?? {};
  return withField(status, 'update', Object.keys(update).length === 0 ? undefined : update);
}

/** U3. The current revision of a service of `owner` that an update has taken from `image`, or to it. */
function updatedSiblingOf(
  overlay: Overlay,
  owner: string | undefined,
  image: string | undefined,
): RevisionRow | undefined {
  if (image === undefined || owner === undefined || overlay.level < 4) return undefined;
  return overlay
    .services()
    .filter(({ metadata }) => metadata.owner === owner)
    .flatMap(({ metadata }) => overlay.revisionsOf(metadata.name).at(-1) ?? [])
    .find((one) => one.updatedFrom !== undefined && [one.updatedFrom, one.spec.image].includes(image));
}

/** U3, U4. What the new service `name` runs in place of the image in `spec`. Its own update counts first. */
export function inheritedUpdateOf(
  overlay: Overlay,
  { name, owner }: { readonly name: string; readonly owner: string },
  { image, app, volumes, mounts }: ServiceSpec,
): { readonly image: string | undefined; readonly pin: RevisionPin | undefined } | undefined {
  if (image === undefined || overlay.level < 4) return undefined;
  // A member that has run on since then may have been updated again, or have gone back with the data.
  const isOutdated = overlay
    .services()
    .some(
      ({ metadata, spec }) =>
        metadata.owner === owner &&
        metadata.createdAt !== overlay.time &&
        [spec.image, overlay.revisionsOf(metadata.name).at(-1)?.updatedFrom].includes(image),
    );
  const left = isOutdated
    ? []
    : leftUpdatesOf(overlay, owner).filter((one) => [one.from, one.image].includes(image));
  const own = left.findLast(({ service }) => service === name);
  const sibling =
    (app ?? volumes ?? mounts) === undefined ? undefined : updatedSiblingOf(overlay, owner, image);
  if (own === undefined && sibling !== undefined) return { image: sibling.spec.image, pin: sibling.image };
  const update = own ?? left.at(-1);
  return update && { image: update.image, pin: update.pin && { ...update.pin, nodes: {} } };
}

/** U3. `spec`: of an attempt of `job`. */
export function withImageOfApp(overlay: Overlay, job: Job, spec: Assignment['spec']): Assignment['spec'] {
  const row = updatedSiblingOf(overlay, job.metadata.owner, job.spec.image);
  if (row === undefined) return spec;
  return { ...spec, workload: { ...spec.workload, image: row.spec.image }, ...pinFor(row, spec.node) };
}
