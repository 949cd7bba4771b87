// Which image a replica is pinned to, and how an image is named in a pin (src/model/services/image-pin.ts).

import { imageDigestsMax, type ImageId, type ReplicaPin } from '../../../src/model/services/image-pin.ts';
import { haveSameRepository, isPullable } from '../../../src/platform/engine/image-references.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { ImageFacts } from './image-defaults.ts';

/** Undefined: it runs its tag. `last`: the image of its last container, which takes precedence over the pin of its revision. */
export function pinOf({ workload, pin }: Assigned, last: ImageId | undefined): ReplicaPin | undefined {
  if (pin === undefined && (workload.container?.pull === 'always' || workload.level === undefined))
    return undefined;
  const chosen: ReplicaPin | undefined = last === undefined ? pin : { ...last, hasRunHere: true };
  return chosen && { ...chosen, digests: ownDigests(chosen.digests, workload.image ?? '') };
}

/** `image`: the name in the manifest. */
export const idOf = ({ Id, RepoDigests }: ImageFacts, image: string): ImageId => ({
  id: Id,
  digests: ownDigests(RepoDigests ?? [], image).slice(0, imageDigestsMax),
});

/**
 * A pull from another repository that has the same image would send the credentials there. Podman lists digests for local builds, too,
 * under the host `localhost`.
 */
const ownDigests = (digests: readonly string[], image: string): string[] =>
  digests.filter((digest) => isPullable(digest) && haveSameRepository(digest, image));

/** Podman lists the digest of one architecture next to that of the index of all. On another architecture, only the index will do. */
export const isNative = ({ Architecture }: ImageFacts): boolean =>
  Architecture === (process.arch === 'x64' ? 'amd64' : process.arch);
