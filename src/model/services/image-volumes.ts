// Volumes for the paths that an image declares as VOLUME: `spec.imageVolumes` of a manifest. Loads without zod.
//
// Only agents see images. So the cluster adds these mounts to `spec.volumes` of a service itself, marked with `fromImage`, and
// everything else treats them as it treats any mount. No manifest has them: apply carries them over.

import { fnv1a } from '../../lib/fnv.ts';
import { nameFrom } from '../names.ts';
import type { Service, ServiceSpec } from '../objects.ts';
import { normalPath } from './binding.ts';
import type { VolumeMount } from './volume-schema.ts';

/** Leaves space in a name for the hash. */
const readableCharsMax = 56;

/** Such as `redis-data-1kq3zx`. The hash keeps it apart from the names that users choose, and from those of similar paths. */
export function imageVolumeNameOf(service: string, path: string): string {
  const readable = nameFrom(`${service}-${path}`).slice(0, readableCharsMax).replace(/-$/, '');
  const hash = fnv1a(`${service}:${normalPath(path)}`).toString(36);
  return `${readable}-${hash.padStart(6, '0').slice(-6)}`;
}

/** Whether the manifest of a container service had `spec.imageVolumes`. */
export const hasImageVolumes = ({ spec }: Pick<Service, 'spec'>): boolean => spec.imageVolumes !== undefined;

export const imageMountOf = (volume: string, path: string): VolumeMount => ({
  volume,
  target: normalPath(path),
  fromImage: true,
});

/** `spec` as its manifest has it. */
export function withoutImageMounts<Spec extends Pick<ServiceSpec, 'volumes'>>(spec: Spec): Spec {
  const { volumes = [], ...rest } = spec;
  const written = volumes.filter(({ fromImage }) => fromImage !== true);
  if (written.length === volumes.length) return spec;
  return { ...rest, ...(written.length > 0 && { volumes: written }) } as Spec;
}
