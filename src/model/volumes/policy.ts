// Interprets the spec of a volume: its defaults (`policyOf`), whether its data may be given up, and the
// failover settings and lease of its group. Loads without zod.

import { limits } from '../../lib/limits.ts';
import { supportedLevel } from '../level.ts';
import type { VolumeSettings, VolumeSpec } from './spec-schema.ts';

export type VolumePolicy = {
  [
    Field in Exclude<
      keyof VolumeSpec,
      'backup' | 'noBackup' | 'cache' | 'disk' | 'manyWriters' | 'sync' | 'weakSync' | 'size'
    >
  ]-?: NonNullable<VolumeSpec[Field]>;
};

/** What `failover: auto` in a manifest stands for. */
export const automaticFailover = { afterSeconds: 60, maxAgeSeconds: 900 } as const;

export const policyOf = (spec: Omit<VolumeSpec, 'backup'>): VolumePolicy => ({
  copies: spec.copies ?? (spec.cache === true ? 0 : 1),
  everySeconds: spec.everySeconds ?? 60,
  pauseSeconds: spec.pauseSeconds ?? 5,
  megabytesPerSecond: spec.megabytesPerSecond ?? 50,
  failover: spec.failover ?? (spec.sync === true ? automaticFailover : 'manual'),
  exclude: spec.exclude ?? [],
  keepBeforeRollout: spec.keepBeforeRollout ?? 1,
});

export const failsOverByItself = (spec: Omit<VolumeSpec, 'backup'>): boolean =>
  policyOf(spec).failover !== 'manual';

/** Whether it could fail over by itself, and its file has not decided that. */
export const lacksFailoverSetting = (spec: Omit<VolumeSpec, 'backup'>): boolean =>
  spec.failover === undefined && policyOf(spec).copies > 0 && spec.sync !== true;

/** Whether its data can be rebuilt. Only a cache starts empty without a user's consent. */
export const isCache = ({ spec }: { readonly spec: VolumeSpec }): boolean => spec.cache === true;

/** What a manifest says for this spec. */
export function settingsOf({ backup, noBackup, ...others }: VolumeSpec): VolumeSettings {
  if (noBackup === true) return { ...others, backup: 'off' };
  return backup === undefined || backup.isDefault === true ? others : { ...others, backup };
}

/** Whether a user has given it backups, and not the default target. */
export const hasOwnBackup = ({ spec }: { readonly spec: VolumeSpec }): boolean =>
  spec.backup !== undefined && spec.backup.isDefault !== true;

/** As {@link isCache}, for apply. Below level 6, a volume with neither copies nor backups of its own counts as one. */
export const isCacheAt = (level: number, { spec }: { readonly spec: VolumeSpec }): boolean =>
  spec.cache ?? (level < 6 && spec.copies === 0 && !hasOwnBackup({ spec }));

/**
 * Whether it ties its group to its node: it has no copies, but is no cache, so a restore or a trial needs its
 * data.
 */
export const isAnchored = (volume: { readonly spec: VolumeSpec }): boolean =>
  volume.spec.copies === 0 && !isCache(volume);

/** For a library that fits on no other node. */
export const uncopiedHint = 'set `copies: 0`';

interface GroupVolume {
  readonly spec: VolumeSpec;
  readonly status?: { readonly fromImage?: object | undefined };
}

/** A volume for an image's VOLUME may join a group at any time. Without its own `failover`, it uses that of the group. */
export const followsGroup = ({ spec, status }: GroupVolume): boolean =>
  status?.fromImage !== undefined && spec.failover === undefined && spec.sync !== true;

/** The volumes of a group whose `failover` counts. Caches follow the others. Apply passes its `level`, here and below. */
export function decidingVolumes<One extends GroupVolume>(
  volumes: readonly One[],
  level: number = supportedLevel,
): readonly One[] {
  const kept = volumes.filter((one) => !isCacheAt(level, one));
  if (kept.length === 0) return volumes;
  return kept.every(followsGroup) ? kept : kept.filter((one) => !followsGroup(one));
}

/** Volumes fail over together, so each must allow it, and the most cautious values apply. */
export function automaticFailoverOf(
  group: readonly GroupVolume[],
  level: number = supportedLevel,
): Exclude<VolumePolicy['failover'], 'manual'> | undefined {
  const volumes = decidingVolumes(group, level);
  const policies = volumes.map(({ spec }) => policyOf(spec).failover).filter((one) => one !== 'manual');
  if (policies.length < volumes.length) return undefined;
  return {
    afterSeconds: Math.max(...policies.map(({ afterSeconds }) => afterSeconds)),
    maxAgeSeconds: Math.min(...policies.map(({ maxAgeSeconds }) => maxAgeSeconds)),
  };
}

/** Whether the group's automatic failover waits for more machines (src/features/volumes/control/suspension.ts). */
export const isFailoverSuspended = (
  group: readonly { readonly status: { readonly failoverSuspended?: true | undefined } }[],
): boolean => group.some(({ status }) => status.failoverSuspended === true);

/** A failover by hand waits for the lease, too, so a very long `afterSeconds` does not apply in full. */
export const leaseSecondsMax = 300;

/** Whether a failover continues from a copy of the volume. */
export const reliesOnCopy = ({ spec }: GroupVolume): boolean =>
  spec.sync !== true && policyOf(spec).copies > 0;

/**
 * The lease of a group with automatic failover, if it is longer than that of `onIsolation: stop`. The writes of that time count as
 * lost, so it takes at most half of what `maxAgeSeconds` leaves after one interval between copies. Synchronous volumes have it only
 * while they lack a current mirror.
 */
export function leaseSecondsOf(
  group: readonly GroupVolume[],
  level: number = supportedLevel,
): number | undefined {
  const failover = automaticFailoverOf(group, level);
  const copied = group.some(reliesOnCopy)
    ? group.filter(reliesOnCopy)
    : group.filter(({ spec }) => spec.sync);
  const intervals = copied.map(({ spec }) => policyOf(spec).everySeconds);
  if (failover === undefined || intervals.length === 0) return undefined;
  const spareSeconds = Math.floor((failover.maxAgeSeconds - Math.min(...intervals)) / 2);
  const seconds = Math.min(failover.afterSeconds, spareSeconds, leaseSecondsMax);
  return seconds * 1_000 > limits.nodeDownMs ? seconds : undefined;
}
