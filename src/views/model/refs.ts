// What a row stands for: the object that keys act on.

import { isAttempt } from '../../model/jobs/jobs.ts';
import { isKind, type ObjectKind } from '../../model/kinds.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { World } from './world.ts';

type RefKind = ObjectKind | 'Peer' | 'Revision';

export interface Ref {
  readonly kind: RefKind;
  /** Of a revision: the service's. */
  readonly name: string;
  /** Of a revision: its number. */
  readonly revision?: number;
}

export const refOf = (object: OrionObject): Ref => ({ kind: object.kind, name: object.metadata.name });

/** As in sentences: `service/hello`. */
export const refText = ({ kind, name, revision }: Ref): string =>
  `${kind.toLowerCase()}/${name}${revision === undefined ? '' : `@${revision}`}`;

/** The object itself, while it is there. A peer is no object. */
export function objectOf(world: World, ref: Ref): OrionObject | undefined {
  return isKind(ref.kind) ? world.objects[ref.kind].get(ref.name) : undefined;
}

/** The job or run that `ref` stands for: itself, the run of an attempt, or the job of an event. */
export function jobOrRunOf(world: World, ref: Ref | undefined): Ref | undefined {
  if (ref === undefined || ref.kind === 'Job' || ref.kind === 'Run') return ref;
  const object = objectOf(world, ref);
  if (object?.kind === 'Event' && object.spec.regarding.kind === 'Job')
    return { kind: 'Job', name: object.spec.regarding.name };
  const run = object?.kind === 'Assignment' ? object.spec.workload.run : undefined;
  return run && { kind: 'Run', name: run.name };
}

/** The name of the job that `ref` belongs to. */
export function jobOf(world: World, ref: Ref | undefined): string | undefined {
  const found = jobOrRunOf(world, ref);
  return found?.kind === 'Run' ? world.objects.Run.get(found.name)?.spec.job : found?.name;
}

/** The service that `ref` belongs to, by name: its own, its replica's, its revision's, that of which an event tells. */
export function serviceOf(world: World, ref: Ref | undefined): string | undefined {
  if (ref === undefined) return undefined;
  switch (ref.kind) {
    case 'Service':
    case 'Revision':
      return ref.name;
    case 'Assignment': {
      const assignment = world.assignments.get(ref.name);
      return assignment === undefined || isAttempt(assignment) ? undefined : assignment.spec.service;
    }
    case 'Event': {
      const regarding = world.events.get(ref.name)?.spec.regarding;
      if (regarding?.kind === 'Service') return regarding.name;
      return regarding?.kind === 'Assignment'
        ? serviceOf(world, { kind: 'Assignment', name: regarding.name })
        : undefined;
    }
    default:
      return undefined;
  }
}
