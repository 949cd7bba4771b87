// Carries the mounts for an image's VOLUMEs (src/model/services/image-volumes.ts) from one spec of a service to the next.
// src/features/volumes/apply-images.ts adds them.
//
// I1. Such a mount stays through every apply, undo and revert, even without `imageVolumes` or the VOLUME: the program may still
//     use the path. Only another mount or a tmpfs at that path replaces it.
// I2. It returns when that one is removed, or when the service is created again, unless the service may have several replicas.
// I3. `imageVolumes` belongs to no revision, like the settings of any volume.
// I4. A manifest without `imageVolumes` turns it on for a new container with one replica. An existing one stays on or off.

import { agentSupports } from '../../../model/capabilities.ts';
import type { Assignment, Service, ServiceSpec, Workload } from '../../../model/objects.ts';
import {
  hasOneReplica,
  imageMountOf,
  imageMountsOf,
  imageSettingsOf,
  imageVolumesIn,
  imageVolumesLevel,
  uncoveredPaths,
  withoutImageMounts,
} from '../../../model/services/image-volumes.ts';
import type { VolumeMount } from '../../../model/services/volume-schema.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';

const isUncovered = (spec: ServiceSpec, path = ''): boolean => uncoveredPaths(spec, [path]).length > 0;

/** I4. `before`: the spec that the service has. */
export function withImageDefault(
  overlay: Overlay,
  spec: ServiceSpec,
  before: ServiceSpec | undefined,
): ServiceSpec {
  if (overlay.level < imageVolumesLevel || spec.runtime !== 'container' || spec.imageVolumes !== undefined)
    return spec;
  if (before?.runtime !== 'container') return hasOneReplica(spec) ? { ...spec, imageVolumes: {} } : spec;
  return withField(spec, 'imageVolumes', imageSettingsOf(before) === undefined ? before.imageVolumes : {});
}

/** `next` as the service `name` of `owner` stores it (I1, I2). */
export function withImageMounts(
  overlay: Overlay,
  { name, owner }: Pick<Service['metadata'], 'name' | 'owner'>,
  next: ServiceSpec,
): ServiceSpec {
  const spec = withoutImageMounts(next);
  if (spec.runtime !== 'container') return spec;
  const before = overlay.get('service', name)?.spec;
  const mounts: VolumeMount[] = imageMountsOf(before ?? {}).filter(({ target }) => isUncovered(spec, target));
  for (const { volume, path } of hasOneReplica(spec) ? imageVolumesIn(overlay.volumes(), name, owner) : []) {
    // Where the last spec has left the path uncovered, the data may be in a volume of the engine by now.
    const mayReturn = before === undefined || !isUncovered(before, path);
    if (mayReturn && isUncovered(spec, path) && !mounts.some(({ target }) => target === path))
      mounts.push(imageMountOf(volume, path));
  }
  if (mounts.length === 0) return spec;
  const isUnchanged =
    before !== undefined &&
    same(withoutImageMounts(before).volumes, spec.volumes) &&
    same(imageMountsOf(before), mounts);
  return withField(spec, 'volumes', isUnchanged ? before.volumes : [...(spec.volumes ?? []), ...mounts]);
}

/** The spec of an earlier revision, for an undo or a revert of `service` (I1, I3). */
export function keepImageVolumes(overlay: Overlay, service: Service, earlier: ServiceSpec): ServiceSpec {
  const { runtime, imageVolumes } = service.spec;
  const spec = runtime === earlier.runtime ? withField(earlier, 'imageVolumes', imageVolumes) : earlier;
  return withImageMounts(overlay, service.metadata, spec);
}

/** Whether `replica` runs `workload`, apart from mounts for the VOLUMEs of other images. */
export function runsWorkload({ spec, status }: Assignment, workload: Workload): boolean {
  const inEngine = status.data?.imageVolumes ?? [];
  return (
    same(withoutImageMounts(spec.workload), withoutImageMounts(workload)) &&
    !imageMountsOf(workload).some(({ target = '' }) => inEngine.includes(target))
  );
}

export const asksForVolumesOn = (
  overlay: Overlay,
  { spec }: Service,
  node: string,
): Pick<Assignment['spec'], 'asksForVolumes'> =>
  imageSettingsOf(spec) !== undefined &&
  hasOneReplica(spec) &&
  agentSupports(overlay.get('node', node), 'level4')
    ? { asksForVolumes: true }
    : {};
