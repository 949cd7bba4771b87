// The effect of one node's loss on units.
// L1. Each unit is checked alone first. The scheduler then plans all of them together, since they compete for capacity.
// L2. A unit that waits for a manual failover or for its first copy gets the capacity that the others leave.
// L3. A service that keeps a replica on another node continues, even if the lost replica fits nowhere.

import { hasLan } from '../../../model/network/lan.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { isJobMember } from '../../../model/scheduling/app.ts';
import { isStep } from '../../../model/services/dependencies.ts';
import { hasEndlessLease } from '../../../model/services/leases.ts';
import { isEnded } from '../../../model/services/replica.ts';
import { thirdMachineHint } from '../../../model/small-cluster.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { PlannedReplica } from '../../../protocol/api/dry-run.ts';
import { outlookOf, survivalWith } from '../../../views/apps/survival.ts';
import { isDown } from '../../volumes/control/copies.ts';
import type { HolderPlanner } from '../../volumes/control/holders.ts';
import { afterPlacement } from '../../volumes/control/loads.ts';
import { unreportedNodes } from '../../volumes/control/survivors.ts';
import { directoryObstacles } from './directories.ts';
import type { SurvivalFacts } from './facts.ts';
import { type Forecast, forecastFailover } from './failover.ts';
import { unfetchedImages } from './fetched-images.ts';
import { pending } from './hints.ts';
import { awaitedDeparture, awaitedPath, misfitsOn, openNodes } from './misfits.ts';
import { isRunning, isWanted, replicasOf, type Unit } from './units.ts';

export interface Outcome {
  /** The nodes on which the unit continues. */
  readonly to: readonly string[];
  readonly obstacles: readonly Obstacle[];
}

/** `units`: those of the node. The result also has those of `all` that they would preempt. Yields after each step. */
export function* planNodeLoss(
  node: string,
  { units, all }: { readonly units: readonly Unit[]; readonly all: ReadonlyMap<string, Unit> },
  holders: HolderPlanner,
  facts: SurvivalFacts,
): Generator<void, ReadonlyMap<Unit, Outcome>> {
  const earlier = yield* facts.planLoss(node, new Map());
  const atFailover = afterPlacement(earlier, facts);
  const forecasts = new Map<Unit, Forecast>();
  for (const unit of units) {
    forecasts.set(unit, forecastAlone(unit, node, holders, atFailover)); // L1
    yield;
  }
  const failingOver = [...forecasts].filter(
    ([, { to, obstacles }]) => to !== undefined && outlookOf(obstacles) !== 'no',
  );
  const first = failingOver.filter(([, forecast]) => isAutomatic(forecast));
  const later = failingOver.filter(([, forecast]) => !isAutomatic(forecast));
  const automatic = first.length === 0 ? earlier : yield* facts.planLoss(node, failoversOf(first));
  const complete =
    later.length === 0 ? automatic : yield* facts.planLoss(node, failoversOf([...first, ...later])); // L2
  for (const { service } of automatic) {
    const preempted = all.get(service);
    if (preempted !== undefined && !forecasts.has(preempted))
      forecasts.set(preempted, { to: undefined, obstacles: [] });
  }
  const outcomes = new Map<Unit, Outcome>();
  for (const [unit, forecast] of forecasts) {
    const placement = forecast.to === undefined || isAutomatic(forecast) ? automatic : complete;
    const own = placement.filter(({ service }) => all.get(service) === unit);
    outcomes.set(unit, outcomeOf(unit, { node, forecast, placement: own }, facts));
  }
  return outcomes;
}

const isAutomatic = ({ obstacles }: Forecast): boolean => obstacles.length === 0;

const failoversOf = (forecasts: readonly (readonly [Unit, Forecast])[]): ReadonlyMap<string, string> =>
  new Map(
    forecasts.flatMap(([{ members }, { to = '' }]) => members.map(({ metadata }) => [metadata.name, to])),
  );

function forecastAlone(unit: Unit, node: string, holders: HolderPlanner, facts: SurvivalFacts): Forecast {
  const forecast: Forecast = forecastFailover(unit, node, holders, facts) ?? {
    to: undefined,
    obstacles: misfitsOf(unit, node, facts),
  };
  const obstacles = [
    ...directoryObstacles(unit, node),
    ...forecast.obstacles,
    ...unit.members.flatMap((member) => replicaObstacle(member, unit, node, facts) ?? []),
  ];
  const isUnexplained = forecast.refusal !== undefined && survivalWith(obstacles) !== 'no';
  return {
    to: forecast.to,
    obstacles: isUnexplained ? [{ kind: 'no-node', message: forecast.refusal }, ...obstacles] : obstacles,
  };
}

/** For a unit without volumes. */
function misfitsOf(unit: Unit, node: string, facts: SurvivalFacts): readonly Obstacle[] {
  if (unit.members.every((member) => keptNodes(member, unit, node, facts).length > 0)) return []; // L3
  const others = openNodes(facts).filter((one) => one !== node);
  return misfitsOn(unit, others, facts);
}

/** The other nodes on which `member` has a replica (L3). */
function keptNodes(member: Service, unit: Unit, node: string, { view }: SurvivalFacts): readonly string[] {
  return replicasOf(member, unit)
    .filter((one) => isRunning(one) && one.status.state !== 'failed' && !isJobMember(member))
    .map(({ spec }) => spec.node)
    .filter((one) => one !== node && view.nodes.get(one)?.status.state === 'ready');
}

function replicaObstacle(
  member: Service,
  unit: Unit,
  node: string,
  facts: SurvivalFacts,
): Obstacle | undefined {
  if (!isWanted(member)) return undefined;
  const { metadata, spec } = member;
  const { name } = metadata;
  const replicas = replicasOf(member, unit);
  const isOnce = spec.restart === 'never' && replicas.some((one) => !isEnded(one) && one.spec.node === node);
  if (isOnce && keptNodes(member, unit, node, facts).length === 0) {
    if (isStep(spec) && !isDown(node, facts.view)) return pending(`the step ${name} has not ended yet`);
    const hint = isDown(node, facts.view) ? `run \`orion restart ${name}\`` : 'set `restart: on-failure`';
    return { kind: 'no-restart', message: `${name} has \`restart: never\`, and is not started again`, hint };
  }
  // The volumes of an image, and whether a registry has it, are known only after a start.
  const hasStarted = replicas.some(
    ({ status }) => status.data !== undefined || !['pending', 'starting'].includes(status.state),
  );
  if (hasStarted || isDown(node, facts.view)) return shareObstacle(replicas, unit, node);
  return pending(`${name} has not started yet`);
}

/** With volumes, the failover by hand ends the wait, too. */
function shareObstacle(
  replicas: readonly Assignment[],
  { volumes }: Unit,
  node: string,
): Obstacle | undefined {
  const spec = replicas.find((one) => one.spec.node === node && hasEndlessLease(one))?.spec;
  if (spec === undefined || volumes.length > 0) return undefined;
  if (spec.shareLease === 'offered')
    return pending(`${node} has not confirmed the lease of ${spec.service} yet`);
  return {
    kind: 'manual-failover',
    message: `${spec.service} ${hasLan(spec.workload) ? 'has its own address' : 'writes to a share'}, and waits for \`orion unbind\` so that it never runs twice`,
    hint: thirdMachineHint,
  };
}

/** Adds the scheduler's plan for the replicas of the unit (L1). */
function outcomeOf(
  unit: Unit,
  {
    node,
    forecast,
    placement,
  }: { readonly node: string; readonly forecast: Forecast; readonly placement: readonly PlannedReplica[] },
  facts: SurvivalFacts,
): Outcome {
  const { obstacles } = forecast;
  if (outlookOf(obstacles) === 'no') return { to: [], obstacles };
  // The scheduler has not planned a failover that has no target yet.
  if (forecast.to === undefined && unit.volumes.some(({ status }) => status.node === node))
    return { to: [], obstacles };
  const to = new Set(forecast.to === undefined ? [] : [forecast.to]);
  for (const member of unit.members) {
    const planned = placement.filter(({ service }) => service === member.metadata.name);
    const isPlanned = (index: number): boolean => planned.some((one) => one.index === index);
    const undisturbed = { ...unit, replicas: unit.replicas.filter(({ spec }) => !isPlanned(spec.index)) };
    const nodes = [
      ...keptNodes(member, undisturbed, node, facts),
      ...planned.flatMap((one) => one.node ?? []),
    ];
    if (planned[0] !== undefined && nodes.length === 0)
      return {
        to: [],
        obstacles: [
          ...obstacles,
          awaitedDeparture(forecast.to ?? '', facts) ?? unplaced(planned[0], { node, unit }, facts),
        ],
      };
    for (const one of nodes) to.add(one);
  }
  return { to: [...to], obstacles: [...obstacles, ...unfetchedImages(unit, [...to], facts.view)] };
}

function unplaced(
  { service, reason }: PlannedReplica,
  { node, unit }: { readonly node: string; readonly unit: Unit },
  facts: SurvivalFacts,
): Obstacle {
  const [silent] = unreportedNodes(facts);
  if (silent !== undefined) return pending(`${silent} has not reported yet`);
  const [awaited] = openNodes(facts).flatMap((one) => awaitedPath(unit, one, facts) ?? []);
  if (awaited !== undefined) return awaited;
  // The scheduler's reason is left out if it may suggest a command, which would only apply after the loss.
  const detail = unit.volumes.length === 0 && reason?.includes('`') === false ? ` (${reason})` : '';
  return {
    kind: 'no-node',
    message: `no node has capacity for ${service} next to the other replicas of ${node}${detail}`,
    hint: 'add a machine, reserve less, or raise its `priority`',
  };
}
