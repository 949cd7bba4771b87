// Gives a service volumes for the VOLUMEs of its image (src/model/services/image-volumes.ts). Only an agent
// can inspect the image. So a new replica waits while its agent reports the paths, and `provideVolumes`
// creates the volumes and adds their mounts.
//
// M1. The mounts are added to the current revision and the waiting replica in place, since nothing has run
//     without them.
// M2. Every request is answered. If a path cannot get a volume, the replica stops asking, and gets a volume
//     of the engine.
// M3. A path whose data is in a volume of the engine keeps that.
// M4. A volume of that name is used only if the manifest of the service could have mounted it.
// M5. A volume records its service and path, whichever command added the mount. So it is found again without
//     the image.

import type { ApplyResult } from '../../model/command.ts';
import { isMountTarget, volumeMountsMax } from '../../model/manifest/mounts.ts';
import type { Assignment, Service, Volume } from '../../model/objects.ts';
import { markOf, previewAnnotation } from '../../model/preview-mark.ts';
import { isBoundElsewhere, normalPath } from '../../model/services/binding.ts';
import {
  hasOneReplica,
  imageMountOf,
  imageMountsOf,
  imageSettingsOf,
  imageVolumeNameOf,
  uncoveredPaths,
} from '../../model/services/image-volumes.ts';
import { isHeld, isLive } from '../../model/services/replica.ts';
import type { VolumeMount } from '../../model/services/volume-schema.ts';
import { settingsOf } from '../../model/volumes/policy.ts';
import { askToStop } from '../../server/state/apply/assignment-stop.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { hasSameRevision } from '../../server/state/apply/revision.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { Privileges } from '../../server/state/privileged.ts';
import { same } from '../../server/state/same.ts';
import { withField } from '../../server/state/with-field.ts';
import { specFromSettings } from './apply-manifest.ts';
import { volumeLimits } from './limits.ts';

export function provideVolumes(
  overlay: Overlay,
  { node, assignmentId, paths }: CommandOf<'volume.provide'>,
): ApplyResult {
  const replica = overlay.get('assignment', assignmentId);
  if (replica?.spec.node !== node || replica.spec.asksForVolumes !== true || !isLive(replica))
    return stale(`assignment "${assignmentId}" has changed`);
  const { workload } = replica.spec;
  const wanted = uncoveredPaths(workload, [...new Set(paths.map((path) => normalPath(path)))]);
  const mounts = wanted.flatMap((path) => mountFor(overlay, replica, path) ?? []);
  if (isElsewhere(overlay, replica, mounts)) askToStop(overlay, replica, 'data-elsewhere');
  else {
    const volumes = [...(workload.volumes ?? []), ...mounts];
    const spec = { ...replica.spec, workload: withField(workload, 'volumes', volumes) };
    const asks = mounts.length === wanted.length || undefined; // M2
    overlay.put('assignment', { ...replica, spec: withField(spec, 'asksForVolumes', asks) });
  }
  return { kind: 'done' };
}

/** Adds the mount to the service, unless that has it. Undefined if the path gets no volume. */
function mountFor(overlay: Overlay, { spec: replica }: Assignment, path: string): VolumeMount | undefined {
  const service = overlay.get('service', replica.service);
  if (service?.metadata.uid !== replica.serviceUid) return undefined;
  const { metadata, spec, status } = service;
  const known = imageMountsOf(spec).find(({ target }) => target === path);
  if (known !== undefined) return known;
  // The spec may have changed since the replica was placed.
  if (
    imageSettingsOf(spec) === undefined ||
    !hasOneReplica(spec) ||
    uncoveredPaths(spec, [path]).length === 0
  )
    return undefined;
  const isInEngine = status.bindings?.some(
    ({ imageVolumes, released, node }) =>
      imageVolumes.includes(path) && (released !== true || node === replica.node),
  );
  if (isInEngine === true) return undefined; // M3
  const isMountable = isMountTarget(path) && (spec.volumes?.length ?? 0) < volumeMountsMax;
  const volume = isMountable ? claimVolume(overlay, service, path) : undefined;
  if (volume === undefined) {
    const cause = isMountable
      ? `its name is taken, or the cluster has ${volumeLimits.volumesMax} volumes`
      : `the path has a comma, or the service mounts ${volumeMountsMax} volumes`;
    recordEvent(overlay, {
      regarding: { kind: 'Service', name: metadata.name, uid: metadata.uid },
      type: 'Warning',
      reason: 'VolumeNotCreated',
      message: `the VOLUME ${path.slice(0, 200)} of its image binds it to ${replica.node}, and gets no volume: ${cause}`,
      source: 'scheduler',
    });
    return undefined;
  }
  const mount = imageMountOf(volume, path);
  addMount(overlay, service, mount);
  return mount;
}

/**
 * Adds the mount without a new revision (M1). Earlier revisions with the same workload get it too, so that
 * they still count as the same.
 */
function addMount(overlay: Overlay, service: Service, mount: VolumeMount): void {
  const volumes = [...(service.spec.volumes ?? []), mount];
  const { metadata, spec, status } = service;
  // This change raises the generation, but conditions that were current stay current.
  const observedGeneration =
    status.observedGeneration + Number(status.observedGeneration === metadata.generation);
  overlay.put('service', {
    ...service,
    spec: { ...spec, volumes },
    status: { ...status, observedGeneration },
  });
  for (const row of overlay.revisionsOf(metadata.name)) {
    if (hasSameRevision(row.spec, spec)) overlay.putRevision({ ...row, spec: { ...row.spec, volumes } });
  }
}

/** Creates the volume for `path`, or takes an existing one. The second name is for a service whose name another owner had before. */
function claimVolume(overlay: Overlay, service: Service, path: string): string | undefined {
  const { name: user, owner = user } = service.metadata;
  const names = [imageVolumeNameOf(user, path), imageVolumeNameOf(`${owner}-${user}`, path)];
  const existing = names
    .flatMap((name) => overlay.get('volume', name) ?? [])
    .find((volume) => mayUse(overlay, service, volume, path));
  if (existing !== undefined) {
    overlay.put('volume', { ...existing, metadata: { ...existing.metadata, owner } });
    return existing.metadata.name;
  }
  const name = names.find((one) => overlay.get('volume', one) === undefined);
  if (name === undefined || overlay.volumes().length >= volumeLimits.volumesMax) return undefined;
  const preview = markOf(service);
  overlay.put('volume', {
    kind: 'Volume',
    metadata: {
      ...overlay.metadata({ name, labels: {}, owner }),
      ...(preview !== undefined && { annotations: { [previewAnnotation]: preview } }),
    },
    spec: {},
    status: { phase: 'pending', epoch: 0, usedBy: [] },
  });
  return name;
}

/**
 * Whether the service may take the existing volume for `path` (M4). An import or a restore creates a volume
 * without an owner, which a service from a git commit may not claim.
 */
function mayUse(overlay: Overlay, service: Service, { metadata, status }: Volume, path: string): boolean {
  const origin = { service: service.metadata.name, path };
  const isOwn =
    metadata.owner === undefined
      ? service.status.commit === undefined
      : metadata.owner === service.metadata.owner;
  if (!isOwn || !same(status.fromImage ?? origin, origin)) return false;
  const privileges = new Privileges(overlay);
  return (
    privileges.protectionOfVolumes([metadata.name]) === undefined || privileges.of(service) !== undefined
  );
}

/** Whether the replica must be placed again. A held one is placed again when it is due. */
function isElsewhere(overlay: Overlay, replica: Assignment, mounts: readonly VolumeMount[]): boolean {
  const { service: name, node } = replica.spec;
  const service = overlay.get('service', name);
  if (service === undefined || mounts.length === 0 || isHeld(replica)) return false;
  return (
    isBoundElsewhere(service, replica.spec) ||
    mounts.some(({ volume }) => (overlay.get('volume', volume)?.status.node ?? node) !== node)
  );
}

function watchedMountsOf({ spec }: Service): unknown {
  const mounts = imageMountsOf(spec);
  return mounts.length === 0 ? undefined : mounts;
}

/**
 * Records in each volume the VOLUME for which it was made (M5). One without settings of its own also gets
 * those of `imageVolumes`.
 */
export function recordImageOrigins(overlay: Overlay): void {
  if (!overlay.changes('service', watchedMountsOf)) return;
  for (const { metadata, spec } of overlay.services()) {
    for (const { volume: name, target: path = '' } of imageMountsOf(spec)) {
      const volume = overlay.get('volume', name);
      if (volume === undefined || volume.status.fromImage !== undefined) continue;
      overlay.put('volume', {
        ...volume,
        spec: same(settingsOf(volume.spec), {})
          ? specFromSettings(imageSettingsOf(spec) ?? {}, volume)
          : volume.spec,
        status: { ...volume.status, fromImage: { service: metadata.name, path } },
      });
    }
  }
}
