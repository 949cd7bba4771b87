// A *group* is the ready volumes of one node that a service, a job or an app ties together. They are copied
// at one moment, have the same holders, and move and fail over as one. `groupsOf` derives all groups from the
// rows. Loads without zod.
//
// A group is not stored. It merges and splits with the mounts of its users, so each volume has its own epoch
// and status.

import { asService } from '../jobs/jobs.ts';
import type { Job, Service, Volume } from '../objects.ts';
import { placedAppOf } from '../scheduling/app.ts';
import { volumeNamesOf } from '../services/volumes.ts';

export interface VolumeGroup {
  /** The owner. */
  readonly node: string;
  /** In the order of their names; at least one. */
  readonly volumes: readonly Volume[];
  /** The services and jobs (as `job/NAME`) that mount one of them, and the other members of their apps. */
  readonly users: readonly Service[];
}

/**
 * The rows from which groups are derived, such as an overlay. For a view, `groupsIn` of
 * src/features/volumes/control/groups.ts caches the result.
 */
export interface GroupSource {
  volumes(): Iterable<Volume>;
  services(): Iterable<Service>;
  jobs(): Iterable<Job>;
}

/** Every ready volume is in exactly one group. */
export function groupsOf(source: GroupSource): readonly VolumeGroup[] {
  const ready = [...source.volumes()].filter(({ status }) => status.phase === 'ready');
  if (ready.length === 0) return [];
  const left = new Map(ready.map((volume) => [volume.metadata.name, volume]));
  const ties = tiesByVolume(source);
  const groups: VolumeGroup[] = [];
  for (const first of ready) {
    if (!left.delete(first.metadata.name)) continue;
    const { node = '' } = first.status;
    const volumes = [first];
    const seen = new Set<Tie>();
    for (const { metadata } of volumes) {
      for (const tie of ties.get(metadata.name) ?? []) {
        if (seen.has(tie)) continue;
        seen.add(tie);
        for (const name of tie.flatMap(({ spec }) => volumeNamesOf(spec))) {
          const other = left.get(name);
          if (other?.status.node === node && left.delete(name)) volumes.push(other);
        }
      }
    }
    volumes.sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
    groups.push({ node, volumes, users: [...seen].flat() });
  }
  return groups;
}

/** Undefined unless the volume is ready. */
export const groupOf = (groups: readonly VolumeGroup[], name: string): VolumeGroup | undefined =>
  groups.find(({ volumes }) => volumes.some(({ metadata }) => metadata.name === name));

/**
 * The holders of any volume of the group. Just after two groups have merged, their volumes may still have
 * different ones.
 */
export const holdersOf = ({ volumes }: Pick<VolumeGroup, 'volumes'>): readonly string[] => [
  ...new Set(volumes.flatMap(({ status }) => status.holders ?? [])),
];

/** The members of apps that are placed as one, or one service or job. */
type Tie = readonly Service[];

const mayTie = ({ spec }: Service | Job): boolean => (spec.volumes ?? spec.app) !== undefined;

function tiesByVolume(source: GroupSource): ReadonlyMap<string, readonly Tie[]> {
  const users = [
    ...[...source.services()].filter(mayTie),
    ...[...source.jobs()].filter(mayTie).map(asService),
  ];
  const ties = new Map<string, Service[]>();
  for (const user of users)
    append(ties, user.spec.app === undefined ? user.metadata.name : `app/${placedAppOf(user)}`, user);
  const byVolume = new Map<string, Tie[]>();
  for (const tie of ties.values()) {
    for (const name of tie.flatMap(({ spec }) => volumeNamesOf(spec))) append(byVolume, name, tie);
  }
  return byVolume;
}

function append<Item>(lists: Map<string, Item[]>, key: string, item: Item): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}
