// Sends agents the priorities of their replicas, so that they can start them in order, also without a leader.

import type { Assignment, Service } from '../../model/objects.ts';
import { priorityOf } from '../../model/services/replica.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import type { RowChange, View } from '../state/view.ts';

/** The services of an app need each other, so all have the highest priority among them. */
const startingWith = (service: Service, view: View): readonly Service[] =>
  service.spec.app === undefined ? [service] : view.membersOf(service.spec.app);

export function withPriority(assigned: Assigned, view: View): Assigned {
  const service = view.services.get(assigned.service);
  if (service === undefined) return assigned;
  const priority = Math.max(...startingWith(service, view).map(priorityOf));
  return priority === 0 ? assigned : { ...assigned, priority };
}

/** The replicas whose priority may have changed. That creates no revision, and so changes no assignment. */
export function reprioritizedBy(changes: readonly RowChange[], view: View): readonly Assignment[] {
  const names = new Set<string>();
  for (const { before, after } of changes) {
    if (before?.kind !== 'Service' || after?.kind !== 'Service') continue;
    if (priorityOf(before) === priorityOf(after)) continue;
    for (const { metadata } of startingWith(after, view)) names.add(metadata.name);
  }
  return [...names].flatMap((name) => view.assignmentsOfService(name));
}
