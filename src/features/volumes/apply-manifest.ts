// Creates the volumes that manifests list or mount, and updates those that they list.
//
// A volume belongs to the manifest that created it. Another one may read it, but writes to it only if it lists it as `external`:
// two apps that both call a volume `data` must not share it by accident. One that an import or a restore created belongs to the
// first manifest that lists it or writes to it.

import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Manifest, ObjectChange } from '../../model/command.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import type { ServiceSpec, Volume } from '../../model/objects.ts';
import { exactSize } from '../../model/quantity.ts';
import { imageSettingsOf, imageVolumesIn } from '../../model/services/image-volumes.ts';
import { volumeNamesOf, writesVolume } from '../../model/services/volumes.ts';
import { obstacleInWeakness, obstacleToSync, writeThroughPlacesOf } from '../../model/volumes/mirrors.ts';
import { settingsOf } from '../../model/volumes/policy.ts';
import type { VolumeSettings, VolumeSpec } from '../../model/volumes/spec-schema.ts';
import { rootOf } from '../../server/state/apply/outcome.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { refusedOriginals } from './apply-conversion.ts';
import { volumeLimits } from './limits.ts';

/** A place at which a manifest names a volume. */
interface Mention {
  readonly manifest: Manifest;
  readonly name: string;
  readonly path: string;
  readonly isExternal: boolean;
  /** It lists the volume as its own, or begins to write to it. */
  readonly isClaim: boolean;
}

export const createVolumes: SectionApplier = (overlay, command) => {
  const { manifests } = command;
  const refusal = refusedOriginals(overlay, manifests);
  if (refusal !== undefined) return refusal;
  const mentions = manifests.flatMap((one, number) => mentionsIn(overlay, one, rootOf(manifests, number)));
  const changes = new Map<string, ObjectChange>();
  let count = overlay.sizeBefore('volume');
  // Claims first, so that a volume belongs to the manifest that writes to it.
  for (const {
    manifest: { owner },
    name,
    isExternal,
    isClaim,
  } of mentions.toSorted((a, b) => Number(b.isClaim) - Number(a.isClaim))) {
    if (changes.has(name) || isExternal) continue;
    const existing = overlay.get('volume', name);
    if (existing === undefined) {
      count += 1;
      const metadata = overlay.metadata({ name, labels: {}, owner });
      overlay.put('volume', {
        kind: 'Volume',
        metadata,
        spec: {},
        status: { phase: 'pending', epoch: 0, usedBy: [] },
      });
      changes.set(name, { kind: 'Volume', name, action: 'created' });
    } else if (existing.metadata.owner === undefined && isClaim) {
      overlay.put('volume', { ...existing, metadata: { ...existing.metadata, owner } });
      changes.set(name, { kind: 'Volume', name, action: 'updated' });
    } else if (existing.metadata.owner === owner)
      changes.set(name, { kind: 'Volume', name, action: 'unchanged' });
  }
  if (count > volumeLimits.volumesMax)
    return refused('CONFLICT', ['too-many-volumes', volumeLimits.volumesMax]);
  const issues = mentions.flatMap((mention): Issue[] => {
    const message = accessProblem(overlay, mention);
    return message === undefined ? [] : [{ path: mention.path, message }];
  });
  const specs = settingsIn(overlay, command);
  for (const [name, settings] of specs) {
    const volume = overlay.get('volume', name);
    const problems = {
      size: shrinkProblem(volume, settings),
      sync: weaknessProblem(overlay, volume, settings),
    };
    for (const [field, message] of Object.entries(problems)) {
      if (message === undefined) continue;
      const listed = mentions.find(
        (one) => one.name === name && !one.isExternal && one.path.endsWith('.name'),
      );
      issues.push({ path: listed?.path.replace(/name$/, field) ?? `spec.imageVolumes.${field}`, message });
    }
  }
  if (issues.length > 0) return refused('CONFLICT', ['volume-unusable'], issues.slice(0, limits.issuesMax));
  for (const name of updateSpecs(overlay, specs)) {
    if (changes.get(name)?.action !== 'created')
      changes.set(name, { kind: 'Volume', name, action: 'updated' });
  }
  return { kind: 'applied', changes: [...changes.values()] };
};

function shrinkProblem(volume: Volume | undefined, { sync, size = 0 }: VolumeSettings): string | undefined {
  const before = volume?.spec.size ?? 0;
  if (volume?.status.device === undefined || sync !== true || size >= before) return undefined;
  return `the volume "${volume.metadata.name}" cannot shrink: keep ${exactSize(before)}, or remove \`sync\`, and set it again after the switch`;
}

/** Refuses a new `sync` if the node of the volume, or all that are left for its mirror, would give the weaker promise. */
function weaknessProblem(
  overlay: Overlay,
  volume: Volume | undefined,
  settings: VolumeSettings,
): string | undefined {
  const places = writeThroughPlacesOf([settings], overlay.level);
  if (volume === undefined || volume.spec.sync === true || places.length === 0) return undefined;
  const able = overlay.nodes().filter((node) => obstacleToSync(node) === undefined);
  const weaknesses = able.flatMap((node) => obstacleInWeakness(node, places) ?? []);
  const owner = volume.status.phase === 'ready' ? overlay.get('node', volume.status.node ?? '') : undefined;
  return (
    obstacleInWeakness(owner, places) ?? (able.length - weaknesses.length < 2 ? weaknesses[0] : undefined)
  );
}

/** By volume. One that its manifest no longer lists keeps its spec, except with `prune`. */
function settingsIn(
  overlay: Overlay,
  { manifests, prune }: CommandOf<'manifest.apply'>,
): ReadonlyMap<string, VolumeSettings> {
  const specs = new Map<string, VolumeSettings>();
  // The copies and backups of a volume that nothing mounts any more go on.
  for (const manifest of prune ? manifests : []) {
    for (const name of programsIn(manifest).flatMap(({ spec }) => volumeNamesOf(spec)))
      if (overlay.get('volume', name)?.metadata.owner === manifest.owner) specs.set(name, {});
  }
  for (const { owner, services } of manifests) {
    for (const { name, spec } of services) {
      const settings = imageSettingsOf(spec);
      // Unchanged settings are skipped, so that editing one service does not reset a volume that its manifest lists.
      if (settings === undefined) continue;
      const isChanged = prune || !same(overlay.get('service', name)?.spec.imageVolumes, settings);
      for (const { volume } of imageVolumesIn(overlay.volumes(), name, owner))
        if (isChanged || lacksOnlyOff(overlay, volume, settings)) specs.set(volume, settings);
    }
  }
  for (const { name, external, ...spec } of manifests.flatMap(({ sections }) => sections?.volumes ?? [])) {
    if (external !== true) specs.set(name, spec);
  }
  return specs;
}

/** Earlier levels did not record `backup: off`. */
function lacksOnlyOff(overlay: Overlay, name: string, settings: VolumeSettings): boolean {
  const volume = overlay.get('volume', name);
  if (volume === undefined || settings.backup !== 'off') return false;
  return same({ ...settingsOf(volume.spec), noBackup: true }, specFromSettings(settings, volume));
}

/** Returns the names of the volumes that it has changed. */
function updateSpecs(overlay: Overlay, specs: ReadonlyMap<string, VolumeSettings>): readonly string[] {
  return [...specs].flatMap(([name, listed]) => {
    const volume = overlay.get('volume', name);
    const spec = specFromSettings(listed, volume);
    if (volume === undefined || same(volume.spec, spec)) return [];
    overlay.put('volume', { ...volume, spec });
    // To record a `backup: off` of an earlier level is no change.
    return same({ ...volume.spec, noBackup: true }, spec) ? [] : [name];
  });
}

/** Only `off` ends backups: the file does not know of those that were turned on in the dashboard. */
export function specFromSettings(settings: VolumeSettings, volume: Volume | undefined): VolumeSpec {
  const { backup = volume?.spec.backup, ...written } = settings;
  const rest = written.cache === true ? { ...written, copies: 0 } : written;
  if (backup === 'off') return { ...rest, noBackup: true };
  return typeof backup === 'object' ? { ...rest, backup } : rest;
}

function mentionsIn(overlay: Overlay, manifest: Manifest, root: string): readonly Mention[] {
  const { services, jobs = [], sections: { volumes: listed = [] } = {} } = manifest;
  const externals = new Set(listed.filter(({ external }) => external === true).map(({ name }) => name));
  const mounted =
    (table: 'service' | 'job') =>
    (
      { name: user, spec }: { readonly name: string; readonly spec: Pick<ServiceSpec, 'volumes'> },
      at: number,
    ): Mention[] =>
      volumeNamesOf(spec).map((name) => {
        const before = overlay.get(table, user)?.spec;
        return {
          manifest,
          name,
          path: `${root}spec.${table}s[${at}].mounts`,
          isExternal: externals.has(name),
          isClaim: writesVolume(spec, name) && !writesVolume(before ?? {}, name),
        };
      });
  return [
    ...listed.map(({ name }, at) => ({
      manifest,
      name,
      path: `${root}spec.volumes[${at}].name`,
      isExternal: externals.has(name),
      isClaim: true,
    })),
    ...services.flatMap(mounted('service')),
    ...jobs.flatMap(mounted('job')),
  ];
}

function accessProblem(
  overlay: Overlay,
  { manifest, name, isExternal, isClaim }: Mention,
): string | undefined {
  const volume = overlay.get('volume', name);
  if (volume === undefined)
    return `there is no volume "${name}": apply its manifest first, or remove external to create it`;
  const { owner } = volume.metadata;
  if (isExternal || !isClaim || owner === manifest.owner) return undefined;
  return `the volume "${name}" belongs to "${owner}": choose another name, or share its data with spec.volumes: [{ name: ${name}, external: true }]`;
}
