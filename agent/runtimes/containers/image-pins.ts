// Which image a replica is pinned to, and how an image is named in a pin (src/model/services/image-pin.ts).

import { parseImageName } from '../../../src/model/services/image-name.ts';
import { imageDigestsMax, type ImageId, type ReplicaPin } from '../../../src/model/services/image-pin.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { ImageFacts } from './images.ts';

/** Undefined: it runs its tag. `last`: the image of its last container, which takes precedence over the pin of its revision. */
export function pinOf({ workload, pin }: Assigned, last: ImageId | undefined): ReplicaPin | undefined {
  if (workload.container?.pull === 'always' || (workload.level ?? pin) === undefined) return undefined;
  return last === undefined ? pin : { ...last, hasRunHere: true };
}

/** `image`: the name in the manifest. Podman lists digests for local builds, too, under the host `localhost`. */
export function idOf({ Id, RepoDigests }: ImageFacts, image: string): ImageId {
  const path = parseImageName(image).name.replace(/^(docker\.io\/)?(library\/)?/, '');
  const digests = (RepoDigests ?? []).filter(
    (digest) => !digest.startsWith('localhost/') && `/${parseImageName(digest).name}`.endsWith(`/${path}`),
  );
  return { id: Id, digests: digests.slice(0, imageDigestsMax) };
}

/** Podman lists the digest of one architecture next to that of the index of all. On another architecture, only the index will do. */
export const isNative = ({ Architecture }: ImageFacts): boolean =>
  Architecture === (process.arch === 'x64' ? 'amd64' : process.arch);
