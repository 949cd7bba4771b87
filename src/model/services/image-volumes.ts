// Volumes for the paths that an image declares as VOLUME: `spec.imageVolumes` of a manifest. Loads without zod.
//
// Only agents see images. So the cluster adds these mounts to `spec.volumes` of a service itself, marked with `fromImage`, and
// everything else treats them as it treats any mount. No manifest has them: apply carries them over.

import { fnv1a } from '../../lib/fnv.ts';
import { nameFrom } from '../names.ts';
import type { ServiceSpec, Volume, Workload } from '../objects.ts';
import type { VolumeSettings } from '../volumes/spec-schema.ts';
import { keptVolumesOf, normalPath } from './binding.ts';
import type { VolumeMount } from './volume-schema.ts';

/** The VOLUMEs for which one replica may ask. Others become volumes of the engine. */
export const imageVolumeLimits = { pathsMax: 64, pathCharsMax: 1_024 } as const;

/** From this level, `imageVolumes` is on for new services, and can be `off`. */
export const imageVolumesLevel = 6;

/** Leaves space in a name for the hash. */
const readableCharsMax = 56;

/** Such as `redis-data-6uv1jb`. The hash keeps it apart from the names that users choose, and from those of similar paths. */
export function imageVolumeNameOf(service: string, path: string): string {
  const readable = nameFrom(`${service}-${path}`).slice(0, readableCharsMax).replace(/-$/, '');
  const hash = fnv1a(`${service}:${normalPath(path)}`).toString(36);
  return `${readable}-${hash.padStart(6, '0').slice(-6)}`;
}

/** `spec.imageVolumes` of a manifest that lists `members`. */
export function imageVolumesFor(
  members: readonly { readonly spec: Pick<ServiceSpec, 'runtime' | 'imageVolumes'> }[],
): Pick<ServiceSpec, 'imageVolumes'> {
  const imageVolumes = members.find(({ spec }) => spec.imageVolumes !== undefined)?.spec.imageVolumes;
  return imageVolumes === undefined ? {} : { imageVolumes };
}

/** The settings of the volumes for its image. Undefined if it gets none. */
export const imageSettingsOf = ({
  imageVolumes,
}: Pick<ServiceSpec, 'imageVolumes'>): VolumeSettings | undefined =>
  imageVolumes === 'off' ? undefined : imageVolumes;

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

export const imageMountsOf = ({ volumes = [] }: Pick<ServiceSpec, 'volumes'>): readonly VolumeMount[] =>
  volumes.filter(({ fromImage }) => fromImage === true);

/** Those of `paths` at which a container has neither a mount nor a tmpfs. A mount above or below one covers nothing. */
export const uncoveredPaths = (spec: ServiceSpec | Workload, paths: readonly string[]): readonly string[] =>
  keptVolumesOf(spec, { mounts: [], imageVolumes: [...paths] });

/** Whether it can have at most one replica. */
export const hasOneReplica = ({ everyNode, scale, replicas }: ServiceSpec): boolean =>
  everyNode !== true && (scale?.max ?? replicas) <= 1;

/** The volumes that were made for the VOLUMEs of `service`, whether it mounts them now or not. */
export const imageVolumesIn = (
  volumes: readonly Volume[],
  service: string,
  owner: string | undefined,
): readonly { readonly volume: string; readonly path: string }[] =>
  volumes.flatMap(({ metadata, status: { fromImage } }) =>
    fromImage?.service === service && metadata.owner === owner
      ? { volume: metadata.name, path: fromImage.path }
      : [],
  );
