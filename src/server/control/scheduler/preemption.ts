// Preemption: a replica that fits no node takes the capacity of replicas whose services have a lower
// priority.
// P1. Only a strictly lower priority is preempted, so a replica never takes back what it gave up.
// P2. The lowest priorities are preempted, so that they in turn preempt as little as possible; of these, the
//     fewest replicas.
// P3. A program that runs at most once is never preempted: it could not be started again.
// P4. The freed capacity is reserved until the replica is placed (scheduler.ts, D8), so a preempted replica
//     does not return to it.
// P5. An app preempts and is preempted as one, with the highest priority of its services.
// P6. Only a privileged service preempts a privileged one (src/server/state/privileged.ts).

import type { Assignment, Service } from '../../../model/objects.ts';
import {
  type App,
  effectivePriority,
  leadOf,
  needsOf,
  combinedReservation,
  placedAppOf,
} from '../../../model/scheduling/app.ts';
import { milli, portsOf, type FreeCapacity, freeWithout, takenPorts } from '../../../model/scheduling/fit.ts';
import { gpuCountOf, missingGpus } from '../../../model/scheduling/gpus.ts';
import { isReserving, priorityOf } from '../../../model/services/replica.ts';
import type { PreemptCommand } from '../plan.ts';
import type { Site } from './app-placement.ts';
import { fewest } from './fewest.ts';
import type { FullNode, SchedulingPass, SchedulingView } from './scheduler.ts';

/** Nodes that are tried, best first: filters other than CPU, memory and ports are only checked then. */
const triesMax = 8;

/** One replica, or all replicas of an app (P5). */
interface Victim {
  readonly assignments: readonly Assignment[];
  readonly priority: number;
}

interface Context {
  readonly view: SchedulingView;
  readonly pass: SchedulingPass;
}

interface Preemption {
  readonly node: string;
  /** All replicas that the commands stop. */
  readonly stopped: readonly Assignment[];
  readonly commands: readonly PreemptCommand[];
}

/** Frees capacity for replica `index` of `service`, which replaces `own`; undefined if that is impossible. */
export function preempt(
  service: Service,
  { index, own }: { readonly index: number; readonly own: readonly Assignment[] },
  { view, pass }: Context,
): Preemption | undefined {
  const nodes = pass.fullNodes(service, index).map(({ node, free, assignments }) => ({
    node,
    assignments,
    free: own.filter(({ spec }) => spec.node === node).reduce(freeWithout, free),
  }));
  return preemptions(service, nodes, { view, pass })
    .slice(0, triesMax)
    .find(({ stopped }) => pass.wouldPlace(service, index, [...own, ...stopped]).kind === 'placed');
}

/** Frees capacity for all of `app` on one of the `full` nodes. */
export function preemptForApp(app: App, full: readonly Site[], context: Context): Preemption | undefined {
  const sum = leadOf(app) && combinedReservation(app, needsOf(app, true));
  const nodes = full.map(({ node, free, assignments }) => ({ node: node.metadata.name, free, assignments }));
  return sum && preemptions(sum, nodes, context)[0];
}

/** The best first (P2). */
function preemptions(
  service: Service,
  nodes: readonly FullNode[],
  { view, pass }: Context,
): readonly Preemption[] {
  const found = nodes.flatMap(({ node, free, assignments }) => {
    const lower = victimsAmong(assignments, view)
      .filter(({ priority }) => priority < priorityOf(service)) // P1
      .filter((victim) =>
        victim.assignments.every(({ spec }) => pass.mayPreempt(service, view.services.get(spec.service))),
      ); // P6
    const levels = [...new Set(lower.map((victim) => victim.priority))].sort((a, b) => a - b);
    for (const level of levels) {
      const victims = victimsIn(
        free,
        service,
        lower.filter((victim) => victim.priority <= level),
      );
      if (victims !== undefined)
        return [{ node, victims, stopped: victims.flatMap((one) => one.assignments) }];
    }
    return [];
  });
  found.sort((a, b) => highest(a.victims) - highest(b.victims) || a.stopped.length - b.stopped.length);
  return found.map(({ node, victims, stopped }) => ({
    node,
    stopped,
    commands: victims.flatMap(({ assignments: [first] }) => (first ? preempting(first, service) : [])),
  }));
}

function victimsAmong(assignments: readonly Assignment[], view: SchedulingView): readonly Victim[] {
  const victims = new Map<string | Assignment, Victim>();
  for (const one of assignments.filter((row) => row.spec.desired === 'running' && isReserving(row))) {
    const service = view.services.get(one.spec.service);
    const key = (service && placedAppOf(service)) ?? one;
    const { assignments: others = [], priority = effectivePriority(service, view) } = victims.get(key) ?? {};
    victims.set(key, { assignments: [...others, one], priority });
  }
  return [...victims.values()].filter(
    (victim) => victim.assignments.every(({ spec }) => spec.workload.restart !== 'never'), // P3
  );
}

const highest = (victims: readonly Victim[]): number => Math.max(...victims.map(({ priority }) => priority));

/**
 * The fewest of `lower` whose removal gives `service` its CPU, memory, ports and GPUs on a node; undefined if
 * all of them are not enough.
 */
function victimsIn(
  free: FreeCapacity,
  service: Service,
  lower: readonly Victim[],
): readonly Victim[] | undefined {
  const left = new Set(lower);
  const victims: Victim[] = [];
  let freed = free;
  for (let lacking = lackOf(service, freed); lacking !== undefined; lacking = lackOf(service, freed)) {
    const next = mostUseful(left, lacking);
    if (next === undefined) return undefined;
    left.delete(next);
    victims.push(next);
    freed = withoutVictim(freed, next);
  }
  if (victims.length === 0) return undefined;
  if (gpuCountOf(service.spec) === 0) return victims;
  // Some may share another GPU than the one that became free.
  return fewest(victims, (some) => lackOf(service, some.reduce(withoutVictim, free)) === undefined);
}

const withoutVictim = (free: FreeCapacity, { assignments }: Victim): FreeCapacity =>
  assignments.reduce(freeWithout, free);

function lackOf({ spec }: Service, free: FreeCapacity): Lacking | undefined {
  const milliCpu = spec.resources.cpu === 0 ? 0 : milli(spec.resources.cpu) - free.milliCpu;
  const memory = spec.resources.memory === 0 ? 0 : spec.resources.memory - free.memory;
  const ports = takenPorts(spec, free);
  const gpus = missingGpus(free.gpus, spec);
  return Math.max(milliCpu, memory, ports.length, gpus) > 0 ? { milliCpu, memory, ports, gpus } : undefined;
}

interface Lacking {
  readonly milliCpu: number;
  readonly memory: number;
  readonly ports: readonly number[];
  readonly gpus: number;
}

/** The victim that frees most of what is lacking; on a tie, the one with the lowest priority. */
function mostUseful(victims: Iterable<Victim>, lacking: Lacking): Victim | undefined {
  let best: { readonly victim: Victim; readonly use: number } | undefined;
  for (const victim of victims) {
    const use = Math.max(...victim.assignments.map((one) => useOf(one, lacking)));
    const difference = use - (best?.use ?? 0);
    const isBetter =
      difference > 0 || (difference === 0 && best !== undefined && victim.priority < best.victim.priority);
    if (isBetter) best = { victim, use };
  }
  return best?.victim;
}

const share = (given: number, needed: number): number => (needed <= 0 ? 0 : Math.min(1, given / needed));

function useOf(assignment: Assignment, lacking: Lacking): number {
  const { resources } = assignment.spec.workload;
  const ports = lacking.ports.length === 0 ? [] : portsOf(assignment);
  return (
    share(milli(resources.cpu), lacking.milliCpu) +
    share(resources.memory, lacking.memory) +
    share(assignment.spec.gpus?.length ?? 0, lacking.gpus) +
    lacking.ports.filter((port) => ports.includes(port)).length
  );
}

function preempting({ metadata }: Assignment, service: Service): PreemptCommand {
  return {
    kind: 'assignment.preempt',
    assignmentId: metadata.name,
    resourceVersion: metadata.resourceVersion,
    service: service.metadata.name,
    generation: service.metadata.generation,
  };
}
