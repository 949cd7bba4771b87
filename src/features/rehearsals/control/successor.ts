// The node that would take a unit over. It asks the planners of failovers and of the scheduler. Pure.

import type { Service } from '../../../model/objects.ts';
import { holdersOf, type VolumeGroup } from '../../../model/volumes/groups.ts';
import { misfitAfterFailover } from '../../../model/volumes/operations.ts';
import { planLoss } from '../../../server/control/scheduler/loss.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { openNodes } from '../../apps/control/misfits.ts';
import { nodesOf, type Unit } from '../../apps/control/units.ts';
import { hasCurrentCopy, isCopied, type VolumeFacts } from '../../volumes/control/copies.ts';
import { planFailover } from '../../volumes/control/failover-plan.ts';
import { groupIn } from '../../volumes/control/groups.ts';

export function groupOfUnit({ volumes }: Unit, { view }: VolumeFacts): VolumeGroup | undefined {
  const ready = volumes.find(({ status }) => status.phase === 'ready');
  return ready && groupIn(view, ready);
}

/** The targets of a failover, the best first. */
export const targetsOf = (group: VolumeGroup, facts: VolumeFacts): readonly string[] =>
  planFailover(group, group.volumes[0]?.metadata.name ?? '', facts, true).targets.map(({ node }) => node);

/** A mirror cannot be read while it is in use, so a node needs a copy. One that only lacks a path still counts: it fails for that. */
export function successorOf(unit: Unit, facts: VolumeFacts): string | undefined {
  const group = groupOfUnit(unit, facts);
  if (group?.volumes.some(isCopied) === true)
    return targetsOf(group, facts).find(
      (node) => holdersOf(group).includes(node) && hasCurrentCopy(group, node, facts.states),
    );
  const homes = nodesOf(unit);
  const preferred = group === undefined ? scheduledNodes(unit, homes[0], facts) : targetsOf(group, facts);
  const others = [...preferred, ...openNodes(facts)].filter((node) => !homes.includes(node));
  // A unit that is on several nodes continues on the others.
  const nodes = [...others, ...homes.slice(1)];
  return nodes.find((node) => misfitOn(unit, node, facts) === undefined) ?? nodes[0];
}

function scheduledNodes({ members }: Unit, home: string | undefined, facts: VolumeFacts): readonly string[] {
  if (home === undefined) return [];
  const { view, states, memory } = facts;
  const planning = planLoss(view, home, { liveNodes: undefined, wallMs: states.wallMs(), memory });
  let step = planning.next();
  while (step.done !== true) step = planning.next();
  return step.value
    .filter(({ service }) => members.some(({ metadata }) => metadata.name === service))
    .flatMap(({ node }) => node ?? []);
}

/** Why the unit could not move to `node`, whatever paths that has. */
export function misfitOn(unit: Unit, node: string, { view }: VolumeFacts): string | undefined {
  if (nodesOf(unit).includes(node)) return undefined;
  const isLoose = unit.name === '' && unit.volumes.length === 0;
  const bare = ({ spec, ...rest }: Service): Service => ({
    ...rest,
    spec: { ...spec, mounts: undefined, ...(isLoose && { replicas: 1 }) },
  });
  return misfitAfterFailover({ ...unit, members: unit.members.map(bare) }, node, rowsOf(view));
}
