// Decides where an app is rehearsed, and whether that can begin now. Pure.
//
// The whole app runs on one node, as in a trial. If its units would go to different nodes, that is the successor of one of them, and
// the services of the others are its **guests**: the node need not have their images or paths.

import type { AppMembers } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { holdersOf, type VolumeGroup } from '../../model/volumes/groups.ts';
import { isAnchored } from '../../model/volumes/policy.ts';
import { directoryObstacles } from '../apps/control/directories.ts';
import { unfetchedImages } from '../apps/control/fetched-images.ts';
import { addMachineHint } from '../apps/control/hints.ts';
import { currentRevisionOf, nodesOf, type Unit, unitOf } from '../apps/control/units.ts';
import { groupsOfApp } from '../updates/control/way-back.ts';
import { obstacleToTrial, triedServices } from '../updates/trial-plan.ts';
import { obstacleInTrust } from '../volume-backups/tested.ts';
import { hasCurrentCopy, isCopied, isDown, type VolumeFacts } from '../volumes/control/copies.ts';
import { unreportedNodes } from '../volumes/control/survivors.ts';
import { otherWorkOn } from './control/other-work.ts';
import { groupOfUnit, misfitOn, successorOf, targetsOf } from './control/successor.ts';
import type { Verdict } from './schema.ts';

export interface Stage {
  readonly kind: 'ready';
  readonly node: string;
  /** In the order of their dependencies. */
  readonly services: readonly Service[];
  readonly guests: readonly Service[];
  /** What a pass does not prove. */
  readonly gaps: readonly string[];
}

export type Plan =
  | Stage
  /** `awaited` continues "waiting for". */
  | { readonly kind: 'waits'; readonly awaited: string }
  | { readonly kind: 'decided'; readonly verdict: Verdict };

const impossible = (message: string, node?: string): Plan => ({
  kind: 'decided',
  verdict: { result: 'impossible', message, ...(node !== undefined && { node }) },
});

const waits = (awaited: string): Plan => ({ kind: 'waits', awaited });

const isOn = ({ spec }: Service): boolean => spec.stopped !== true;
const nameOf = ({ metadata }: Service): string => metadata.name;

export function planRehearsal(facts: VolumeFacts, app: AppMembers): Plan {
  const { view } = facts;
  const services = rehearsedServices(app);
  const units = unitsOf(services, facts);
  const lasting = obstacleInApp(app, services, facts) ?? obstacleInUnits(units, facts);
  if (lasting !== undefined) return impossible(lasting);
  const work = otherWorkOn(view, app);
  if (work !== undefined) return waits(work);
  const [silent] = unreportedNodes(facts);
  if (silent !== undefined) return waits(`the report of ${silent}`);

  const groups = groupsOfApp(view, app);
  const successors = new Map(units.map((unit) => [unit, successorOf(unit, facts)]));
  const uncopied = units
    .flatMap((unit) => (successors.get(unit) === undefined && groupOfUnit(unit, facts)) || [])
    .find(({ volumes }) => volumes.some(isCopied));
  if (uncopied !== undefined) return withoutCopy(uncopied, facts);
  const hasData = (node: string): boolean =>
    groups.every((group) => group.node === node || hasCurrentCopy(group, node, facts.states));
  const withData = units.filter(({ volumes }) => volumes.some(isCopied));
  const nodes = (withData.length > 0 ? withData : units).flatMap((unit) => successors.get(unit) ?? []);
  if (nodes.length === 0) return impossible('no other node takes replicas: see `orion get nodes`');
  const node = nodes.find(hasData);
  if (node === undefined) return impossible('no node has the data of all its volumes: raise their `copies`');

  const moving = units.filter((unit) => successors.get(unit) === node);
  const [obstacle] = [
    ...moving.flatMap((unit) => misfitOn(unit, node, facts) ?? []),

    obstacleInTrust(view, services, node),
  ];
  if (obstacle !== undefined) return impossible(obstacle, node);
  if (moving.some((unit) => unfetchedImages(unit, [node], view).some(({ isPassing }) => isPassing)))
    return waits(`${node} to fetch its images`);
  const moves = new Set(moving.flatMap(({ members }) => members.map(nameOf)));
  const guests = services.filter((one) => !moves.has(nameOf(one)));
  const left = app.services.filter((one) => isOn(one) && !services.includes(one));
  const gaps = [
    ...(left.length > 0 ? [`it ran without ${left.map(nameOf).join(', ')}`] : []),
    ...(guests.length > 0 ? [`${guests.map(nameOf).join(', ')} would continue on another node`] : []),
    ...moving.flatMap((unit) => mirrorGap(unit, node, facts)),
  ];
  return { kind: 'ready', node, services, guests, gaps };
}

/** Those of a trial. Only containers can share an isolated network, so any other service must be the only one. */
export function rehearsedServices(app: AppMembers): readonly Service[] {
  const on = app.services.filter(isOn);
  return on.length === 1 && on[0]?.spec.runtime !== 'container' ? on : triedServices(app);
}

function unitsOf(services: readonly Service[], { view }: VolumeFacts): readonly Unit[] {
  const units: Unit[] = [];
  for (const service of services)
    if (!units.some(({ members }) => members.some((one) => nameOf(one) === nameOf(service))))
      units.push(unitOf(service, view));
  return units;
}

function obstacleInApp(
  app: AppMembers,
  services: readonly Service[],
  { view }: VolumeFacts,
): string | undefined {
  if (workersOf(view.nodes.values()).length < 2) return `there is no other node: ${addMachineHint}`;
  if (!app.services.some(isOn)) return `it is stopped: run \`orion start app/${app.name}\``;
  if (services.length === 0)
    return 'none of its services can run in isolation, which needs containers without devices, or a single program';
  const failed = services.find((one) => currentRevisionOf(one, view)?.result === 'failed');
  if (failed !== undefined)
    return `the rollout of ${nameOf(failed)} has failed: see \`orion why ${nameOf(failed)}\``;
  return obstacleToTrial(app, []);
}

/** Why the units would not continue elsewhere with their data, or must do so now. */
function obstacleInUnits(units: readonly Unit[], { view }: VolumeFacts): string | undefined {
  for (const unit of units) {
    const homes = nodesOf(unit);
    const down = homes.find((node) => isDown(node, view));
    if (down !== undefined) return `its node ${down} is down`;
    const [directory] = homes.flatMap((node) => directoryObstacles(unit, node));
    if (directory !== undefined) return `${directory.message}: ${directory.hint}`;
    const anchored = unit.volumes.find(isAnchored)?.metadata.name;
    if (anchored !== undefined)
      return `the volume ${anchored} has no copy: set \`copies: 1\`, or \`cache: true\` if its data can be rebuilt`;
  }
  return undefined;
}

/** A holder that is up gets a copy soon, also in place of a damaged one. */
function withoutCopy(group: VolumeGroup, { view }: VolumeFacts): Plan {
  const name = group.volumes.find(isCopied)?.metadata.name;
  const holder = holdersOf(group).find((node) => !isDown(node, view));
  return holder === undefined
    ? impossible(`no node that is up holds a copy of ${name}: see \`orion describe volume ${name}\``)
    : waits(`a copy of ${name} on ${holder}`);
}

function mirrorGap(unit: Unit, node: string, facts: VolumeFacts): readonly string[] {
  const group = groupOfUnit(unit, facts);
  const [first = node] = group?.volumes.some(({ status }) => status.mirror) ? targetsOf(group, facts) : [];
  return first === node
    ? []
    : [`${first} would take over first, but its mirror cannot be read while it is in use`];
}
