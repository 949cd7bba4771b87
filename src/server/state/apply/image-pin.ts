// Pins revisions to images.
// I1. The first image that a replica reports becomes the pin of its revision, and later replicas use it.
// I2. A later revision may inherit the pin (inherited-image.ts).
// I3. A revision from below level 3 only records its latest image, for an undo or a revert.
//     So does one with `pull: always`, and both are pinned to that image when the next revision begins.
// I4. So is a replica of theirs that fails over to a node which has fetched the image. That node lacks the tag.
//     Any other gets it as a fallback. The record keeps only the nodes of the latest replicas, which tells the two apart.

import type { Assignment, Service, ServiceSpec } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { ImageId, RevisionPin } from '../../../model/services/image-pin.ts';
import { hasImageOn } from '../../../model/services/prefetched.ts';
import { lastUpdatedRow } from '../../../model/services/replaced-images.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import { isGood } from '../../../model/services/revert.ts';
import { exactImageFor } from '../later-images.ts';
import type { Overlay } from '../overlay.ts';
import { pinOrTag } from './moved-tags.ts';

/** The first image that a replica reports becomes the pin of its revision (I1). */
export function recordImage(overlay: Overlay, replica: Assignment, { id, digests }: ImageId): void {
  const { spec, status } = replica;
  const row = overlay
    .revisionsOf(spec.service)
    .find(({ serviceUid, revision }) => serviceUid === spec.serviceUid && revision === spec.revision);
  if (row === undefined || (hasFallback(row) && !isActiveReplica(replica))) return;
  const forgetsNodes = status.image === undefined && hasFallback(row); // I4
  if (!forgetsNodes && row.image?.nodes[spec.node] === id) return;
  const pinned = isPinned(row) ? row.image : undefined;
  const nodes = { ...(forgetsNodes ? activeNodesOf(overlay, row) : row.image?.nodes), [spec.node]: id };
  overlay.putRevision({ ...row, image: { ...(pinned ?? { id, digests }), nodes } });
  if (row.pullsImage === true) distrustTag(overlay, row, spec.node);
}

/** Whether replicas of an unpinned revision can fall back to its recorded image (I4). */
const hasFallback = (row: RevisionRow): boolean => !isPinned(row) && (row.image?.digests.length ?? 0) > 0;

function activeNodesOf(overlay: Overlay, { service, image }: RevisionRow): RevisionPin['nodes'] {
  const active = new Set(
    overlay
      .assignmentsOfService(service)
      .filter(isActiveReplica)
      .map(({ spec }) => spec.node),
  );
  return Object.fromEntries(Object.entries(image?.nodes ?? {}).filter(([node]) => active.has(node)));
}

/**
 * A node that has never run a local image uses its own build instead. Once `pulled` has run that build, the earlier revisions
 * need their exact image there.
 */
function distrustTag(overlay: Overlay, pulled: RevisionRow, node: string): void {
  for (const row of overlay.revisionsOf(pulled.service)) {
    const { revision, spec, image } = row;
    if (revision < pulled.revision && spec.image === pulled.spec.image && image?.digests.length === 0)
      overlay.putRevision({ ...row, image: { ...image, nodes: { [node]: image.id, ...image.nodes } } });
  }
}

/** The pin for a replica of revision `row` on `node`. */
export function pinFor(
  row: RevisionRow | undefined,
  node: string,
): Pick<Assignment['spec'], 'pin' | 'pullsImage'> {
  if (row?.image === undefined) return row?.pullsImage === true ? { pullsImage: true } : {};
  if (!isPinned(row)) return {};
  const { id, digests, nodes } = row.image;
  const own = Object.hasOwn(nodes, node) ? nodes[node] : undefined;
  return { pin: own === undefined ? { id, digests } : { id: own, digests, hasRunHere: true } };
}

type ImageFields = Pick<
  Assignment['spec'],
  'pin' | 'pullsImage' | 'fallbackImage' | 'knownTag' | 'needsExactImage'
>;

/** As `pinFor`, for a new replica of the current revision `row` (I4). */
export function pinForNew(
  overlay: Overlay,
  service: Service,
  row: RevisionRow | undefined,
  node: string,
): ImageFields {
  const fields = row === undefined ? {} : imageFieldsOf(overlay, service, row, node);
  return (fields.pin ?? fields.fallbackImage) === undefined
    ? fields
    : { ...fields, ...exactImageFor(service, overlay) };
}

function imageFieldsOf(overlay: Overlay, service: Service, row: RevisionRow, node: string): ImageFields {
  const plain = pinFor(row, node);
  if (plain.pin !== undefined) return pinOrTag(overlay, row, { node, pin: plain.pin });
  if (row.image === undefined) return { ...plain, ...fallbackTo(imageBeforePull(overlay, row)) };
  if (!hasFallback(row)) return plain;
  const { id, digests, nodes } = row.image;
  const isAway = (name: string): boolean => {
    const status = overlay.get('node', name)?.status;
    return status?.state !== 'ready' || status.leaving === true;
  };
  // A node whose disk has failed is still ready.
  const followsVolumes = service.status.volumes !== undefined && !Object.hasOwn(nodes, node);
  const isFailover = followsVolumes || Object.keys(nodes).some(isAway);
  return isFailover && hasImageOn(service, node, row.image)
    ? { pin: { id, digests } }
    : fallbackTo(row.image);
}

const fallbackTo = (image: ImageId | undefined): Pick<Assignment['spec'], 'fallbackImage'> =>
  image === undefined ? {} : { fallbackImage: { id: image.id, digests: image.digests } };

/** If the pull of `row` fails, the service keeps its image. The tag on its node may be an earlier one. */
function imageBeforePull(overlay: Overlay, row: RevisionRow): ImageId | undefined {
  if (row.pullsImage !== true && !pullsAlways(row)) return undefined;
  const rows = overlay.revisionsOf(row.service);
  const updated = lastUpdatedRow(rows.filter((one) => one.image !== undefined));
  const { image } =
    [updated ?? [], sinceLastGood(rows)]
      .flat()
      .findLast((one) => one.image !== undefined && one.spec.image === row.spec.image) ?? {};
  return image?.digests.length === 0 ? undefined : image;
}

/** The last good revision with an image, and all later ones. A user who gives up a failed image returns to the name in one of them. */
export function sinceLastGood(rows: readonly RevisionRow[]): readonly RevisionRow[] {
  const position = rows.findLastIndex((row) => isGood(row) && row.image !== undefined);
  return rows.slice(Math.max(position, 0));
}

/** I3. Its replicas may start again while the next revision has moved the tag. */
export function pinOutgoing(overlay: Overlay, row: RevisionRow): void {
  if (row.image === undefined || isPinned(row)) return;
  const pinned: RevisionRow = { ...row, image: { ...row.image, isInherited: true } };
  overlay.putRevision(pinned);
  for (const replica of overlay.assignmentsOfService(row.service)) {
    const { spec } = replica;
    if (spec.serviceUid === row.serviceUid && spec.revision === row.revision)
      overlay.put('assignment', { ...replica, spec: { ...spec, ...pinFor(pinned, spec.node) } });
  }
}

/** Whether a replica runs the image to which `row` is pinned, or will. One that has yet to resolve its tag may get any. */
export function runsImageOf(row: RevisionRow | undefined, { spec, status }: Assignment): boolean {
  const { pin } = pinFor(row, spec.node);
  const runs = status.image ?? (spec.knownTag === undefined ? spec.pin : undefined);
  return pin === undefined || pin.id === runs?.id;
}

/** The pin of `row`, if it has completed a rollout or was inherited. */
export const provenImageOf = (row: RevisionRow | undefined): RevisionPin | undefined =>
  row !== undefined &&
  isPinned(row) &&
  !pullsAlways(row) &&
  (row.result === 'complete' || row.image?.isInherited === true)
    ? row.image
    : undefined;

export const pullsAlways = ({ spec }: { readonly spec: Pick<ServiceSpec, 'container'> }): boolean =>
  spec.container?.pull === 'always';

/** False if it only records its image (I3). */
const isPinned = (row: RevisionRow): boolean =>
  (row.level !== undefined && !pullsAlways(row)) || row.image?.isInherited === true;
