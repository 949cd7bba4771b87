// Lets an edit take the image that a user has given to the tag on the service's own node, as Compose does.
//
// Each replica reports the image that has its tag on its node, which need not be the one that it runs. The pin records that when the
// service arrives on a node. After an edit, the agent gets the record as `knownTag`, and runs the tag in place of the pin only if it has
// moved since. So a tag that was already there, older or newer, changes nothing.

import { agentSupports } from '../../../model/capabilities.ts';
import type { AssignmentReport } from '../../../model/command.ts';
import type { Assignment } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { ReplicaPin, RevisionPin } from '../../../model/services/image-pin.ts';
import { isActiveReplica } from '../../../model/services/replica.ts';
import { isGood } from '../../../model/services/revert.ts';
import { isSameImage } from '../../../model/services/same-image.ts';
import type { Overlay } from '../overlay.ts';
import { withResolvedImage } from '../resolved-image.ts';
import { same } from '../same.ts';

/** The pin of `row`. Earlier releases recorded no tags, but a revision that has run on only one node has resolved the tag there. */
export function withKnownTags({ image, updatedFrom }: RevisionRow): RevisionPin | undefined {
  if (image === undefined || image.tags !== undefined) return image;
  const hasResolvedTag = updatedFrom === undefined && Object.keys(image.nodes).length === 1;
  return { ...image, tags: hasResolvedTag ? image.nodes : {} };
}

/** The pin of `row` for an undo, which overrides what users have done to the tag until now. */
export function pinForUndo(overlay: Overlay, row: RevisionRow): RevisionPin | undefined {
  const { image } = withResolvedImage(row, overlay.revisionsOf(row.service));
  return image && { ...image, tags: {} };
}

/** The fields of a new replica of `row` on `node`, whose pin is `pin`. */
export function pinOrTag(
  overlay: Overlay,
  row: RevisionRow,
  { node, pin }: { readonly node: string; readonly pin: ReplicaPin },
): Pick<Assignment['spec'], 'pin' | 'knownTag'> {
  const knownTag = row.followsTag === true && !isGood(row) ? knownTagOn(node, row.image) : undefined;
  if (knownTag === undefined) return { pin };
  if (agentSupports(overlay.get('node', node), 'level5')) return { pin, knownTag };
  // An earlier agent cannot compare, so it runs the tag if that was the pinned image.
  return knownTag === pin.id ? { knownTag } : { pin };
}

/** Call it with each report, after `recordImage`. Only the first one with an image counts. */
export function recordTag(overlay: Overlay, replica: Assignment, { image, tagged }: AssignmentReport): void {
  const { spec, status } = replica;
  if (image === undefined || status.image !== undefined) return;
  const found = overlay
    .revisionsOf(spec.service)
    .find(({ serviceUid, revision }) => serviceUid === spec.serviceUid && revision === spec.revision);
  if (found?.image === undefined) return;
  const { followsTag: _followsTag, ...row } = found;
  const mayFollow = spec.knownTag !== undefined;
  const hasFollowed = mayFollow && (spec.pin === undefined || !isSameImage(spec.pin, image));
  const pin: RevisionPin = hasFollowed
    ? { id: image.id, digests: image.digests, nodes: { [spec.node]: image.id } }
    : found.image;
  // A restart keeps the earlier record, so that the next edit still finds that the tag has moved.
  const known = mayFollow ? undefined : knownTagOn(spec.node, pin);
  // An earlier agent reports no tag. If it was given the image, `withKnownTags` must not take that for its tag.
  const wasGiven = spec.pin !== undefined && spec.pin.hasRunHere !== true;
  const unreported = pin.tags ?? (wasGiven ? {} : undefined);
  const tags =
    tagged === undefined
      ? unreported
      : { ...tagsOfOthers(overlay, replica, pin), [spec.node]: known ?? tagged };
  const recorded = { ...row, image: { ...pin, ...(tags !== undefined && { tags }) } };
  if (!same(found, recorded)) overlay.putRevision(recorded);
}

const knownTagOn = (node: string, pin: RevisionPin | undefined): string | undefined =>
  pin?.tags !== undefined && Object.hasOwn(pin.tags, node) ? pin.tags[node] : undefined;

/** Forgets the nodes that the service has left, unless each node has its own build: that is replaced only on purpose. */
function tagsOfOthers(
  overlay: Overlay,
  { spec }: Assignment,
  { tags = {}, digests }: RevisionPin,
): NonNullable<RevisionPin['tags']> {
  if (digests.length === 0 || Object.keys(tags).every((node) => node === spec.node)) return tags;
  const nodes = new Set(
    overlay
      .assignmentsOfService(spec.service)
      .filter((one) => one.spec.index !== spec.index && isActiveReplica(one))
      .map((one) => one.spec.node),
  );
  return Object.fromEntries(Object.entries(tags).filter(([node]) => node === spec.node || nodes.has(node)));
}
