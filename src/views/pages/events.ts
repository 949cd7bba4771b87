// Selects, orders and labels events for the UIs.

import type { Event } from '../../model/objects.ts';
import type { ViewContext } from '../model/view.ts';

/** About one object: its own, and those of a service's replicas, former ones too. */
export function eventsOf({ world, subject }: Pick<ViewContext, 'world' | 'subject'>): readonly Event[] {
  const all = [...world.events.values()];
  if (subject === undefined) return all;
  const names = new Set([subject.name]);
  if (subject.kind === 'Service') {
    for (const replica of world.assignmentsOfService(subject.name)) names.add(replica.metadata.name);
  }
  const isOfFormerReplica = ({ kind, name }: Event['spec']['regarding']): boolean =>
    subject.kind === 'Service' &&
    kind === 'Assignment' &&
    /^(.+)-\d+-[0-9a-z]+$/.exec(name)?.[1] === subject.name;
  return all.filter(({ spec }) => names.has(spec.regarding.name) || isOfFormerReplica(spec.regarding));
}

export const latestFirst = (a: Event, b: Event): number => (a.status.lastSeen < b.status.lastSeen ? 1 : -1);

/** `service/hello`; a replica by the name people use. */
export function regardingText({ spec: { regarding } }: Event, { world }: Pick<ViewContext, 'world'>): string {
  const replica = regarding.kind === 'Assignment' ? world.assignments.get(regarding.name) : undefined;
  if (replica !== undefined) return `${replica.spec.service}/${replica.spec.index}`;
  return `${regarding.kind.toLowerCase()}/${regarding.name}`;
}
