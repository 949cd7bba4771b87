// Plans the data half of a rollback: finds the node that has the data which was kept before a change of an
// app, and builds the request that restores it. The controller carries out the plan, and the routes use it to
// preview an undo. Pure.

import type { AppMembers } from '../../../model/apps.ts';
import type { Volume } from '../../../model/objects.ts';
import { imageChangeOf } from '../../../model/services/image-changes.ts';
import { appRevisionBefore } from '../../../model/services/undo-plan.ts';
import { isWrittenByOthers } from '../../../model/volumes/app-volumes.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { OperationRequest } from '../../../model/volumes/operation-commands.ts';
import { isAnchored, isCache } from '../../../model/volumes/policy.ts';
import type { VolumeState } from '../../../protocol/agent/volume-orders.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import type { VolumeFacts } from '../../volumes/control/copies.ts';
import { isLost, restoreIntentFor } from '../../volumes/control/failover-plan.ts';
import { groupIn } from '../../volumes/control/groups.ts';
import { restoreTargetsOf } from '../../volumes/control/keepers.ts';
import { isBeforeRollout } from '../../volumes/control/rollout-entries.ts';
import { unreportedNodes } from '../../volumes/control/survivors.ts';
import { keepsBeforeRollout, readyVolumes } from '../state/facts.ts';
import { keptDataTime } from '../state/kept-at.ts';

export interface Restore {
  readonly request: Extract<OperationRequest, { sources: object }>;
  /** The moment that the data shows. */
  readonly time: string;
}

export const groupsOfApp = (view: View, app: AppMembers): readonly VolumeGroup[] => [
  ...new Set(readyVolumes(rowsOf(view), app).map((volume) => groupIn(view, volume))),
];

/**
 * Plans the restore of one group to the data of `keptAt`. Returns a string with the reason if that is
 * impossible, and undefined if the group has nothing to restore. With `app`, the data of other apps stays as it is.
 */
export function planRestore(
  facts: VolumeFacts,
  group: VolumeGroup,
  keptAt: string,
  app?: string,
): Restore | string | undefined {
  const { node: owner, users } = group;
  const volumes = group.volumes.filter((one) => app === undefined || !isWrittenByOthers(one, app, users));
  const staying = group.volumes.filter((one) => !volumes.includes(one));
  const isNeeded = (one: Volume): boolean =>
    keepsBeforeRollout(one) && one.metadata.createdAt < keptAt && !isCache(one);
  const needed = volumes.filter(isNeeded);
  // The best node first. Data that shares files with the live volume may be incomplete, and a former holder may refuse the app.
  const nodeRank = ([node, { kept }]: [string, VolumeState]): number => {
    if (kept.some(({ rollout, isShared }) => rollout === keptAt && isShared)) return 2;
    return node === owner ? 0 : restoreTargetsOf(group, facts.view).includes(node) ? 1 : 3;
  };
  const reports = [...facts.states.current].sort((a, b) => nodeRank(a) - nodeRank(b));
  for (const [to, { kept }] of reports) {
    const keptEntry = ({ metadata }: Volume): (typeof kept)[number] | undefined =>
      kept.find((one) => one.uid === metadata.uid && one.rollout === keptAt && isBeforeRollout(one, facts));
    const entries = volumes.flatMap((one) => keptEntry(one) ?? []);
    const [first] = entries;
    if (first === undefined || !needed.every(keptEntry) || (needed.length === 0 && to !== owner)) continue;
    if (to !== owner && staying.length > 0)
      return `only ${to} has the data from before the change, and ${volumeNames(staying)} must stay as it is now: run \`orion volume move ${first.name} ${to}\` first`;
    const lacking = volumes.filter((one) => keptEntry(one) === undefined);
    if (to !== owner && lacking.some((one) => isAnchored(one) && !isLost(one, facts))) continue;
    // Caches start empty on another node, as they would after a failover.
    const leavesCaches = to !== owner && lacking.length > 0 && lacking.every(isCache);
    const isOwnerOutdated =
      leavesCaches || volumes.some((one) => restoreIntentFor(one, facts)?.isOwnerOutdated);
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
    ? `no connected node has the data of ${volumeNames(needed)} from before the change`
    : `${owner} lacks the data of ${volumeNames(needed)} from before the change, and no other node has ${volumeNames(anchored)}`;
}

/**
 * A fallback for an undo of the edit at the log index `since`, if the data from before that edit is gone.
 * Returns the revision of the app before its last change of images, provided that the data from then can be
 * restored, and that its images had worked: the last change may be the way back from a failed one.
 */
export function revisionWithData(facts: VolumeFacts, app: AppMembers, since: number): number | undefined {
  const { view } = facts;
  if (!needsOtherData(facts, app, since)) return undefined;
  const changes = app.services.flatMap(({ metadata }) => {
    const rows = view.revisionsOf(metadata.name);
    return rows.filter(
      (row) => row.index <= since && row.revision > 1 && imageChangeOf(row, rows) === 'changed',
    );
  });
  const last = Math.max(0, ...changes.map(({ index }) => index));
  const revision = appRevisionBefore(app, view, last);
  const hadFailedImage = app.services.some(({ metadata }) => {
    const rows = view.revisionsOf(metadata.name);
    const row = rows.findLast(({ index }) => index < last);
    return row !== undefined && row.result !== 'complete' && imageChangeOf(row, rows) === 'changed';
  });
  return last < since && revision > 0 && !hadFailedImage && canRestore(facts, app, last)
    ? revision
    : undefined;
}

/**
 * A fallback if the first changes from the log index `since` on are edits that never completed, and have left no data, as during an
 * outage. Returns the index of the next change whose earlier data can be restored. No other image has run on that data.
 */
export function laterChangeWithData(facts: VolumeFacts, app: AppMembers, since: number): number | undefined {
  if (!needsOtherData(facts, app, since)) return undefined;
  const changes = app.services.flatMap(({ metadata }) => {
    const rows = facts.view.revisionsOf(metadata.name);
    return rows
      .filter(({ index }) => index >= since)
      .map((row) => ({
        index: row.index,
        isUnfinishedEdit: row.result !== 'complete' && imageChangeOf(row, rows) !== 'changed',
      }));
  });
  for (const { index, isUnfinishedEdit } of changes.toSorted((a, b) => a.index - b.index)) {
    if (canRestore(facts, app, index)) return index;
    if (!isUnfinishedEdit) return undefined;
  }
  return undefined;
}

/** Whether the data from before the log index `since` is known to be out of reach. */
const needsOtherData = (facts: VolumeFacts, app: AppMembers, since: number): boolean =>
  unreportedNodes(facts).length === 0 && !canRestore(facts, app, since);

function canRestore(facts: VolumeFacts, app: AppMembers, since: number): boolean {
  const keptAt = keptDataTime(app, rowsOf(facts.view), since) ?? '';
  return groupsOfApp(facts.view, app).every(
    (group) => typeof planRestore(facts, group, keptAt, app.name) !== 'string',
  );
}

const volumeNames = (volumes: readonly Volume[]): string =>
  volumes.map(({ metadata }) => metadata.name).join(', ');
