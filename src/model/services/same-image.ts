// Compares the images of revisions and replicas. Loads without zod.

import type { RevisionRow } from '../records.ts';
import type { ImageId, RevisionPin } from './image-pin.ts';

type Known = ImageId & Partial<Pick<RevisionPin, 'nodes'>>;

/** Ids differ between architectures and engines, and the pin of an update has only a digest. So any common id or digest counts. */
export function isSameImage(one: Known, other: Known): boolean {
  const hashes = new Set(hashesOf(one));
  return hashesOf(other).some((hash) => hashes.has(hash));
}

const hashesOf = ({ id, digests, nodes = {} }: Known): readonly string[] => [
  id,
  ...Object.values(nodes),
  ...digests.map((digest) => digest.replace(/^.*@/, '')),
];

/**
 * The digests that suggest that an image has come from a registry. The image store of containerd lists the id as a digest, also for
 * a local build.
 */
export const registryDigestsOf = ({ id, digests }: ImageId): readonly string[] =>
  digests.filter((digest) => !digest.endsWith(`@${id}`));

/** Whether `row` runs another image than the earlier revision `before`. Also true while its image is unknown. False for a process. */
export function changesImage(before: RevisionRow, row: RevisionRow): boolean {
  if (row.spec.runtime !== 'container') return false;
  return before.image === undefined || row.image === undefined || !isSameImage(before.image, row.image);
}
