// Lists the nodes to which volumes can move, by the check with which apply refuses a move.

import type { Volume } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { isActiveReplica } from '../../model/services/replica.ts';
import { obstacleToBegin } from '../../model/volumes/beginning.ts';
import type { VolumeGroup } from '../../model/volumes/groups.ts';
import { usersAsApp } from '../../model/volumes/operations.ts';
import type { Destination } from '../../protocol/api/plans.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { rankedTargets } from '../volumes/control/evacuation.ts';
import { groupIn } from '../volumes/control/groups.ts';
import { lacksSpace, type SpaceFacts } from '../volumes/control/space.ts';

/** Such a move would begin, and then fail. */
export const obstacleInSpace = (
  volumes: readonly Volume[],
  to: string,
  facts: SpaceFacts,
): string | undefined =>
  volumes.every(({ status }) => status.mirror?.node !== to) && lacksSpace(volumes, to, facts)
    ? `${to} has too little free disk space`
    : undefined;

/** The best node comes first. A volume without data follows the others, so it counts only if there are none. */
export function* planMove(
  volumes: readonly Volume[],
  facts: SpaceFacts,
): Generator<void, readonly Destination[]> {
  const { view } = facts;
  const ready = volumes.filter(({ status }) => status.phase === 'ready');
  const groups = [...new Set((ready.length > 0 ? ready : volumes).map((one) => groupIn(view, one)))];
  const [first, ...others] = groups.flatMap((group) => group.volumes);
  if (first === undefined) return [];
  const nodes = workersOf(view.nodes.values()).map(({ metadata }) => metadata.name);
  const destinations: Destination[] = [];
  for (const to of rankedTargets(nodes, [first, ...others], facts)) {
    yield;
    const moving = groups.filter(({ node }) => node !== to);
    if (moving.length > 0) destinations.push(destinationOf(moving, to, facts));
  }
  return destinations;
}

function destinationOf(groups: readonly VolumeGroup[], to: string, facts: SpaceFacts): Destination {
  const rows = rowsOf(facts.view);
  const all = groups.flatMap(({ volumes }) => volumes);
  // Each group is a move of its own, but the node must also fit all of them.
  const obstacle =
    [...groups.map(({ volumes }) => volumes), all]
      .map((volumes) => obstacleToBegin({ kind: 'move', to, volumes }, rows))
      .find(Boolean) ?? obstacleInSpace(all, to, facts);
  const running = usersAsApp(all, rows).replicas.filter(isActiveReplica);
  return {
    node: to,
    ...(obstacle !== undefined && { obstacle }),
    from: [...new Set(groups.map(({ node }) => node))],
    volumes: groups.flatMap(({ volumes }) => volumes[0]?.metadata.name ?? []),
    services: [...new Set(running.map(({ spec }) => spec.service))],
  };
}
