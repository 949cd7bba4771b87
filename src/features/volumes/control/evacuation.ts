// Decides where the groups of a draining node can move, or why they stay. operation-controller.ts begins
// those moves, and the status of the drain shows the obstacles. Pure.
//
// E1. Targets are ranked as follows. The mirror comes first, unless it lacks memory. Nodes that lack disk
//     space come last, and before them those of another architecture without a copy. Of the rest, the
//     emptiest come first, so that the apps spread. Among equally empty ones, a holder wins, because it needs
//     only the latest changes, and then a node with files to reuse.
// E2. Like the drain itself, a move waits for attempts of jobs to end.
// E3. Only a move of running users checks that the target can run them. Once that check has failed, the drain
//     does not move the volumes unchecked, such as after its deadline has stopped the users.

import { blockingHold } from '../../../model/holds/admission.ts';
import { scopeOfVolumes } from '../../../model/holds/scope.ts';
import type { Assignment, Node } from '../../../model/objects.ts';
import { runsOnce } from '../../../model/scheduling/app.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { holdsSlot, isEnded } from '../../../model/services/replica.ts';
import { obstacleToBegin } from '../../../model/volumes/beginning.ts';
import { holdersOf } from '../../../model/volumes/groups.ts';
import { obstacleAtSource, usersAsApp } from '../../../model/volumes/operations.ts';
import { disksOf, obstacleInDisks } from '../../../model/volumes/places.ts';
import type { VolumeResult } from '../../../model/volumes/status-schema.ts';
import type { Moving } from '../../../server/control/drains.ts';
import { isCrowded, isWorthMoving, plus, pressureOf } from '../../../server/control/scheduler/load.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { canCopy, copiesWanted, scoreByPriority } from './copies.ts';
import { groupIn, groupsIn } from './groups.ts';
import { loadOfGroup, loadOfNode } from './loads.ts';
import { notPrepared } from './operation-steps.ts';
import { lacksSpace, reusesFiles, type SpaceFacts } from './space.ts';

type EvacuationPlan =
  | { readonly kind: 'movable'; readonly targets: readonly string[] }
  | { readonly kind: 'blocked'; readonly obstacle: string };

/** Reasons of other nodes that an obstacle lists. */
const reasonsShownMax = 3;

export const groupsOn = ({ metadata }: Node, view: View): readonly Moving[] =>
  groupsIn(view).flatMap(({ node, volumes: [first, ...others] }): Moving[] =>
    node === metadata.name && first !== undefined ? [[first, ...others]] : [],
  );

/** The volumes that a draining node still holds, although enough other nodes are up to take its place (H2 of holders.ts). */
export function copiesToHandOver({ metadata }: Node, view: View): readonly string[] {
  const ready = [...view.nodes.values()].filter((node) => node.status.state === 'ready' && canCopy(node));
  return groupsIn(view)
    .filter((group) => {
      if (!holdersOf(group).includes(metadata.name)) return false;
      const others = ready.filter((node) => node.metadata.name !== group.node);
      const successors = others.filter(
        (node) =>
          node.spec.drain === undefined && obstacleInDisks(node, disksOf(group.volumes)) === undefined,
      );
      return others.length < ready.length && successors.length >= copiesWanted(group);
    })
    .flatMap(({ volumes }) => volumes.map((volume) => volume.metadata.name));
}

/** The nodes to which the volumes can move from `source` now, or why there are none. */
export function planEvacuation(volumes: Moving, source: Node, view: View): EvacuationPlan {
  const rows = rowsOf(view);
  const { replicas } = usersAsApp(volumes, rows);
  const once = replicas.find(runsOnce); // E2
  const hold = blockingHold('drain', scopeOfVolumes(volumes, rows));
  const obstacle =
    obstacleAtSource(volumes, rows) ??
    (hold && `it waits for ${hold.title}`) ??
    (once && `it waits for the end of ${once.spec.service}`) ??
    uncheckedMove(volumes, source, replicas);
  if (obstacle !== undefined) return { kind: 'blocked', obstacle };
  const others = workersOf(view.nodes.values())
    .filter((node) => node !== source)
    .map(({ metadata: { name: to } }) => ({
      to,
      reason: obstacleToBegin({ kind: 'move', to, volumes }, rows),
    }));
  const targets = others.flatMap(({ to, reason }) => (reason === undefined ? to : []));
  if (targets.length > 0) return { kind: 'movable', targets };
  const reasons = [...new Set(others.map(({ reason }) => reason))].slice(0, reasonsShownMax);
  return { kind: 'blocked', obstacle: reasons.join(', ') || 'there is no other node' };
}

/** Explains why volumes stay whose move has failed the check of the target (E3). */
function uncheckedMove(volumes: Moving, source: Node, replicas: readonly Assignment[]): string | undefined {
  const [error = ''] = failedMoveOf(volumes, source)?.error?.split('\n') ?? [];
  if (!error.includes(notPrepared) || replicas.some((one) => holdsSlot(one) && !isEnded(one)))
    return undefined;
  return `only \`orion volume move\` moves it while its services are stopped, because ${error}`;
}

/** Sorts the targets of a move, the best first (E1). */
export function rankedTargets(
  names: readonly string[],
  volumes: Moving,
  facts: SpaceFacts,
): readonly string[] {
  const { view } = facts;
  const group = groupIn(view, volumes[0]);
  const moved = loadOfGroup(group, facts);
  const targets = names
    .flatMap((name) => view.nodes.get(name) ?? [])
    .map((node) => {
      const { name } = node.metadata;
      const load = loadOfNode(name, facts);
      const after = plus(load, moved);
      const isHolder = holdersOf(group).includes(name);
      const isMirror = volumes.some(({ status }) => status.mirror?.node === name);
      const merit = scoreByPriority([
        isMirror && !isCrowded(node, after),
        isMirror || !lacksSpace(volumes, name, facts),
        isHolder || node.status.arch === view.nodes.get(group.node)?.status.arch,
      ]);
      return { name, node, load, after, isHolder, merit };
    })
    .sort((a, b) => pressureOf(a.node, a.after) - pressureOf(b.node, b.after));
  const convenienceOf = ({ name, node, after, isHolder, merit }: (typeof targets)[number]): number => {
    const emptiest = targets.find((one) => one.merit === merit);
    if (emptiest !== undefined && isWorthMoving(moved, { node, load: after }, emptiest)) return -1;
    return scoreByPriority([isHolder, reusesFiles(volumes, name, facts)]);
  };
  return targets
    .toSorted((a, b) => b.merit - a.merit || convenienceOf(b) - convenienceOf(a))
    .map(({ name }) => name);
}

/** The last move of the volumes, if it failed during the drain of `source`. */
export const failedMoveOf = ([{ status }]: Moving, { spec }: Node): VolumeResult | undefined =>
  status.results?.find(
    ({ kind, error, time }) => kind === 'move' && error !== undefined && time >= (spec.drain?.since ?? ''),
  );

/** What keeps the volumes on a draining node; undefined while they move, or wait for their turn. */
export function obstacleToEvacuation(volumes: Moving, source: Node, view: View): string | undefined {
  if (volumes.some(({ status }) => status.operation !== undefined)) return undefined;
  const outlook = planEvacuation(volumes, source, view);
  if (outlook.kind === 'blocked') return outlook.obstacle;
  const failed = failedMoveOf(volumes, source);
  return failed && `its move failed, and is tried again: ${failed.error?.split('\n')[0]}`;
}
