// What the loss of a node would do to volumes, for `orion plan --lose`.

import type { Volume } from '../../../model/objects.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import type { LossResponse } from '../../../protocol/api/api.ts';
import type { PlannedReplica, PlannedVolume } from '../../../protocol/api/dry-run.ts';
import { isCopied, type VolumeFacts } from './copies.ts';
import { candidatesOf, chooseAutomatically, lastSignOf } from './failover.ts';
import { groupsIn } from './groups.ts';
import { copiesOf, copyText } from './live-status.ts';

/** `placement`: the scheduler's plan, in which the users of the node's volumes fit nowhere. */
export function withVolumeLoss(
  placement: readonly PlannedReplica[],
  node: string,
  facts: VolumeFacts,
): LossResponse {
  const volumes: PlannedVolume[] = [];
  const targets = new Map<string, string>();
  for (const group of groupsIn(facts.view)) {
    if (holdersOf(group).includes(node))
      volumes.push(...group.volumes.filter(isCopied).map((one) => lostCopy(one, node, facts)));
    if (group.node !== node) continue;
    const choice = chooseAutomatically(group, lastSignOf(node, facts), facts);
    if (choice.kind !== 'chosen') {
      volumes.push(...group.volumes.map((one) => stranded(one, group, choice.reason, facts)));
      continue;
    }
    const text = `fails over to ${copyText(choice.candidate, facts)}; later writes are lost`;
    for (const { metadata } of group.volumes)
      volumes.push({ name: metadata.name, outcome: 'failsOver', text });
    for (const { metadata } of group.users) targets.set(metadata.name, choice.candidate.to);
  }
  const followed = placement.map((replica) => {
    const { reason: _reason, ...rest } = replica;
    const target = targets.get(replica.service);
    return target === undefined ? replica : { ...rest, node: target };
  });
  return { placement: followed, ...(volumes.length > 0 && { volumes }) };
}

function stranded(
  { metadata: { name }, spec, status }: Volume,
  group: VolumeGroup,
  reason: string,
  facts: VolumeFacts,
): PlannedVolume {
  const users = group.users.map(({ metadata }) => metadata.name).join(', ');
  const waiting = users === '' ? '' : `; ${users} would wait`;
  const [best] = candidatesOf(group, facts);
  if (best !== undefined) {
    const why = typeof spec.failover === 'object' ? ` (${reason})` : '';
    const text = `needs \`orion volume failover ${name}\`${why} to continue from ${copyText(best, facts)}; later writes are lost${waiting}`;
    return { name, outcome: 'waits', text };
  }
  const lost =
    status.backup === undefined
      ? 'no whole copy and no backup: all its data is lost'
      : `no whole copy: writes since its backup, which is ${secondsText(secondsSince(status.backup.time, facts.states.wallMs()))} old, are lost`;
  return { name, outcome: 'lost', text: `has ${lost}${waiting}` };
}

function lostCopy(volume: Volume, node: string, facts: VolumeFacts): PlannedVolume {
  const left = copiesOf(volume, facts)
    .filter((one) => one.node !== node)
    .map((one) => one.node);
  const text =
    left.length === 0 ? 'loses its only copy' : `loses a copy, and keeps one on ${left.join(', ')}`;
  return { name: volume.metadata.name, outcome: 'losesCopy', text };
}
