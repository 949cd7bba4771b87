// Connects workloads with the images that the cluster builds for them (src/features/builds).
//
// The name of such an image is a hash of the inputs of its build, so equal inputs are built once. As in Docker's cache, the values
// of secrets are not inputs.

import { hash128 } from '../../../lib/hash.ts';
import type { Image, Workload } from '../../../model/objects.ts';
import { mayUseLayerCache, type Program } from '../../../model/security/privileges.ts';
import type { Overlay } from '../overlay.ts';
import { type Owner, Privileges } from '../privileged.ts';

type Inputs = Program & Pick<Workload, 'source' | 'dockerfile'>;

const sorted = (record: object = {}): unknown => Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));

/** Undefined without `dockerfile`. */
export function builtImageName(spec: Inputs): string | undefined {
  const { source, dockerfile, container } = spec;
  if (dockerfile === undefined) return undefined;
  const { file, target, args, secrets } = dockerfile;
  const inputs = [source?.digest, file, target, sorted(args), sorted(secrets), container?.credentials];
  return `build-${hash128(JSON.stringify([inputs, mayUseLayerCache(spec)]))}`;
}

/** With the name of its built image in `image`, so that agents treat it like any container. */
export function withBuiltImage(workload: Workload): Workload {
  const image = builtImageName(workload);
  return image === undefined ? workload : { ...workload, image };
}

/** A privileged service or job waits for a build of its own if the image was built for an unprivileged one. */
export function builtVariants(overlay: Overlay, owner: Owner): Image['spec']['variants'] | undefined {
  const variants = overlay.get('image', builtImageName(owner.spec) ?? '')?.spec.variants;
  const unmarked = variants?.filter(({ byDeveloper }) => byDeveloper !== true);
  const isBarred = unmarked?.length !== variants?.length && new Privileges(overlay).of(owner) !== undefined;
  return isBarred ? unmarked : variants;
}

/** `users`: all services, revisions and jobs. A replica has its own copy of the list of layers. */
export function unusedBuilds(
  images: Iterable<Image>,
  users: readonly { readonly spec: Inputs }[],
): readonly Image[] {
  const used = new Set(users.map(({ spec }) => builtImageName(spec)));
  return [...images].filter(({ metadata, spec }) => spec.reference === undefined && !used.has(metadata.name));
}
