// The groups of a view, computed once for each applied entry.

import { groupsOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import type { View } from '../../state/view.ts';

const known = new WeakMap<View, { readonly index: number; readonly groups: readonly VolumeGroup[] }>();

export function groupsIn(view: View): readonly VolumeGroup[] {
  const last = known.get(view);
  if (last?.index === view.appliedIndex) return last.groups;
  const groups = groupsOf({
    volumes: () => view.table('volume').values(),
    services: () => view.services.values(),
    jobs: () => view.table('job').values(),
  });
  known.set(view, { index: view.appliedIndex, groups });
  return groups;
}
