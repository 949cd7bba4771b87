// Decides which image a new revision inherits, so that a service changes its version only when that is asked for.
//
// A revision that names the same image keeps the pin. It resolves the name again only for `--pull`, `pull: always` and a pushed image.
// A user may also have given the tag another image on the node. Only the agent can see that (moved-tags.ts).

import type { ServiceSpec } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { fullImageName } from '../../../model/services/image-name.ts';
import type { RevisionPin } from '../../../model/services/image-pin.ts';
import { isOutlived, lastUpdatedRow } from '../../../model/services/replaced-images.ts';
import type { Overlay } from '../overlay.ts';
import { provenImageOf, pullsAlways, sinceLastGood } from './image-pin.ts';
import { withKnownTags } from './moved-tags.ts';
import { findPushed } from './stored-images.ts';

/** The options of `beginRevision` that choose the image. Without any, the first replica resolves the name. */
export interface InheritedImage {
  readonly image?: RevisionPin | undefined;
  readonly pushed?: RevisionRow['pushed'];
  readonly pullsImage?: true | undefined;
  readonly followsTag?: true | undefined;
}

/** For a revision of the service `name` that has the changed workload `spec`. */
export function imageForEdit(overlay: Overlay, name: string, spec: ServiceSpec): InheritedImage {
  const rows = overlay.revisionsOf(name);
  const { image } = spec;
  if (image === undefined || pullsAlways({ spec }) || findPushed(overlay, image) !== undefined) return {};
  const recent = sinceLastGood(rows);
  // An update moves no tag on the nodes, so its image counts even if others have followed, until one of them has run well.
  const candidates = [lastUpdatedRow(rows) ?? [], recent].flat();
  // A revision without an image has not run, such as one with a mistyped tag.
  const known = candidates.findLast((row) => row.image !== undefined && namesImageOf(row, image));
  const awaitsPull = recent.some(
    (row) => row.revision > (known?.revision ?? 0) && row.pullsImage === true && row.spec.image === image,
  );
  if (awaitsPull || (known !== undefined && isOutlived(known, rows))) return { pullsImage: true };
  if (known === undefined || known.pushed !== undefined) return {};
  return { image: withKnownTags(known), followsTag: true };
}

/**
 * For a restart of the current revision `row`, or a change of its values. It ignores a tag that a user has moved, unless the rollout
 * has not succeeded: then that tag may be the fix.
 */
export function imageForRestart(overlay: Overlay, row: RevisionRow | undefined): InheritedImage {
  const image = provenImageOf(row);
  const proven = { image, pushed: image && row?.pushed };
  if (row?.spec.image === undefined || row.pushed !== undefined) return proven;
  const hasFailed = row.result === 'failed' && row.reverts === undefined;
  const isSettled = image !== undefined && !hasFailed && row.followsTag !== true;
  return isSettled ? proven : imageForEdit(overlay, row.service, row.spec);
}

/** A short name may mean a local build, which its full name does not. */
const namesImageOf = ({ spec, image }: RevisionRow, name: string): boolean =>
  spec.image === name ||
  (spec.image !== undefined &&
    image?.digests.length !== 0 &&
    fullImageName(spec.image) === fullImageName(name));
