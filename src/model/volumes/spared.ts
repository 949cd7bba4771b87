// Which users of a group its fence *spares*: they keep running without a leader, and so run twice if their node was only cut off.
// The epoch keeps the two sides apart, and the former owner sets its directory aside, as after a failover by hand. Loads without zod.
//
// The members of an app need each other, so they are spared together. Another app that mounts the same volume decides for itself.

import { groupBy } from '../../lib/group-by.ts';
import { servesDns } from '../network/dns-servers.ts';
import type { Service, Volume } from '../objects.ts';
import { volumeNamesOf } from '../services/volumes.ts';
import type { VolumeGroup } from './groups.ts';
import type { VolumeSpec } from './spec-schema.ts';

export const sparingLevel = 6;

/** `failover.fence`, if it is written. */
export const fenceSettingOf = ({ failover }: Pick<VolumeSpec, 'failover'>): boolean | undefined =>
  typeof failover === 'object' ? failover.fence : undefined;

/** The sorted names of those users. */
export function sparedUsersOf({ volumes, users }: VolumeGroup): readonly string[] {
  // A second writer would break the promise that no synced write is lost.
  if (volumes.some(({ spec, status }) => spec.sync === true || status.device !== undefined)) return [];
  const apps = groupBy(users, ({ metadata, spec }) => (spec.app ? `app/${spec.app}` : metadata.name));
  return [...apps.values()]
    .filter((members) => isSpared(members, volumes))
    .flatMap((members) => members.map(({ metadata }) => metadata.name))
    .sort();
}

/** Any volume that it mounts may demand the fence, but only one of its own manifest may waive it. */
export function isSpared(members: readonly Service[], volumes: readonly Volume[]): boolean {
  const names = new Set(members.flatMap(({ spec }) => volumeNamesOf(spec)));
  const mounted = volumes.filter(({ metadata }) => names.has(metadata.name));
  const isWaived = ({ metadata, spec }: Volume): boolean =>
    fenceSettingOf(spec) === false && members.some((one) => one.metadata.owner === metadata.owner);
  return (
    mounted.every(({ spec }) => fenceSettingOf(spec) !== true) &&
    (mounted.some(isWaived) || members.some(servesDns))
  );
}
