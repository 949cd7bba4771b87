// The queue of models that need a replica. It follows from the state, so a new leader keeps its order.
// Does not own: which models give way to the first in line (src/features/llm/swap.ts).
//
// Q1. Models that need the same resource on the same node are placed in the order in which they woke. So a model that was swapped out
//     cannot take back its capacity, and small models cannot starve a large one.
// Q2. A model that no swap could place is not in the queue, and so blocks no other.

import type { Assignment, Node, Service, ServiceSpec } from '../../../model/objects.ts';
import { avoidedNodes } from '../../../model/scheduling/avoidance.ts';
import { type FreeCapacity, freeCapacityOf, freeWithout, misfit } from '../../../model/scheduling/fit.ts';
import { gpuCountOf } from '../../../model/scheduling/gpus.ts';
import { boundNode } from '../../../model/services/binding.ts';
import { wokeAt } from '../../../model/services/models.ts';
import { resultOf } from '../../../model/services/progress.ts';
import { holdsSlot, isLive, isReserving } from '../../../model/services/replica.ts';
import { isOnDemand } from '../../../model/services/sleep.ts';
import { isStopped } from '../../../model/services/updates.ts';
import { byCodeUnits } from '../../state/row.ts';
import type { View } from '../../state/view.ts';
import { awaited } from './dependencies.ts';

/** A node on which a model fits once all `occupants` have left. */
export interface SwapSite {
  readonly node: Node;
  /** Includes the capacity of stopping replicas, and of the model's own. */
  readonly free: FreeCapacity;
  /** Replicas of other on-demand models. */
  readonly occupants: readonly Assignment[];
}

export interface QueuedModel {
  readonly service: Service;
  readonly sites: readonly SwapSite[];
  /** It fits without a further swap. */
  readonly fits: boolean;
  /** The model that must be placed first (Q1). */
  readonly behind: string | undefined;
}

export function modelQueue(view: View, wallMs: number): readonly QueuedModel[] {
  const waiting = [...view.services.values()]
    .filter((service) => needsReplica(service, view))
    .sort((a, b) => byCodeUnits(wokeAt(a), wokeAt(b)) || byCodeUnits(a.metadata.name, b.metadata.name));
  const queue: QueuedModel[] = [];
  for (const service of waiting) {
    const sites = sitesOf(service, view, wallMs);
    if (sites.length === 0) continue; // Q2
    const ahead = queue.findLast(
      (other) =>
        !isStuck(other) &&
        compete(other.service.spec, service.spec) &&
        other.sites.some(({ node }) => sites.some((site) => site.node === node)),
    );
    const fits = sites.some((site) => fitsWithout(service, site, []));
    queue.push({ service, sites, fits, behind: ahead?.service.metadata.name });
  }
  return queue;
}

/** Why `service` must not be placed yet; undefined if it may. A rollout with old replicas keeps its own rules and deadline. */
export function waitForTurn(service: Service, view: View, wallMs: number): string | undefined {
  const { name } = service.metadata;
  if (!needsReplica(service, view) || view.assignmentsOfService(name).some(isLive)) return undefined;
  const queued = modelQueue(view, wallMs).find((one) => one.service.metadata.name === name);
  if (queued?.behind !== undefined) return `it waits for its turn after the model ${queued.behind}`;
  if (queued === undefined || queued.fits) return undefined;
  const names = new Set(queued.sites.flatMap(({ occupants }) => occupants.map(({ spec }) => spec.service)));
  return `it waits for ${names.size > 1 ? 'one of the models' : 'the model'} ${[...names].sort().join(', ')} to be swapped out`;
}

export const fitsWithout = (
  service: Service,
  { node, free }: SwapSite,
  gone: readonly Assignment[],
): boolean => misfit(service, node, gone.reduce(freeWithout, free)) === undefined;

/** An app is placed as a whole. */
const takesTurns = ({ model, app }: ServiceSpec): boolean => model !== undefined && app === undefined;

function needsReplica(service: Service, view: View): boolean {
  const { metadata, spec, status } = service;
  if (!takesTurns(spec) || spec.replicas === 0 || isStopped(service)) return false;
  const replicas = view.assignmentsOfService(metadata.name).filter(holdsSlot);
  if (replicas.some((one) => one.spec.revision === status.revision)) return false;
  const isHalted = status.rollout?.paused === true || resultOf(status.conditions) === 'failed';
  return !(isHalted && replicas.length > 0) && awaited(service, view) === undefined;
}

/** Q2. The scheduler knows of another obstacle, such as capacity that an app has claimed. */
const isStuck = ({ service, fits }: QueuedModel): boolean =>
  fits && service.status.conditions.some(({ type, status }) => type === 'Placed' && status === 'False');

const compete = (a: ServiceSpec, b: ServiceSpec): boolean =>
  Math.min(gpuCountOf(a), gpuCountOf(b)) > 0 ||
  Math.min(a.resources.memory, b.resources.memory) > 0 ||
  Math.min(a.resources.cpu, b.resources.cpu) > 0 ||
  a.ports.some(({ port }) => port !== undefined && b.ports.some((other) => other.port === port));

function sitesOf(service: Service, view: View, wallMs: number): readonly SwapSite[] {
  const bound = boundNode(service, 0);
  const avoided = avoidedNodes(service, wallMs);
  const isOccupant = (replica: Assignment): boolean => {
    const other = view.services.get(replica.spec.service)?.spec;
    return other !== undefined && takesTurns(other) && isOnDemand(other) && compete(other, service.spec);
  };
  return [...view.nodes.values()]
    .filter(({ metadata: { name } }) => (bound ?? name) === name && !avoided.has(name))
    .map((node) => {
      const staying = view
        .assignmentsOfNode(node.metadata.name)
        .filter((one) => isLive(one) && isReserving(one) && one.spec.service !== service.metadata.name);
      return { node, free: freeCapacityOf(node, staying), occupants: staying.filter(isOccupant) };
    })
    .filter((site) => fitsWithout(service, site, site.occupants));
}
