// Spreads the data that was kept before a recent change of images to further nodes, so that the update can
// still be undone after the loss of any one machine. orders.ts sends each transfer to both of its nodes.
// Pure.
//
// - That data belongs on the holders and on the owner. The owner would need a full copy of it, so it gets
//   none if two holders can take a restore.
// - A single holder needs a full copy, too, the *precopy*. After a failover, the app would overwrite the
//   files that the kept data shares with the holder's copy.
// - A holder that is down counts for neither rule.
// - The orders follow from the reports alone. They end when the receiver reports the entry, and begin again
//   for a new holder or owner.

import { appNameOf } from '../../../model/apps.ts';
import type { Volume } from '../../../model/objects.ts';
import { imageChangeOf, keptTimeOf, wayBackMs } from '../../../model/services/image-changes.ts';
import { isLive } from '../../../model/services/replica.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isAnchored, isCache, policyOf } from '../../../model/volumes/policy.ts';
import type { KeptTransfer, VolumeState } from '../../../protocol/agent/volume-orders.ts';
import type { View } from '../../../server/state/view.ts';
import { hasCurrentCopy, isCopied, isDown, isServed, type VolumeFacts } from './copies.ts';
import { groupsIn } from './groups.ts';
import { restoreTargetsOf } from './keepers.ts';
import { isBeforeRollout } from './rollout-entries.ts';

interface EntryOnNode {
  readonly node: string;
  readonly entry: VolumeState['kept'][number];
}

export function keptTransfersOf(facts: VolumeFacts): readonly KeptTransfer[] {
  const recent = recentEntriesOf(facts);
  if (recent === undefined || recent.size === 0) return [];
  return groupsIn(facts.view).flatMap((group) => {
    const volumes = group.volumes.filter(
      (one) => recent.has(one.metadata.uid) && !isCache(one) && policyOf(one.spec).keepBeforeRollout > 0,
    );
    const isBusy = group.volumes.some(({ status }) => status.operation !== undefined);
    if (volumes.length === 0 || isBusy) return [];
    return volumes.flatMap((volume) => {
      const located = recent.get(volume.metadata.uid) ?? [];
      const rollouts = new Set(located.map(({ entry }) => entry.rollout));
      return [...rollouts].flatMap((rollout) => {
        const same = located.filter(({ entry }) => entry.rollout === rollout);
        return transfersOfRollout(same, volume, group, facts);
      });
    });
  });
}

/** By uid: the entries from before the rollouts of the last week. */
function recentEntriesOf({ states }: VolumeFacts): ReadonlyMap<string, readonly EntryOnNode[]> {
  const since = new Date(states.wallMs() - wayBackMs).toISOString();
  const recent = new Map<string, EntryOnNode[]>();
  for (const [node, { kept }] of states.current)
    for (const entry of kept.filter(({ rollout = '' }) => rollout > since))
      recent.set(entry.uid, [...(recent.get(entry.uid) ?? []), { node, entry }]);
  return recent;
}

/** `same`: the entries of one rollout. */
function transfersOfRollout(
  same: readonly EntryOnNode[],
  volume: Volume,
  group: VolumeGroup,
  facts: VolumeFacts,
): KeptTransfer[] {
  const { view, states } = facts;
  const canTransfer = (node: string): boolean => states.current.has(node);
  const complete = same.filter(({ entry }) => entry.isShared !== true);
  const lacking = (isServed(group, states) ? nodesThatShouldKeep(volume, group, facts) : []).filter(
    (to) => canTransfer(to) && complete.every(({ node }) => node !== to),
  );
  const [source] = complete
    .filter(({ node, entry }) => canTransfer(node) && isBeforeRollout(entry, facts))
    .toSorted((a, b) => a.node.localeCompare(b.node));
  // Those that have it or get it. One that has yet to report, as to a new leader, probably has it.
  const holders = holdersOf(group).filter((holder) =>
    states.current.has(holder)
      ? lacking.includes(holder) || complete.some(({ node }) => node === holder)
      : !isDown(holder, view),
  );
  // A precopy goes on while the owner is away, since a failover may follow.
  const precopied = complete.filter(
    ({ node, entry }) => entry.lacksPrecopy === true && holders.length === 1 && holders.includes(node),
  );
  const routes = [
    ...(source === undefined ? [] : lacking.map((to) => ({ from: source, to }))),
    ...precopied.map((from) => ({ from, to: from.node })),
  ];
  if (routes.length === 0 || !isBeforeNewImages(same, group, view)) return [];
  const { megabytesPerSecond } = policyOf(volume.spec);
  return routes.flatMap(({ from: { node: from, entry }, to }) => {
    const { uid, id } = entry;
    const [address, port] = [view.nodes.get(to)?.status.address, states.current.get(to)?.port];
    return address === undefined ? [] : { uid, id, from, to, address, port, megabytesPerSecond };
  });
}

/** The nodes that should have the entries of `volume`, and can take them now. A volume without copies ties a restore to the owner. */
function nodesThatShouldKeep(
  volume: Volume,
  group: VolumeGroup,
  { view, states }: VolumeFacts,
): readonly string[] {
  const holders = isCopied(volume)
    ? holdersOf(group).filter((node) => hasCurrentCopy(group, node, states))
    : [];
  const targets = restoreTargetsOf(group, view).filter((node) => !isDown(node, view));
  const needsOwner = !isCopied(volume) || group.volumes.some(isAnchored) || targets.length < 2;
  return needsOwner ? [...holders, group.node] : holders;
}

/** False until the rollout has begun to start a replica, since its agent may still replace the entry with a later one. */
function isBeforeNewImages(same: readonly EntryOnNode[], { users }: VolumeGroup, view: View): boolean {
  if (same.some(({ entry }) => entry.isExpiring === true)) return true;
  const rollout = same[0]?.entry.rollout;
  const replicas = users
    .flatMap(({ metadata }) => view.assignmentsOfService(metadata.name))
    .filter((one) => one.spec.keep?.rollout === rollout && isLive(one));
  if (
    replicas.length > 0 &&
    replicas.every(
      ({ status }) => status.image === undefined && ['pending', 'starting'].includes(status.state),
    )
  )
    return false;
  // An update keeps all groups of an app, also those that the updated service does not use.
  const apps = new Set(users.map(appNameOf));
  const services = [...view.services.values()].filter((one) => apps.has(appNameOf(one)));
  return services.some(({ metadata }) => {
    const rows = view.revisionsOf(metadata.name);
    // An upgrade of the cluster moves no data.
    return rows.some(
      (row) => keptTimeOf(row) === rollout && (row.level ?? 0) >= 5 && imageChangeOf(row, rows) === 'changed',
    );
  });
}
