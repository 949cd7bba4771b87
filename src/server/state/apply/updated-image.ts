// Makes later applies keep the image that an update has chosen. The nodes still have the earlier image under
// the tag, and the manifest may still name an earlier tag. Either would start an old version on data that the
// new one has migrated.
//
// U1. A manifest that names an image which updates have replaced stands for the updated one, until it has named that one itself.
// U2. A new revision with the same image name inherits the pin, or pulls the tag if another image has run well since (inherited-image.ts).
// U3. A job or a new service of the app that names the same image runs the updated one, too.
// U4. So does a service that is created again after its deletion, as long as the app has data (left-updates.ts).
//
// The last two also hold for an image that no update has chosen.

import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { LeftUpdate } from '../../../model/services/image-pin.ts';
import {
  hasReplaced,
  lastUpdatedRow,
  type ReplacedImages,
  replacedImagesOf,
} from '../../../model/services/replaced-images.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { pullsAlways } from './image-pin.ts';
import type { InheritedImage } from './inherited-image.ts';
import { leftUpdatesOf } from './left-updates.ts';
import { findPushed } from './stored-images.ts';

/** The revision of the service `name` whose updated image a manifest may stand for. */
function updatedRowOf(overlay: Overlay, name: string): RevisionRow | undefined {
  const rows = overlay.revisionsOf(name);
  return lastUpdatedRow(rows);
}

/** Whether the image `name` stands for the updated image of `row`. */
const standsFor = (name: string, row: RevisionRow | undefined): boolean =>
  row !== undefined && (name === row.spec.image || hasReplaced(row, name));

/** Substitutes the updated image for a replaced name in `spec` (U1). An edit of the running service is taken as it is. */
export function withUpdatedImage(
  overlay: Overlay,
  current: RevisionRow | undefined,
  spec: ServiceSpec,
  isEdit: boolean,
): ServiceSpec {
  const row = current && updatedRowOf(overlay, current.service);
  if (row === undefined || spec.image === undefined || isEdit) return spec;
  if (spec.image === row.spec.image) {
    const { updatedVia: _updatedVia, ...rest } = row;
    overlay.putRevision({ ...rest, updatedFrom: spec.image });
  }
  return hasReplaced(row, spec.image) ? { ...spec, image: row.spec.image } : spec;
}

/** The replaced names that a new revision of `service` inherits. `isRepeated`: it runs the workload of an earlier one again. */
export function inheritedReplacements(
  overlay: Overlay,
  { metadata: { name }, spec: { image } }: Service,
  isRepeated: boolean,
): ReplacedImages | undefined {
  const candidates = isRepeated ? overlay.revisionsOf(name) : [updatedRowOf(overlay, name) ?? []].flat();
  return candidates.findLast(({ spec }) => spec.image === image);
}

/** `status` without what a check has found about the image that the service gives up. */
export function withoutFindings(status: Service['status']): Service['status'] {
  const {
    available: _available,
    higher: _higher,
    problem: _problem,
    failedChecks: _failed,
    ...update
  } = status.update ?? {};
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
  !pullsAlways({ spec }) && findPushed(overlay, spec.image) === undefined;

/** U3. A revision of a service of `owner` that runs the image of `spec`, or that an update has taken from it. */
export function siblingWithImage(
  overlay: Overlay,
  owner: string | undefined,
  spec: Named,
): RevisionRow | undefined {
  const { image } = spec;
  if (image === undefined || owner === undefined) return undefined;
  const names = overlay.services().flatMap(({ metadata }) => (metadata.owner === owner ? metadata.name : []));
  const updated = names.map((name) => updatedRowOf(overlay, name)).find((row) => standsFor(image, row));
  if (updated !== undefined || !sharesImage(overlay, spec)) return updated;
  return names
    .flatMap((name) => overlay.revisionsOf(name).at(-1) ?? [])
    .find((one) => one.spec.image === image && one.image !== undefined && one.pushed === undefined);
}

interface FirstImage extends InheritedImage {
  /** In place of the name in the manifest. */
  readonly name?: string | undefined;
  readonly replaced?: ReplacedImages | undefined;
}

/** The replaced names of a new service that gets an updated image. `image`: the name in its manifest. */
const replacedFor = (
  image: string | undefined,
  name: string | undefined,
  known: ReplacedImages,
): ReplacedImages =>
  image === name || known.updatedVia === undefined ? { updatedFrom: image } : replacedImagesOf(known);

/** U3, U4. What the new service `name` runs for the image in `spec`. What it ran before its deletion counts first. */
export function imageOfNewService(
  overlay: Overlay,
  { name, owner }: { readonly name: string; readonly owner: string },
  spec: ServiceSpec,
): FirstImage {
  const { image } = spec;
  if (image === undefined) return {};
  // A member that has run on since then may have been updated again, or have gone back with the data.
  const isOutdated = overlay
    .services()
    .some(
      ({ metadata, spec }) =>
        metadata.owner === owner &&
        metadata.createdAt !== overlay.time &&
        (spec.image === image || standsFor(image, updatedRowOf(overlay, metadata.name))),
    );
  const left = isOutdated
    ? []
    : leftUpdatesOf(overlay, owner).filter((one) =>
        [one.from, ...(one.via ?? []), one.image].includes(image),
      );
  const own = left.findLast(({ service }) => service === name);
  const sibling = isTiedToNode(spec) ? siblingWithImage(overlay, owner, spec) : undefined;
  if (own === undefined && sibling !== undefined) {
    const replaced =
      sibling.updatedFrom === undefined ? undefined : replacedFor(image, sibling.spec.image, sibling);
    return { name: sibling.spec.image, image: sibling.image, followsTag: sibling.followsTag, replaced };
  }
  const record = own ?? left.at(-1);
  return record === undefined ? {} : imageOfRecord(overlay, record, spec);
}

function imageOfRecord(
  overlay: Overlay,
  { from, via, image: name, pin, tags }: LeftUpdate,
  spec: Named,
): FirstImage {
  const image = pin && { ...pin, nodes: {}, ...(tags !== undefined && { tags }) };
  const isUpdated = from !== name || via !== undefined;
  const replaced = isUpdated
    ? replacedFor(spec.image, name, { updatedFrom: from, updatedVia: via })
    : undefined;
  if (!sharesImage(overlay, spec)) return { name, replaced };
  // The tag on a node may be from before the update.
  if (image === undefined) return { name, replaced, pullsImage: true };
  return { name, replaced, image: { tags: {}, ...image }, followsTag: true };
}
