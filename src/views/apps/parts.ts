// Selects the objects of any kind that belong to an app, for lists and events.

import { type AppMembers, membersOf, serviceNameOfMember, volumesOfApp } from '../../model/apps.ts';
import type { OrionObject } from '../../model/objects.ts';

/** The name of a replica begins with this much of the name of its service. */
const stemCharsMax = 40;

/** Matches the objects that the app's manifest owns, and the volumes, replicas, runs and events of its members. */
export function partOf(app: AppMembers): (object: OrionObject) => boolean {
  const volumes = volumesOfApp(app);
  const names = new Set([
    ...membersOf(app).map(({ kind, metadata }) => `${kind}/${metadata.name}`),
    ...volumes.map((name) => `Volume/${name}`),
  ]);
  const runners = new Set(membersOf(app).map(serviceNameOfMember));
  const stems = new Set(app.services.map(({ metadata }) => metadata.name.slice(0, stemCharsMax)));
  // The object of an event may be gone, so it is matched by its name.
  const isOwnName = ({ kind, name }: { readonly kind: string; readonly name: string }): boolean => {
    if (kind === 'Assignment') return stems.has(name.replace(/-\d+-[0-9a-z]+$/, ''));
    return names.has(kind === 'Run' ? `Job/${name.replace(/-\d+$/, '')}` : `${kind}/${name}`);
  };
  return (object) => {
    const { kind, metadata } = object;
    if (kind === 'Event') return isOwnName(object.spec.regarding);
    if (kind === 'Assignment') return runners.has(object.spec.service);
    return metadata.owner === app.name || isOwnName({ kind, name: metadata.name });
  };
}
