// Finds the volumes of an app, and the groups that they form, for commands that take `app/NAME`. Loads
// without zod.

import { type AppMember, appNamed, appNameOf, membersOf, volumesOfApp } from '../apps.ts';
import type { Volume } from '../objects.ts';
import { mountsVolume, volumeNamesOf, writesVolume } from '../services/volumes.ts';

/**
 * The volumes of the app `name`, in the groups that its members form, whether or not they have data yet. An app without members, as
 * in a new cluster before its restore, has the unused volumes of its manifest as one group. Undefined if there is no such app.
 */
export function volumeGroupsOfApp(
  name: string,
  members: readonly AppMember[],
  volumes: readonly Volume[],
): readonly (readonly Volume[])[] | undefined {
  const app = appNamed(name, members);
  const byName = volumes.toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  if (app === undefined) {
    const owned = byName.filter(
      ({ metadata, status }) => metadata.owner === name && status.usedBy.length === 0,
    );
    return owned.length === 0 ? undefined : [owned];
  }
  const all = membersOf(app);
  const ties = all.map((member) =>
    all
      .filter(({ spec }) => spec === member.spec || (spec.app !== undefined && spec.app === member.spec.app))
      .flatMap(({ spec }) => volumeNamesOf(spec)),
  );
  const left = new Set(volumesOfApp(app));
  const groups: Volume[][] = [];
  for (const first of left) {
    const names = new Set([first]);
    for (const one of names) {
      left.delete(one);
      for (const tied of ties.filter((tie) => tie.includes(one)).flat()) names.add(tied);
    }
    groups.push(byName.filter(({ metadata }) => names.has(metadata.name)));
  }
  return groups.filter((group) => group.length > 0);
}

/**
 * Whether a restore or an undo of `app` alone would take back the writes of others on `volume`: those of another app, or those of
 * the host in a converted directory that the app only reads. `members`: at least all that mount it.
 */
export function isWrittenByOthers(
  { metadata: { name }, status }: Volume,
  app: string,
  members: readonly Pick<AppMember, 'metadata' | 'spec'>[],
): boolean {
  const users = members.filter(({ spec }) => mountsVolume(spec, name));
  const others = users.filter((one) => appNameOf(one) !== app);
  if (others.some(({ spec }) => writesVolume(spec, name))) return true;
  const isOnlyRead = users.length > 0 && !users.some(({ spec }) => writesVolume(spec, name));
  return isOnlyRead && (others.length > 0 || status.original?.source.kind === 'path');
}

/** The name of a group in hints: `app/NAME` if it has several volumes and only one app with `together` uses it, otherwise `volume`. */
export function groupNameOf(
  {
    volumes,
    users,
  }: { readonly volumes: readonly Volume[]; readonly users: readonly Pick<AppMember, 'metadata' | 'spec'>[] },
  volume: string,
): string {
  const [first] = users;
  const app = first?.spec.app;
  const isOfApp = app !== undefined && users.every((one) => one.spec.app === app && appNameOf(one) === app);
  return volumes.length > 1 && isOfApp ? `app/${app}` : volume;
}

const isUncopied = ({ spec }: Volume): number => Number(spec.copies === 0);

/**
 * One volume for each group, since a command acts on the whole group of the volume that it names. Volumes with copies are preferred.
 * Volumes without data are left out, unless the app has no others.
 */
export function oneVolumePerGroup({ volumes }: { readonly volumes: readonly Volume[] }): readonly Volume[] {
  const ready = volumes.filter(({ status }) => status.phase === 'ready' || status.outage !== undefined);
  const chosen: Volume[] = [];
  for (const volume of ready.toSorted((a, b) => isUncopied(a) - isUncopied(b)))
    if (!chosen.some(({ status }) => status.groupedWith?.includes(volume.metadata.name))) chosen.push(volume);
  return chosen.length > 0 ? chosen : volumes.slice(0, 1);
}
