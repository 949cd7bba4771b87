// A directory that has kept one app from failing over has kept all apps that move with it. Its conversion lets them fail over, too.

import { appNameOf, appNamesOf } from '../apps.ts';
import type { Service, Volume } from '../objects.ts';
import { protectLabel } from './conversion.ts';
import { groupsOf } from './groups.ts';

/** The apps that move with `app`, and are protected or share a converted directory. */
export function appsProtectedWith(
  app: string,
  services: readonly Service[],
  volumes: readonly Volume[],
): readonly string[] {
  const users = groupsOf({ services: () => services, volumes: () => volumes, jobs: () => [] })
    .map((group) => group.users)
    .find((all) => all.some((one) => appNameOf(one) === app));
  const isSharer = (name: string): boolean =>
    volumes.some(({ status }) => status.original?.sharedWith?.includes(name) === true);
  return appNamesOf(
    (users ?? []).filter((one) => protectLabel in one.metadata.labels || isSharer(appNameOf(one))),
  );
}
