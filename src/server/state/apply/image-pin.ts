// Pins revisions to images, from level 3 on.
// I1. The first image that a replica reports becomes the pin of its revision, and later replicas use it.
// I2. A revision that repeats another one inherits its pin. A restart does not inherit an image that never
//     completed a rollout, because the tag may point to a fixed image by now.
// I3. A revision from below level 3 only records its latest image, for an undo or a revert. `pull: always`
//     records none.

import type { Assignment } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { ImageId, RevisionPin } from '../../../model/services/image-pin.ts';
import type { Overlay } from '../overlay.ts';

/** The first image that a replica reports becomes the pin of its revision (I1). */
export function recordImage(overlay: Overlay, { spec }: Assignment, { id, digests }: ImageId): void {
  if (spec.workload.container?.pull === 'always') return; // I3
  const row = overlay
    .revisionsOf(spec.service)
    .find(({ serviceUid, revision }) => serviceUid === spec.serviceUid && revision === spec.revision);
  if (row === undefined || row.image?.nodes[spec.node] === id) return;
  const pinned = isPinned(row) ? row.image : undefined;
  const nodes = { ...row.image?.nodes, [spec.node]: id };
  overlay.putRevision({ ...row, image: { ...(pinned ?? { id, digests }), nodes } });
}

/** The pin for a replica of revision `row` on `node`. */
export function pinFor(
  row: RevisionRow | undefined,
  node: string,
): Pick<Assignment['spec'], 'pin' | 'pullsImage'> {
  if (row === undefined || !isPinned(row)) return {};
  if (row.image === undefined) return row.pullsImage === true ? { pullsImage: true } : {};
  const { id, digests, nodes } = row.image;
  const own = Object.hasOwn(nodes, node) ? nodes[node] : undefined;
  return { pin: own === undefined ? { id, digests } : { id: own, digests, hasRunHere: true } };
}

/** The pin that a restart inherits. An image that never completed a rollout is resolved again (I2). */
export const provenImageOf = (row: RevisionRow | undefined): RevisionPin | undefined =>
  row !== undefined && isPinned(row) && (row.result === 'complete' || row.image?.isInherited === true)
    ? row.image
    : undefined;

/** A revision from below level 3 only records its image, unless it has inherited it (I3). */
const isPinned = ({ level, image }: RevisionRow): boolean =>
  level !== undefined || image?.isInherited === true;
