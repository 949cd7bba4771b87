// Selects, orders and labels events for the UIs.

import type { Event } from '../../model/objects.ts';
import type { ViewContext } from '../model/view.ts';

/** A node and a peer of the same name are one machine. */
const isMachine = (kind: string): boolean => kind === 'Node' || kind === 'Peer';

/** The events of `subject`. For a service, also those of its current and former replicas. */
export function eventsOf({ world, subject }: Pick<ViewContext, 'world' | 'subject'>): readonly Event[] {
  const all = [...world.events.values()];
  if (subject === undefined) return all;
  const isService = subject.kind === 'Service';
  const replicas = new Set(
    isService ? world.assignmentsOfService(subject.name).map(({ metadata }) => metadata.name) : [],
  );
  const isAbout = ({ kind, name }: Event['spec']['regarding']): boolean =>
    isService && kind === 'Assignment'
      ? replicas.has(name) || /^(.+)-\d+-[0-9a-z]+$/.exec(name)?.[1] === subject.name
      : name === subject.name && (kind === subject.kind || (isMachine(kind) && isMachine(subject.kind)));
  return all.filter(({ spec }) => isAbout(spec.regarding));
}

export const latestFirst = (a: Event, b: Event): number => (a.status.lastSeen < b.status.lastSeen ? 1 : -1);

/** `service/hello`; a replica by the name people use. */
export function regardingText({ spec: { regarding } }: Event, { world }: Pick<ViewContext, 'world'>): string {
  const replica = regarding.kind === 'Assignment' ? world.assignments.get(regarding.name) : undefined;
  if (replica !== undefined) return `${replica.spec.service}/${replica.spec.index}`;
  return `${regarding.kind.toLowerCase()}/${regarding.name}`;
}
