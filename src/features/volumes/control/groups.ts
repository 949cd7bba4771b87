// The groups of a view, computed once for each applied entry.

import type { Volume } from '../../../model/objects.ts';
import { groupsOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import type { View } from '../../../server/state/view.ts';

interface Grouping {
  readonly index: number;
  readonly groups: readonly VolumeGroup[];
  readonly byName: ReadonlyMap<string, VolumeGroup>;
}

const known = new WeakMap<View, Grouping>();

function groupingOf(view: View): Grouping {
  const last = known.get(view);
  if (last?.index === view.appliedIndex) return last;
  const groups = groupsOf({
    volumes: () => view.table('volume').values(),
    services: () => view.services.values(),
    jobs: () => view.table('job').values(),
  });
  const byName = new Map(
    groups.flatMap((group) => group.volumes.map(({ metadata }) => [metadata.name, group] as const)),
  );
  const grouping = { index: view.appliedIndex, groups, byName };
  known.set(view, grouping);
  return grouping;
}

export const groupsIn = (view: View): readonly VolumeGroup[] => groupingOf(view).groups;

/** A volume that is not ready counts as a group of its own. */
export const groupIn = (view: View, volume: Volume): VolumeGroup =>
  groupingOf(view).byName.get(volume.metadata.name) ?? {
    node: volume.status.node ?? '',
    volumes: [volume],
    users: [],
  };

export const unreadyIn = (view: View): readonly VolumeGroup[] =>
  [...view.table('volume').values()]
    .filter(({ status }) => status.phase !== 'ready')
    .map((volume) => groupIn(view, volume));
