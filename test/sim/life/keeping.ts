// Keeps the data from before a rollout or an update, as agent/volumes/history/rollouts.ts does it for a small volume, and sends it to
// the nodes that the leader names.

import { surplusOfRollouts } from '../../../agent/volumes/history/retention.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import type { Node } from './node.ts';

export function keepForRollout({ box, disk, owned }: Node, keep: RolloutKeep): void {
  const { volumes, rollout, since, edits, isExpiring } = keep;
  const time = new Date().toISOString();
  for (const { name, uid } of volumes) {
    const count =
      owned.flatMap((group) => group.volumes).find((one) => one.uid === uid)?.keepBeforeRollout ?? 0;
    const data = disk.directories.get(name)?.data;
    if (data === undefined || count === 0) continue;
    if (!disk.hasKept(uid, rollout))
      disk.keep(box.name, { name, uid, reason: 'rollout', time, rollout, isExpiring }, data);
    if (isExpiring === true) continue;
    const { removed, expiring } = surplusOfRollouts(disk.kept, { uid, count, since, edits });
    for (const entry of expiring) entry.isExpiring = true;
    disk.remove(removed);
  }
}

export function transferKept({ box, disk, orders, surroundings }: Node): void {
  for (const { id, from, to } of orders.keptTransfers ?? []) {
    const entry = from === box.name ? disk.kept.find((one) => one.id === id) : undefined;
    const receiver = surroundings.reach(to)?.disk;
    if (entry === undefined || receiver === undefined || receiver.hasKept(entry.uid, entry.rollout)) continue;
    receiver.kept = [{ ...entry, isExpiring: true }, ...receiver.kept];
  }
}
