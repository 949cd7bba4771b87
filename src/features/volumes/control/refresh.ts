// Requests a fresh copy of a group before a resync that compares or sends all blocks. The mirror is unusable
// for that long, so only copies protect the data. device-orders.ts delays the resync while `awaitsFreshCopy`.
// Pure.

import type { Volume } from '../../../model/objects.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { mirrorLimits } from '../../../model/volumes/mirrors.ts';
import { isCopied, isDown, type VolumeFacts, type VolumeStep } from './copies.ts';
import { deviceReportOn, mayHaveFormerImage, linkPhaseOn } from './mirror-facts.ts';

/** One copy serves the links of all its volumes. */
const taskIdOf = ({ volumes }: VolumeGroup): string =>
  `resync-${Math.max(...volumes.map(({ status }) => status.device?.link ?? 0))}`;

export function awaitsFreshCopy(volume: Volume, group: VolumeGroup, facts: VolumeFacts): boolean {
  const { mirror, tasks, results, operation } = volume.status;
  const sides = [group.node, mirror?.node];
  const isImminent = mayHaveFormerImage(volume, facts)
    ? linkPhaseOn(group.node, volume, facts) === 'ready'
    : sides.every((node) => linkPhaseOn(node, volume, facts) === 'ready') &&
      sides.some((node) => deviceReportOn(node, volume, facts)?.isSuspect === true);
  if (!isImminent || !isCopied(volume) || operation !== undefined) return false;
  if (!holdersOf(group).some((node) => facts.states.current.has(node)) || isDown(group.node, facts.view))
    return false;
  const task = tasks?.find(({ kind }) => kind === 'copy');
  if (task !== undefined)
    return Math.abs(facts.states.wallMs() - Date.parse(task.since)) < mirrorLimits.copyMs;
  return results?.some(({ id }) => id === taskIdOf(group)) !== true;
}

export function refreshSteps(group: VolumeGroup, facts: VolumeFacts): readonly VolumeStep[] {
  const due = group.volumes.find((one) => awaitsFreshCopy(one, group, facts));
  const isBusy = group.volumes.some(
    ({ status }) => (status.operation ?? status.tasks?.find(({ kind }) => kind === 'copy')) !== undefined,
  );
  return due === undefined || isBusy
    ? []
    : [{ kind: 'volume.startTask', name: due.metadata.name, id: taskIdOf(group), task: 'copy' }];
}
