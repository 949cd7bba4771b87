// Finds the holders that can do work in place of an owner, which would need space for a local copy: serving
// an export, and keeping the data from before a rollout. The orders list the latter as `keepers`.

import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { obstacleAtTarget, usersAsApp } from '../../../model/volumes/operations.ts';
import { disksOf, obstacleInDisks } from '../../../model/volumes/places.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { hasCurrentCopy, type VolumeFacts } from './copies.ts';

/** The holders that are connected and have a whole copy in the current epoch. */
export const currentHoldersOf = (group: VolumeGroup, { states }: VolumeFacts): readonly string[] =>
  holdersOf(group).filter((node) => states.current.has(node) && hasCurrentCopy(group, node, states));

/** The current holders on which a restore of the group would be accepted, by name. */
export const keepersOf = (group: VolumeGroup, facts: VolumeFacts): string[] =>
  currentHoldersOf(group, facts)
    .filter((node) => restoreTargetsOf(group, facts.view).includes(node))
    .sort();

/** A group lasts for one applied entry (groups.ts), so reports do not repeat the checks. */
const restoreTargets = new WeakMap<VolumeGroup, readonly string[]>();

/** The holders on which a restore of the group would be accepted, whether they are connected or not. */
export function restoreTargetsOf(group: VolumeGroup, view: View): readonly string[] {
  const known = restoreTargets.get(group);
  if (known !== undefined) return known;
  const rows = rowsOf(view);
  const app = usersAsApp(group.volumes, rows);
  const disks = disksOf(group.volumes);
  const targets = holdersOf(group).filter(
    (node) =>
      (obstacleInDisks(view.nodes.get(node), disks) ?? obstacleAtTarget(app, node, rows)) === undefined,
  );
  restoreTargets.set(group, targets);
  return targets;
}
