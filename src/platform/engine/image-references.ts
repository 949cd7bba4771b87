// What an engine is asked for in place of the name that a user wrote: only full names and full ids.
//
// N1. Engines guess what a short name means. Podman takes any image whose name ends with it, from whichever registry, and both take
//     an image whose id begins with it. A developer can bring such an image to a node.
// N2. Names at the hosts `localhost` and `orion.invalid` are given only on the machine itself: by its administrator, or by the agent.
//     They are never pulled, since any service can listen on loopback.

import { parseImageName } from '../../model/services/image-name.ts';

const idPattern = /^(sha256:)?[\da-f]{64}$/;
const withHost = /^(localhost|[^/]*[.:][^/]*)\//;
const namePattern = /^([\w.-]+|\[[\da-f:]+\])(:\d+)?(\/\w[\w.-]*)+(:[\w.-]+)?(@sha\d+:[\da-f]{64,})?$/;
/** Podman reads these from a path or from another engine. */
const transports = /^(atomic|containers-storage|dir|docker-(archive|daemon)|oci(-\w+)?|ostree|sif|tarball):/;

/** `name` with its registry, by default Docker Hub. Undefined if it is not the name of an image. */
export function withRegistry(name: string): string | undefined {
  const full = (withHost.test(name) ? name : `docker.io/${name}`)
    .replace(/^index\.docker\.io\//, 'docker.io/')
    .replace(/^docker\.io\/(?=[^/]*$)/, 'docker.io/library/');
  return namePattern.test(full) && !transports.test(full) ? full : undefined;
}

/** An id, or REGISTRY/PATH with a tag or a digest. Undefined if `image` is neither an id nor a name. */
export function exactReference(image: string): string | undefined {
  if (idPattern.test(image)) return image;
  const full = withRegistry(image);
  if (full === undefined) return undefined;
  const { name, version } = parseImageName(full);
  return `${name}${full.includes('@') ? '@' : ':'}${version}`;
}

/** The exact references that `image` may stand for, in order. `podman build -t shop` names its result `localhost/shop`. */
export function referencesOf(image: string, isPodman: boolean): readonly string[] {
  const exact = exactReference(image);
  if (exact === undefined) return [];
  const mayBeBuilt = isPodman && !withHost.test(image) && isPullable(exact) && !exact.includes('@');
  return mayBeBuilt ? [`localhost/${image}${image.includes(':') ? '' : ':latest'}`, exact] : [exact];
}

/** N2. `reference` is exact. */
export const isPullable = (reference: string): boolean =>
  !idPattern.test(reference) && !/^(localhost|orion\.invalid)\//.test(reference);

export const haveSameRepository = (one: string, other: string): boolean =>
  parseImageName(withRegistry(one) ?? one).name === parseImageName(withRegistry(other) ?? other).name;
