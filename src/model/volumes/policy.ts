// The defaults of a volume's spec. Loads without zod.

import type { VolumeSpec } from './spec-schema.ts';

export type VolumePolicy = {
  [Field in Exclude<keyof VolumeSpec, 'backup' | 'disk' | 'manyWriters' | 'sync' | 'size'>]-?: NonNullable<
    VolumeSpec[Field]
  >;
};

/** What `failover: auto` in a manifest stands for. */
export const automaticFailover = { afterSeconds: 60, maxAgeSeconds: 900 } as const;

export const policyOf = (spec: Omit<VolumeSpec, 'backup'>): VolumePolicy => ({
  copies: spec.copies ?? 1,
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
export const lacksFailoverSetting = ({ failover, copies, sync }: Omit<VolumeSpec, 'backup'>): boolean =>
  failover === undefined && copies !== 0 && sync !== true;

/** A volume with neither copies nor backups has data that can be rebuilt. */
export const isCache = ({ spec }: { readonly spec: VolumeSpec }): boolean =>
  spec.copies === 0 && spec.backup === undefined;

interface GroupVolume {
  readonly spec: VolumeSpec;
  readonly status?: { readonly fromImage?: object | undefined };
}

/** A volume for an image's VOLUME may join a group at any time. Without its own `failover`, it uses that of the group. */
export const followsGroup = ({ spec, status }: GroupVolume): boolean =>
  status?.fromImage !== undefined && spec.failover === undefined && spec.sync !== true;

/** The volumes of a group whose `failover` counts. From level 4 on, caches follow the others. */
export function decidingVolumes<One extends GroupVolume>(
  volumes: readonly One[],
  level: number,
): readonly One[] {
  if (level < 4 || volumes.every(isCache)) return volumes;
  const kept = volumes.filter((one) => !isCache(one));
  return kept.every(followsGroup) ? kept : kept.filter((one) => !followsGroup(one));
}

/** Volumes fail over together, so each must allow it, and the most cautious values apply. */
export function automaticFailoverOf(
  group: readonly GroupVolume[],
  level: number,
): Exclude<VolumePolicy['failover'], 'manual'> | undefined {
  const volumes = decidingVolumes(group, level);
  const policies = volumes.map(({ spec }) => policyOf(spec).failover).filter((one) => one !== 'manual');
  if (policies.length < volumes.length) return undefined;
  return {
    afterSeconds: Math.max(...policies.map(({ afterSeconds }) => afterSeconds)),
    maxAgeSeconds: Math.min(...policies.map(({ maxAgeSeconds }) => maxAgeSeconds)),
  };
}
