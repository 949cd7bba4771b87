// The defaults of a volume's spec. Loads without zod.

import type { VolumeSpec } from './spec-schema.ts';

export type VolumePolicy = {
  [Field in Exclude<keyof VolumeSpec, 'backup'>]-?: NonNullable<VolumeSpec[Field]>;
};

/** What `failover: auto` in a manifest stands for. */
export const automaticFailover = { afterSeconds: 60, maxAgeSeconds: 900 } as const;

export const policyOf = (spec: VolumeSpec): VolumePolicy => ({
  copies: spec.copies ?? 1,
  everySeconds: spec.everySeconds ?? 60,
  pauseSeconds: spec.pauseSeconds ?? 5,
  megabytesPerSecond: spec.megabytesPerSecond ?? 50,
  failover: spec.failover ?? 'manual',
  exclude: spec.exclude ?? [],
  keepBeforeRollout: spec.keepBeforeRollout ?? 1,
});
