// Keeps the image that an update has chosen. The nodes still have the earlier one under the tag, and the manifest may name an earlier
// tag. Either would start on data that the later version has migrated.
// U1. A manifest that still names the image from before the update stands for the updated one. Once it names another, it decides again.
// U2. A new revision with the same image name inherits the pin (inherited-image.ts).
// U3. A job or a new service of the app that names the same image runs the updated one, too.
// U4. So does a service that is created again after its deletion, as long as the app has data (left-updates.ts).
//
// From level 5 on, the last two also hold for an image that no update has chosen.

import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { LeftUpdate } from '../../../model/services/image-pin.ts';
import { versionLevel } from '../../../model/services/same-image.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { pullsAlways } from './image-pin.ts';
import type { InheritedImage } from './inherited-image.ts';
import { leftUpdatesOf } from './left-updates.ts';
import { findPushed } from './stored-images.ts';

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

export const isTiedToNode = ({
  app,
  volumes,
  mounts,
}: Pick<ServiceSpec, 'app' | 'volumes' | 'mounts'>): boolean => (app ?? volumes ?? mounts) !== undefined;

type Named = Pick<ServiceSpec, 'image' | 'container'>;

/** Whether a service or job gets the image of its app even if no update has chosen that. */
const sharesImage = (overlay: Overlay, spec: Named): boolean =>
  overlay.level >= versionLevel && !pullsAlways({ spec }) && findPushed(overlay, spec.image) === undefined;

/** U3. The current revision of a service of `owner` that runs the image of `spec`, or that an update has taken from it. */
export function siblingWithImage(
  overlay: Overlay,
  owner: string | undefined,
  spec: Named,
): RevisionRow | undefined {
  const { image } = spec;
  if (image === undefined || owner === undefined || overlay.level < 4) return undefined;
  const rows = overlay
    .services()
    .filter(({ metadata }) => metadata.owner === owner)
    .flatMap(({ metadata }) => overlay.revisionsOf(metadata.name).at(-1) ?? []);
  const updated = rows.find(
    (one) => one.updatedFrom !== undefined && [one.updatedFrom, one.spec.image].includes(image),
  );
  if (updated !== undefined || !sharesImage(overlay, spec)) return updated;
  return rows.find((one) => one.spec.image === image && one.image !== undefined && one.pushed === undefined);
}

interface FirstImage extends InheritedImage {
  /** In place of the name in the manifest. */
  readonly name?: string | undefined;
  readonly updatedFrom?: string | undefined;
}

/** U3, U4. What the new service `name` runs for the image in `spec`. What it ran before its deletion counts first. */
export function imageOfNewService(
  overlay: Overlay,
  { name, owner }: { readonly name: string; readonly owner: string },
  spec: ServiceSpec,
): FirstImage {
  const { image } = spec;
  if (image === undefined || overlay.level < 4) return {};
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
  const sibling = isTiedToNode(spec) ? siblingWithImage(overlay, owner, spec) : undefined;
  if (own === undefined && sibling !== undefined) {
    const updatedFrom = sibling.updatedFrom === undefined ? undefined : image;
    return { name: sibling.spec.image, image: sibling.image, followsTag: sibling.followsTag, updatedFrom };
  }
  const record = own ?? left.at(-1);
  return record === undefined ? {} : imageOfRecord(overlay, record, spec);
}

function imageOfRecord(
  overlay: Overlay,
  { from, image: name, pin, tags }: LeftUpdate,
  spec: Named,
): FirstImage {
  const image = pin && { ...pin, nodes: {}, ...(tags !== undefined && { tags }) };
  if (overlay.level < versionLevel) return { name, image, updatedFrom: spec.image };
  const updatedFrom = from === name ? undefined : spec.image;
  const isPinned = image !== undefined && sharesImage(overlay, spec);
  return { name, updatedFrom, ...(isPinned && { image: { tags: {}, ...image }, followsTag: true }) };
}
