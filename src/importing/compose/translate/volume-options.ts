// The settings of an app's volumes: `x-orion` has the defaults, and `x-orion.volumes` overrides them for single volumes.

import type { ServiceFacts } from '../../../model/data-facts.ts';
import type { Device } from '../../../model/services/container-schema.ts';
import type { VolumeSettings } from '../extension.ts';
import type { App, Member } from './app.ts';
import type { Mount } from './host-paths.ts';

export interface VolumeOptions {
  /** The entries of `spec.volumes`. */
  readonly listed: readonly (VolumeSettings & { readonly name: string; readonly external?: true })[];
  /** `spec.imageVolumes`. */
  readonly ofImages: VolumeSettings | undefined;
}

const mountsOf = ({ draft }: Member): readonly Mount[] => (draft.get('mounts') ?? []) as readonly Mount[];

/** Call it after the mounts have been set. Throws INVALID. */
export function volumeOptionsOf(app: App): VolumeOptions {
  const { members, storage } = app;
  const {
    protect: _protect,
    volumes: _volumes,
    local: _local,
    optional: _optional,
    update: _update,
    reachable: _reachable,
    ...written
  } = storage.extension;
  const defaults: VolumeSettings = { ...(isAutomatic(app) && { failover: 'auto' }), ...written };
  const settingsOf = (own: VolumeSettings): VolumeSettings => {
    const { failover, sync, ...others } = { ...inheritedBy(own, defaults), ...own };
    // A volume without copies inherits neither `failover` nor `sync`.
    if (others.cache === true) return { ...others, ...own };
    if (others.copies === 0 && (own.copies === 0 || sync !== true)) return { ...others, ...own };
    return { ...others, ...(sync !== undefined && { sync }), ...(failover !== undefined && { failover }) };
  };
  const own = ownSettingsOf(app);
  const names = new Set([...members.values()].flatMap(mountsOf).flatMap(({ volume }) => volume ?? []));
  const entryOf = (name: string): VolumeOptions['listed'] => {
    if (storage.isForeign(name)) return [{ name, external: true }];
    const disk = storage.chosenDiskOf(name);
    const settings = {
      ...(disk !== undefined && { disk }),
      ...(wasShared(app, name) && { manyWriters: true }),
      ...settingsOf(own.get(name) ?? {}),
    };
    return Object.keys(settings).length === 0 ? [] : [{ name, ...settings }];
  };
  const listed = [...names].flatMap(entryOf);
  const { services } = storage;
  const hasImageVolumes =
    services.length === 0 || storage.isProtected || services.some((one) => one.imageVolumes !== undefined);
  return { listed, ofImages: hasImageVolumes ? settingsOf({}) : undefined };
}

/** Whether the app gets `impliedFailoverLabel`. One that has had automatic failover without it stays as it is. */
export function isFailoverImplied({ storage }: App, { ofImages }: VolumeOptions): boolean {
  const { extension, services } = storage;
  const isWritten =
    extension.failover !== undefined ||
    Object.values(extension.volumes ?? {}).some(({ failover = 'manual' }) => failover !== 'manual');
  if (isWritten || ofImages?.failover === undefined) return false;
  return services.some((one) => one.isFailoverImplied) || !services.some(hasAutomaticFailover);
}

const hasAutomaticFailover = ({ imageVolumes }: ServiceFacts): boolean => imageVolumes?.isAutomatic === true;

/** The defaults without those that contradict what a volume says about itself. */
function inheritedBy(own: VolumeSettings, defaults: VolumeSettings): VolumeSettings {
  if (own.cache === true) {
    const { copies: _copies, backup: _backup, ...others } = defaults;
    return others;
  }
  const { cache, ...others } = defaults;
  return cache === true && ((own.copies ?? 0) > 0 || own.sync === true) ? others : defaults;
}

/** By volume. */
function ownSettingsOf({ project, storage, findings }: App): ReadonlyMap<string, VolumeSettings> {
  const settings = new Map<string, VolumeSettings>();
  for (const [key, field] of project.model.get('x-orion')?.get('volumes')?.entries() ?? []) {
    const isNamed = project.model.get('volumes')?.get(key) !== undefined || storage.volumeByKey.has(key);
    const found = isNamed ? key : field.part(key).filePath();
    if (!isNamed && !storage.volumeByKey.has(found))
      throw field.error(
        `there is no volume "${key}": use a name from the top-level "volumes", or a mounted path`,
      );
    const volume = storage.volumeByKey.get(found);
    if (volume !== undefined)
      settings.set(volume, { ...settings.get(volume), ...storage.extension.volumes?.[key] });
    else if (storage.volumeByKey.has(found))
      findings.say(`The settings for ${key} in x-orion have no effect, because it is not a volume.`);
  }
  return settings;
}

/** Several replicas that have written to one directory may write to the volume that replaces it. */
function wasShared({ members, storage }: App, volume: string): boolean {
  const isConverted = [...storage.volumeByKey].some(
    ([path, one]) => one === volume && path.startsWith('/') && storage.replacementOf(path) !== undefined,
  );
  const writes = (member: Member): boolean =>
    mountsOf(member).some((one) => one.volume === volume && one.readOnly !== true);
  return (
    storage.isProtected &&
    isConverted &&
    [...members.values()].some((member) => Number(member.draft.get('replicas')) > 1 && writes(member))
  );
}

const needsDevice = ({ draft, placement }: Member): boolean =>
  placement['gpus'] !== undefined ||
  ((draft.get('devices') ?? []) as readonly (string | Device)[]).some(
    (one) => typeof one === 'string' || one.optional !== true,
  );

/**
 * A protected app fails over by itself if it can survive. Only `orion start` can ask the cluster, so other callers decide by the file.
 * A small cluster cannot tell yet: it stores the wish, and suspends it until a failover would succeed.
 */
function isAutomatic({ cluster, members, storage }: App): boolean {
  if (!storage.isProtected) return false;
  if (cluster?.data?.isSmall === true && storage.reviewsAll) return true;
  const wasAutomatic = storage.services.some(hasAutomaticFailover);
  if (wasAutomatic || storage.protection !== undefined)
    return wasAutomatic || storage.protection?.isAutomatic === true;
  return (
    cluster?.data?.keepsQuorum === true &&
    storage.paths.every(({ isWritable }) => !isWritable) &&
    ![...members.values()].some(needsDevice)
  );
}
