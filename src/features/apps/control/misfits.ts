// Why a unit would not run on other nodes. `misfitAfterFailover` decides whether it fits, and the scheduler's filters name the causes.

import { nodeLabel } from '../../../model/data-facts.ts';
import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { needsOf, combinedReservation } from '../../../model/scheduling/app.ts';
import {
  capacityFilterNames,
  checkFit,
  type FitVerdict,
  freeCapacityOf,
} from '../../../model/scheduling/fit.ts';
import { isOpenNode } from '../../../model/scheduling/node.ts';
import { isUnreported, unmetPaths, unmetPathText, withoutAppPaths } from '../../../model/scheduling/paths.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import { normalPath } from '../../../model/services/binding.ts';
import {
  misfitAfterFailover,
  misfitOfUsers,
  competingAfterFailover,
} from '../../../model/volumes/operations.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { protectHint } from '../../../views/apps/survival.ts';
import type { SurvivalFacts } from './facts.ts';
import { addMachineHint, pending } from './hints.ts';
import { imageObstacle } from './local-images.ts';
import { appOfMember, asStarted, type Unit } from './units.ts';

/** The nodes that take new replicas. */
export const openNodes = ({ view }: Pick<SurvivalFacts, 'view'>): readonly string[] =>
  [...view.nodes.values()].filter(isOpenNode).map(({ metadata }) => metadata.name);

/**
 * The unit to check against `node`. Independent replicas are placed one by one, so only one of them must fit. A path that the node
 * has not reported yet counts as present.
 */
function asPlacedOn(unit: Unit, node: Node): Unit {
  const isLoose = unit.name === '' && unit.volumes.length === 0;
  const placed = (member: Service): Service => {
    const { spec } = member;
    const unreported = new Set(
      unmetPaths(spec, node)
        .filter(isUnreported)
        .map(({ path }) => path),
    );
    if (!isLoose && unreported.size === 0) return member;
    const mounts = spec.mounts?.filter(({ source }) => !unreported.has(normalPath(source)));
    return { ...member, spec: { ...spec, mounts, ...(isLoose && { replicas: 1 }) } };
  };
  return { ...unit, members: asStarted(unit).members.map(placed) };
}

export function fitsOn(unit: Unit, name: string, { view }: Pick<SurvivalFacts, 'view'>): boolean {
  const node = view.nodes.get(name);
  return node !== undefined && misfitAfterFailover(asPlacedOn(unit, node), name, rowsOf(view)) === undefined;
}

/** A temporary obstacle if the node has not yet reported a path that the unit mounts. */
export function awaitedPath({ members }: Unit, name: string, { view }: SurvivalFacts): Obstacle | undefined {
  const node = view.nodes.get(name);
  const path = node && members.flatMap(({ spec }) => unmetPaths(spec, node)).find(isUnreported);
  return path && pending(`${name} ${unmetPathText(path)}`);
}

/** Whether its replacement already runs on another node. */
function isDeparting({ spec }: Assignment, { view }: SurvivalFacts): boolean {
  const successor = view.assignments.get(spec.successor ?? '');
  return successor?.status.state === 'running' && successor.spec.node !== spec.node;
}

/** A temporary obstacle if a replica is about to free capacity on the node, as in a drain. */
export function awaitedDeparture(name: string, facts: SurvivalFacts): Obstacle | undefined {
  const replica = facts.view.assignmentsOfNode(name).find((one) => isDeparting(one, facts));
  return replica && pending(`${replica.spec.service} has not left ${name} yet`);
}

/** Empty if the unit runs on one of `sites`. Otherwise the obstacles on the one that has the fewest. */
export function misfitsOn(unit: Unit, sites: readonly string[], facts: SurvivalFacts): readonly Obstacle[] {
  let fewest: readonly Obstacle[] | undefined;
  for (const site of sites) {
    const node = facts.view.nodes.get(site);
    if (node === undefined) continue;
    const obstacles = [
      obstaclesOn(asPlacedOn(unit, node), node, facts),
      awaitedPath(unit, site, facts) ?? [],
    ].flat();
    if (obstacles.length === 0) return [];
    if (fewest === undefined || countLasting(obstacles) < countLasting(fewest)) fewest = obstacles;
  }
  return fewest ?? [noOtherNode(facts)];
}

const countLasting = (obstacles: readonly Obstacle[]): number =>
  obstacles.filter(({ isPassing }) => isPassing !== true).length;

function noOtherNode({ view }: SurvivalFacts): Obstacle {
  return workersOf(view.nodes.values()).length > 1
    ? {
        kind: 'no-node',
        message: 'no other node takes replicas',
        hint: 'bring one back, or uncordon it: `orion get nodes` shows their state',
      }
    : { kind: 'no-node', message: 'there is no other node', hint: addMachineHint };
}

function obstaclesOn(unit: Unit, node: Node, facts: SurvivalFacts): readonly Obstacle[] {
  const { name } = node.metadata;
  const rows = rowsOf(facts.view);
  const members = unit.members.filter(({ spec }) => spec.stopped !== true);
  const images = members.flatMap((member) => imageObstacle(member, name, facts) ?? []);
  const misfit = misfitAfterFailover(unit, name, rows);
  if (misfit === undefined) return images;
  const rivals = competingAfterFailover(unit, name, rows);
  const staying = rivals.filter((one) => !isDeparting(one, facts));
  const departure = awaitedDeparture(name, facts);
  if (departure !== undefined && misfitOfUsers(unit, name, rows, staying) === undefined)
    return [departure, ...images];
  const open = { ...node, spec: { ...node.spec, schedulable: true } };
  const free = freeCapacityOf(open, rivals);
  const failed = (asking: Service, isCapacity: boolean): readonly FitVerdict[] =>
    checkFit(asking, open, free).filter(
      ({ filter, passed }) => !passed && capacityFilterNames.has(filter) === isCapacity,
    );
  // Members often share a requirement, such as a label, which is reported only for the first.
  const causes = new Map<string, Obstacle>();
  const add = (subject: string, member: Service, verdict: FitVerdict): void => {
    const cause = `${verdict.filter}: ${verdict.detail}`;
    const hint = hintFor(verdict, member, name);
    const message = `${name} cannot take ${subject} (${cause})`;
    if (!causes.has(cause)) causes.set(cause, { kind: 'no-node', message, ...(hint && { hint }) });
  };
  for (const member of members)
    for (const verdict of failed({ ...member, spec: withoutAppPaths(member.spec, unit.members) }, false))
      add(member.metadata.name, member, verdict);
  const sum = combinedReservation(unit, needsOf(unit, true));
  if (sum !== undefined) {
    const subject = members.length > 1 ? `all of ${appOfMember(sum)}` : sum.metadata.name;
    for (const verdict of failed(sum, true)) add(subject, sum, verdict);
  }
  return [
    ...(causes.size > 0 ? causes.values() : [{ kind: 'no-node', message: misfit } as const]),
    ...images,
  ];
}

function hintFor({ filter, remedy }: FitVerdict, { spec }: Service, node: string): string | undefined {
  switch (filter) {
    case 'labels': {
      if (nodeLabel in spec.placement.labels) return protectHint;
      const labels = Object.entries(spec.placement.labels).map(([key, value]) => `${key}=${value}`);
      return `if ${node} is suitable, run \`orion node label ${node} ${labels.join(' ')}\``;
    }
    case 'where':
      return `change \`placement.where\`, or the labels of ${node}`;
    case 'devices':
    case 'gpus':
    case 'gpuMemory':
      return 'add a machine that has this hardware';
    case 'cpu':
    case 'memory':
      return `free capacity on ${node}, reserve less, or raise \`priority\``;
    case 'paths':
      return `provide the path on ${node}`;
    case 'ports':
      return 'give one of the services another port';
    default:
      return remedy;
  }
}
