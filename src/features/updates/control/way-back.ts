// Finds the data that was kept before a change of an app, and plans its restore. Pure.

import type { AppMembers } from '../../../model/apps.ts';
import type { Volume } from '../../../model/objects.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { OperationRequest } from '../../../model/volumes/operation-commands.ts';
import { isAnchored, isCache, isExpendable } from '../../../model/volumes/policy.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import type { VolumeFacts } from '../../volumes/control/copies.ts';
import { isLost, restoreOf } from '../../volumes/control/failover-plan.ts';
import { groupIn } from '../../volumes/control/groups.ts';
import { isKept, volumesIn } from '../state/facts.ts';

export interface Restore {
  readonly request: Extract<OperationRequest, { sources: object }>;
  /** The moment that the data shows. */
  readonly time: string;
}

export const groupsOfApp = (view: View, app: AppMembers): readonly VolumeGroup[] => [
  ...new Set(volumesIn(rowsOf(view), app).map((volume) => groupIn(view, volume))),
];

/** The restore of one group, or why there is none. Undefined if the group had nothing that must be restored. */
export function planRestore(
  facts: VolumeFacts,
  { node: owner, volumes }: VolumeGroup,
  keptAt: string,
): Restore | string | undefined {
  const isNeeded = (one: Volume): boolean =>
    isKept(one) &&
    one.metadata.createdAt < keptAt &&
    !isCache(one) &&
    !(isExpendable(one) && isLost(one, facts));
  const needed = volumes.filter(isNeeded);
  const reports = [...facts.states.current].sort(([a], [b]) => Number(b === owner) - Number(a === owner));
  for (const [to, { kept }] of reports) {
    const entryOf = ({ metadata }: Volume): (typeof kept)[number] | undefined =>
      kept.find(({ uid, rollout }) => uid === metadata.uid && rollout === keptAt);
    const entries = volumes.flatMap((one) => entryOf(one) ?? []);
    const [first] = entries;
    if (first === undefined || !needed.every(entryOf) || (needed.length === 0 && to !== owner)) continue;
    const lacking = volumes.filter((one) => entryOf(one) === undefined);
    if (to !== owner && lacking.some((one) => isAnchored(one) && !isLost(one, facts))) continue;
    // Caches start empty on another node, as they would after a failover.
    const leavesCaches = to !== owner && lacking.length > 0 && lacking.every(isCache);
    const isOwnerOutdated = leavesCaches || volumes.some((one) => restoreOf(one, facts)?.isOwnerOutdated);
    const sources = entries.map(({ name, id }) => [name, { kind: 'kept', volume: name, id }] as const);
    const request = {
      operation: 'restore',
      name: first.name,
      to,
      sources: Object.fromEntries(sources),
    } as const;
    return { request: { ...request, ...(isOwnerOutdated && { isOwnerOutdated }) }, time: first.time };
  }
  if (needed.length === 0) return undefined;
  const anchored = volumes.filter((one) => isAnchored(one) && !isLost(one, facts));
  return anchored.length === 0
    ? `no connected node has the data of ${namesOf(needed)} from before the change`
    : `${owner} lacks the data of ${namesOf(needed)} from before the change, and no other node has ${namesOf(anchored)}`;
}

const namesOf = (volumes: readonly Volume[]): string =>
  volumes.map(({ metadata }) => metadata.name).join(', ');
