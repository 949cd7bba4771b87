// Deadlocks between services that need each other's capacity: two that swap their fixed ports in one apply,
// or three that rotate them. A rollout stops an old replica once the new one runs, but in such a cycle no new
// one can start until an old one has stopped, so one service has to go first.
// X1. A service that only waits for others to roll out keeps its old replica until then.
// X2. In a cycle in which no service can proceed, exactly one yields: the first by name whose old replica
//     blocks another one of the cycle or, if each waits for several, the first by name. All services of the
//     cycle independently find the same one.
// X3. No replica waits for old replicas of its own service in other slots, for a rollout that cannot advance,
//     or for a lower priority, which it preempts (preemption.ts).
// X4. No chain of waiting services leads to a lower priority either. The claim of the first one (D8 of scheduler.ts)
//     could block that service, so the first one would withdraw and renew its claim for ever.

import type { Assignment, Service } from '../../../model/objects.ts';
import { isLive, priorityOf } from '../../../model/services/replica.ts';
import type { View } from '../../state/view.ts';
import type { SchedulingPass } from '../scheduler/scheduler.ts';
import { isSettled, type Slot, slotsOf } from './slots.ts';

/** The next replica that a service has to replace, but cannot for lack of capacity. */
interface Blocked {
  readonly service: Service;
  readonly index: number;
  readonly old: readonly Assignment[];
  /** Names of the services whose replicas block it. */
  readonly blockers: readonly string[];
}

interface Planning {
  readonly view: View;
  readonly pass: SchedulingPass;
}

/**
 * The outlook of a replica that currently fits no node. `never`: it will fit none, whatever other services
 * do. `later`: others will release the capacity that it needs. `giveWay`: none of those can proceed until its
 * old replica has stopped.
 */
export function outlook(service: Service, slot: Slot, planning: Planning): 'never' | 'later' | 'giveWay' {
  const { name } = service.metadata;
  if (nodeBeingFreed(service, slot, planning) === undefined) return 'never';
  if (!slot.old.some(isLive)) return 'later';
  const { names, blocked } = waitGraphOf(name, evaluator(planning));
  if (blocked.size < names.size) return 'later'; // X1
  const { pass } = planning;
  const cycle = [...blocked.keys()].filter((other) => reaches(blocked, other, name)).sort();
  const first = cycle.find((candidate) => isInTheWay(candidate, cycle, { blocked, pass })) ?? cycle[0]; // X2
  return first === name ? 'giveWay' : 'later';
}

/**
 * The node on which others will release capacity for the replica in `slot`. Stopping replicas come before
 * those that may be replaced.
 */
export function nodeBeingFreed(
  service: Service,
  { index, old }: Slot,
  planning: Planning,
): string | undefined {
  const { pass } = planning;
  const nodeWithout = (freed: readonly Assignment[]): string | undefined => {
    const placement = pass.wouldPlace(service, index, freed);
    return placement.kind === 'placed' ? placement.node : undefined;
  };
  const leaving = [...pass.leaving.values()].flat();
  if (nodeWithout(leaving) === undefined) return undefined;
  const isGoing = (row: Assignment): boolean => row.spec.desired === 'stopped' || old.includes(row);
  const soonest = nodeWithout(leaving.filter(isGoing));
  if (soonest !== undefined) return soonest;
  const others = new Set(leaving.map(({ spec }) => spec.service));
  const evaluate = evaluator(planning);
  const moving = new Set(
    [...others].filter((other) => mayWaitFor(other, service, { ...planning, evaluate })),
  );
  return nodeWithout(leaving.filter((row) => isGoing(row) || moving.has(row.spec.service)));
}

type Evaluate = (name: string) => Blocked | undefined;

/** Evaluates each service once per question: nothing is placed meanwhile. */
function evaluator({ view, pass }: Planning): Evaluate {
  const evaluated = new Map<string, Blocked | undefined>();
  return (name) => {
    if (!evaluated.has(name)) evaluated.set(name, blockedService(name, view, pass));
    return evaluated.get(name);
  };
}

/**
 * The service `name` and all that it waits for, transitively. `blocked`: those of them that cannot proceed.
 */
function waitGraphOf(
  name: string,
  evaluate: Evaluate,
): { readonly names: ReadonlySet<string>; readonly blocked: ReadonlyMap<string, Blocked> } {
  const names = new Set([name]);
  const blocked = new Map<string, Blocked>();
  for (const next of names) {
    const found = evaluate(next);
    if (found === undefined) continue;
    blocked.set(next, found);
    for (const blocker of found.blockers) names.add(blocker);
  }
  return { names, blocked };
}

/** A replica never waits for its own service, a lower priority, or a rollout that cannot advance (X3). */
function mayWaitFor(
  other: string,
  service: Service,
  { view, evaluate }: Pick<Planning, 'view'> & { readonly evaluate: Evaluate },
): boolean {
  if (other === service.metadata.name) return false;
  if (priorityOf(view.services.get(other)) < priorityOf(service)) return false;
  const { names, blocked } = waitGraphOf(other, evaluate);
  return blocked.size < names.size || [...names].some((name) => reaches(blocked, name, name));
}

/** Undefined for a service that can proceed, or that is already changing. */
function blockedService(name: string, view: View, pass: SchedulingPass): Blocked | undefined {
  const service = view.services.get(name);
  if (service === undefined) return undefined;
  const slots = slotsOf(service, view.assignmentsOfService(name));
  if (slots.some(({ current, isVacating }) => isVacating || (current && !isSettled(current))))
    return undefined;
  const next = slots.find(({ current, old }) => current === undefined && old.some(isLive));
  if (next === undefined) return undefined;
  const { index } = next;
  const old = next.old.filter(isLive);
  if (pass.wouldPlace(service, index, old).kind === 'placed') return undefined;
  const blockers = new Set<string>();
  for (const leaving of pass.leaving.values()) {
    const others = leaving.filter(({ spec }) => spec.service !== name);
    if (pass.wouldPlace(service, index, [...old, ...others]).kind === 'unplaced') continue;
    if (others.some(({ spec }) => spec.desired === 'stopped')) return undefined;
    for (const { spec } of others)
      if (priorityOf(view.services.get(spec.service)) >= priorityOf(service)) blockers.add(spec.service); // X4
  }
  return { service, index, old, blockers: [...blockers] };
}

function reaches(blocked: ReadonlyMap<string, Blocked>, from: string, to: string): boolean {
  const seen = new Set<string>();
  const queue = [from];
  for (const next of queue) {
    for (const blocker of blocked.get(next)?.blockers ?? []) {
      if (blocker === to) return true;
      if (!seen.has(blocker)) queue.push(blocker);
      seen.add(blocker);
    }
  }
  return false;
}

/** Whether another service of the cycle can proceed once the old replica of `name` has stopped. */
function isInTheWay(
  name: string,
  cycle: readonly string[],
  { blocked, pass }: { readonly blocked: ReadonlyMap<string, Blocked>; readonly pass: SchedulingPass },
): boolean {
  const freed = blocked.get(name)?.old ?? [];
  return cycle.some((other) => {
    const waiting = other === name ? undefined : blocked.get(other);
    if (waiting === undefined) return false;
    const { service, index, old } = waiting;
    return pass.wouldPlace(service, index, [...old, ...freed]).kind === 'placed';
  });
}
