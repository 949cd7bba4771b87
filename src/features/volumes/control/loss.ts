// What the loss of a node would do to volumes, for `orion plan --lose`.

import type { Volume } from '../../../model/objects.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import type { PlannedVolume } from '../../../protocol/api/dry-run.ts';
import { isOwnerOutdated } from './candidates.ts';
import { isCopied, isDown, type VolumeFacts } from './copies.ts';
import { planFailover } from './failover-plan.ts';
import { chooseAutomatically, lastWriteOf } from './failover.ts';
import { groupsIn } from './groups.ts';
import { copiesOf, copyText, manualWay } from './live-status.ts';

interface VolumeLoss {
  readonly volumes: readonly PlannedVolume[];
  /** By service or job: the node to which its volumes fail over by themselves. */
  readonly failovers: ReadonlyMap<string, string>;
}

export function planVolumeLoss(node: string, facts: VolumeFacts): VolumeLoss {
  const volumes: PlannedVolume[] = [];
  const failovers = new Map<string, string>();
  for (const group of groupsIn(facts.view)) {
    if (holdersOf(group).includes(node))
      volumes.push(...group.volumes.filter(isCopied).map((one) => lostCopy(one, group, node, facts)));
    if (group.node !== node) continue;
    const choice = chooseAutomatically(group, lastWriteOf(group, facts), facts);
    if (choice.kind !== 'chosen') {
      volumes.push(...group.volumes.map((one) => stranded(one, group, choice.reason, facts)));
      continue;
    }
    const text = `fails over to ${copyText(choice.candidate, facts)}; later writes are lost`;
    for (const one of group.volumes) {
      const fate = isCopied(one) ? text : `has \`copies: 0\`, and starts empty on ${choice.candidate.to}`;
      volumes.push({ name: one.metadata.name, outcome: 'failsOver', text: fate });
    }
    for (const { metadata } of group.users) failovers.set(metadata.name, choice.candidate.to);
  }
  return { volumes, failovers };
}

function stranded(
  { metadata: { name }, spec, status }: Volume,
  group: VolumeGroup,
  reason: string,
  facts: VolumeFacts,
): PlannedVolume {
  const users = group.users.map(({ metadata }) => metadata.name).join(', ');
  const waiting = users === '' ? '' : `; ${users} would wait`;
  const plan = planFailover(group, name, facts, true);
  const way = `${manualWay(plan, facts)}${waiting}`;
  const [best] = plan.targets;
  const isEmptied = plan.emptied.includes(name);
  if (best === undefined && status.backup === undefined)
    return { name, outcome: 'lost', text: `has ${lossText(status, facts)}${waiting}` };
  if (best?.copy === undefined || (isEmptied && !isCache({ spec })))
    return { name, outcome: 'lost', text: `has ${lossText(status, facts)}; ${way}` };
  if (isEmptied)
    return { name, outcome: 'waits', text: `has \`copies: 0\`, and starts empty in a failover: ${way}` };
  const why = typeof spec.failover === 'object' ? ` (${reason})` : '';
  return {
    name,
    outcome: 'waits',
    text: `needs a manual failover${why}, which loses the writes since its copy: ${way}`,
  };
}

const lossText = ({ backup }: Volume['status'], { states }: VolumeFacts): string =>
  backup === undefined
    ? 'no whole copy and no backup: all its data is lost'
    : `no whole copy: writes since its backup, which is ${secondsText(secondsSince(backup.time, states.wallMs()))} old, are lost`;

function lostCopy(volume: Volume, group: VolumeGroup, node: string, facts: VolumeFacts): PlannedVolume {
  const { name } = volume.metadata;
  const left = copiesOf(volume, facts)
    .map((one) => one.node)
    .filter((holder) => holder !== node && !isDown(holder, facts.view));
  if (left.length > 0)
    return { name, outcome: 'losesCopy', text: `loses a copy, and keeps one on ${left.join(', ')}` };
  if (!isDown(group.node, facts.view) && !isOwnerOutdated(group, facts))
    return { name, outcome: 'losesCopy', text: 'loses its only copy' };
  const text = `is already unavailable on ${group.node}, and would have ${lossText(volume.status, facts)}`;
  return { name, outcome: 'lost', text };
}
