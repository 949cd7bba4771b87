// Finds the services and jobs whose version is recorded with the data of a group (src/model/volumes/version-schema.ts). Pure.

import { type AppMember, appNameOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { VolumeGroup } from '../../../model/volumes/groups.ts';
import type { Rows } from '../../../server/state/rows.ts';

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
