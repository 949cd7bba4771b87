// Tells the data from before a rollout from later data with the same label. A replica keeps the data on each node on which it starts, so
// after a move or a failover, the new image may have run on it already. Pure.

import type { VolumeState } from '../../../protocol/agent/volume-orders.ts';
import type { VolumeFacts } from './copies.ts';

type Entry = VolumeState['kept'][number];

/** Whether the same version has run on `entry` as on the earliest entry of its volume and rollout. */
export function isBeforeRollout({ uid, rollout, version }: Entry, { states }: VolumeFacts): boolean {
  const [earliest] = [...states.current.values()]
    .flatMap(({ kept }) => kept.filter((one) => one.uid === uid && one.rollout === rollout))
    .toSorted((a, b) => a.time.localeCompare(b.time));
  return version === earliest?.version;
}
