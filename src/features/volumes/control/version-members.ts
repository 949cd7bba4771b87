// Finds the services and jobs whose version is recorded with the data of a group (src/model/volumes/version-schema.ts). Pure.

import { type AppMember, appNameOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import { awaitsVersionCheck } from '../../../model/volumes/inheritance.ts';
import { type Rows, rowsOf } from '../../../server/state/rows.ts';
import type { View } from '../../../server/state/view.ts';
import { groupsIn } from './groups.ts';

/**
 * The services and jobs that make up the version of a group: its users, and the members of their apps that mount no volume. Those may
 * reach the data over the network, as a server migrates its database.
 */
export function membersOfVersion({ users }: Pick<VolumeGroup, 'users'>, rows: Rows): readonly AppMember[] {
  const names = new Set(users.map(({ metadata }) => metadata.name));
  const all = [...rows.all('service'), ...rows.all('job')];
  const isUser = (one: AppMember): boolean => names.has(serviceNameOfMember(one));
  const apps = new Set(all.filter(isUser).map(appNameOf));
  return all.filter((one) => isUser(one) || (one.spec.volumes === undefined && apps.has(appNameOf(one))));
}

/** The services and jobs that no node may start yet after a restore of the cluster. One that mounts nothing may be on any node. */
export const membersAwaitingVersion = (view: View): string[] =>
  groupsIn(view)
    .filter(({ volumes }) => volumes.some((one) => awaitsVersionCheck(one, view)))
    .flatMap((group) => membersOfVersion(group, rowsOf(view)).map(serviceNameOfMember));
