// The space that the volumes of a group need on the disks of another node. Pure.

import type { Volume } from '../../../model/objects.ts';
import { defaultPlace } from '../../../model/volumes/places.ts';
import type { VolumeFacts } from './copies.ts';
import { copyIn, directoryIn, type VolumeStates } from './states.ts';

/** Whether `node` has earlier files of the volume, from which a copy starts. */
function canReuse({ metadata, status }: Volume, node: string, { states }: VolumeFacts): boolean {
  const state = states.last.get(node);
  const isOutdated = (directoryIn(state, metadata)?.epoch ?? Infinity) < status.epoch;
  return isOutdated || state?.kept.some(({ uid, isReusable }) => uid === metadata.uid && isReusable) === true;
}

export const reusesFiles = (volumes: readonly Volume[], node: string, facts: VolumeFacts): boolean =>
  volumes.some((one) => canReuse(one, node, facts));

export const volumesOn = (place: string, volumes: readonly Volume[]): readonly Volume[] =>
  volumes.filter(({ spec }) => (spec.disk ?? defaultPlace) === place);

/** The size of the volumes of which `node` has neither a copy nor files to reuse. */
export const bytesToSend = (volumes: readonly Volume[], node: string, facts: VolumeFacts): number =>
  volumes
    .filter(
      (one) => copyIn(facts.states.last.get(node), one.metadata) === undefined && !canReuse(one, node, facts),
    )
    .reduce(
      (sum, { metadata, status }) =>
        sum + (directoryIn(facts.states.last.get(status.node ?? ''), metadata)?.sizeBytes ?? 0),
      0,
    );

/** What copies may still take on a named disk. Undefined if the node has not reported that. */
export const spareBytesOn = (disk: string, node: string, { current }: VolumeStates): number | undefined =>
  current.get(node)?.space?.find((one) => one.disk === disk)?.spareBytes;

export interface SpaceFacts extends VolumeFacts {
  /** What copies may still take in the agent's own directory. Without it, only named disks are checked. */
  readonly spareBytesOf?: (node: string) => number | undefined;
}

/** Whether a disk of `node` is too full for its share of `volumes`. */
export const lacksSpace = (volumes: readonly Volume[], node: string, facts: SpaceFacts): boolean =>
  placesOf({ volumes }).some((place) => {
    const spareBytes =
      place === defaultPlace ? facts.spareBytesOf?.(node) : spareBytesOn(place, node, facts.states);
    return (spareBytes ?? Infinity) < bytesToSend(volumesOn(place, volumes), node, facts);
  });

export const placesOf = ({ volumes }: { readonly volumes: readonly Volume[] }): readonly string[] => [
  ...new Set(volumes.map(({ spec }) => spec.disk ?? defaultPlace)),
];
