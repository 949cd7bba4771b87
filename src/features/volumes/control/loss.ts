// What the loss of a node would do to volumes, for `orion plan --lose`.

import type { Volume } from '../../../model/objects.ts';
import { secondsSince, secondsText } from '../../../model/volumes/ages.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { isIdle } from '../../../model/volumes/idle.ts';
import { currentMirrorOf } from '../../../model/volumes/mirrors.ts';
import { failsOverByItself, isCache } from '../../../model/volumes/policy.ts';
import type { PlannedVolume } from '../../../protocol/api/dry-run.ts';
import { type Candidate, isOwnerOutdated } from './candidates.ts';
import { isCopied, isDown, type VolumeFacts } from './copies.ts';
import { planFailover } from './failover-plan.ts';
import { chooseAutomatically, failureTimeMs } from './failover.ts';
import { groupsIn } from './groups.ts';
import { candidateText, copiesOf, manualFailoverHint } from './live-status.ts';
import { losesNothing } from './mirror-status.ts';

interface VolumeLoss {
  readonly volumes: readonly PlannedVolume[];
  /** By service or job: the node to which its volumes fail over by themselves. */
  readonly failovers: ReadonlyMap<string, string>;
}

export function planVolumeLoss(node: string, facts: VolumeFacts): VolumeLoss {
  const volumes: PlannedVolume[] = [];
  const failovers = new Map<string, string>();
  for (const group of groupsIn(facts.view)) {
    for (const one of group.volumes) {
      const copy =
        holdersOf(group).includes(node) && isCopied(one) ? lostCopy(one, group, node, facts) : undefined;
      const loss = one.status.mirror?.node === node ? lostMirror(one, group, copy, facts) : copy;
      if (loss !== undefined) volumes.push(loss);
    }
    if (group.node !== node) continue;
    const choice = chooseAutomatically(group, failureTimeMs(group, facts), facts);
    if (choice.kind !== 'chosen') {
      volumes.push(...group.volumes.map((one) => withoutFailover(one, group, choice.reason, facts)));
      continue;
    }
    const isLossless = losesNothing(group, facts);
    for (const one of group.volumes) {
      const text = failoverText(one, choice.candidate, isLossless, facts);
      volumes.push({
        name: one.metadata.name,
        outcome: 'failsOver',
        text,
        ...(isLossless && { losesNothing: true }),
      });
    }
    for (const { metadata } of group.users) failovers.set(metadata.name, choice.candidate.to);
  }
  return { volumes: volumes.flatMap((one) => ifIdle(one, facts) ?? one), failovers };
}

/** No app waits for an idle volume. Its data still counts, unless it is a cache. */
function ifIdle(planned: PlannedVolume, { view }: VolumeFacts): PlannedVolume | [] | undefined {
  const volume = view.table('volume').get(planned.name);
  if (volume === undefined || !isIdle(volume, { services: view.services, jobs: view.table('job') }))
    return undefined;
  if (isCache(volume)) return [];
  const text = planned.outcome === 'waits' ? 'is not in use, and has a copy on another node' : planned.text;
  return { ...planned, isIdle: true, text };
}

function failoverText(volume: Volume, candidate: Candidate, isLossless: boolean, facts: VolumeFacts): string {
  if (!isCopied(volume)) return `is a cache, and starts empty on ${candidate.to}`;
  if (isLossless) return `fails over to ${candidateText(candidate, facts)}`;
  return volume.status.mirror === undefined
    ? `fails over to ${candidateText(candidate, facts)}; later writes are lost`
    : `fails over to the mirror on ${candidate.to}, but other volumes of its group continue from older copies`;
}

function withoutFailover(
  { metadata: { name }, spec, status }: Volume,
  group: VolumeGroup,
  reason: string,
  facts: VolumeFacts,
): PlannedVolume {
  const users = group.users.map(({ metadata }) => metadata.name).join(', ');
  const waiting = users === '' ? '' : `; ${users} would wait`;
  const plan = planFailover(group, name, facts, true);
  const way = `${manualFailoverHint(plan, facts)}${waiting}`;
  const [best] = plan.targets;
  const isEmptied = plan.emptied.includes(name);
  if (best === undefined && status.backup === undefined)
    return { name, outcome: 'lost', text: `has ${lossText(status, facts)}${waiting}` };
  if (best?.copy === undefined || (isEmptied && !isCache({ spec })))
    return { name, outcome: 'lost', text: `has ${lossText(status, facts)}; ${way}` };
  if (isEmptied)
    return { name, outcome: 'waits', text: `is a cache, and starts empty in a failover: ${way}` };
  const why = failsOverByItself(spec) ? ` (${reason})` : '';
  const loss = best.mirror === undefined ? ', which loses the writes since its copy' : '';
  return {
    name,
    outcome: 'waits',
    text: `needs a manual failover${why}${loss}: ${way}`,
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
  const mirror = currentMirrorOf(volume) ?? node;
  if (isAvailable(group, facts) || (mirror !== node && !isDown(mirror, facts.view)))
    return { name, outcome: 'losesCopy', text: 'loses its only copy' };
  const text = `is already unavailable on ${group.node}, and would have ${lossText(volume.status, facts)}`;
  return { name, outcome: 'lost', text };
}

const isAvailable = (group: VolumeGroup, facts: VolumeFacts): boolean =>
  !isDown(group.node, facts.view) && !isOwnerOutdated(group, facts);

/** `copy`: the loss of the copy that the same node holds. */
function lostMirror(
  volume: Volume,
  group: VolumeGroup,
  copy: PlannedVolume | undefined,
  facts: VolumeFacts,
): PlannedVolume {
  const {
    metadata: { name },
    status,
  } = volume;
  const left = copy ?? lostCopy(volume, group, status.mirror?.node ?? '', facts);
  if (left.outcome === 'lost') return left;
  const effect = isAvailable(group, facts)
    ? `continues on ${group.node}${currentMirrorOf(volume) === undefined ? '' : ' after a short stall'}`
    : 'with it the writes since its copy';
  const also = copy === undefined ? '' : `; it also ${copy.text}`;
  return { name, outcome: 'losesCopy', text: `loses its mirror, and ${effect}${also}` };
}
