// Collects the rows that may record a hold (hold.ts) on an app, a group of volumes or one service. Callers
// pass the resulting scope to admission.ts.

import { appNamed, appNameOf } from '../apps.ts';
import type { Job, Service, Volume } from '../objects.ts';
import { isJobMember } from '../scheduling/app.ts';
import { type OperationRows, suspendingVolume, usersOf, volumesTiedTo } from '../volumes/operations.ts';
import { holdOfVolume, type HoldScope, type OperationHold, scopeOfApp } from './hold.ts';

interface AppRows {
  all(table: 'service'): readonly Service[];
  all(table: 'job'): readonly Job[];
  all(table: 'volume'): readonly Volume[];
}

/** The scope of the app `name`, which is empty if there is no such app. */
export function scopeOfAppNamed(name: string, rows: AppRows): HoldScope {
  const app = appNamed(name, [...rows.all('service'), ...rows.all('job')]);
  return app === undefined ? { services: [], volumes: [] } : scopeOfApp(app, rows.all('volume'));
}

/**
 * The scope that records an update of `user`, a service or job that mounts a volume. A job has no such
 * record, so it gets the services of its app.
 */
export const scopeOfUser = (user: Service, rows: Pick<OperationRows, 'all'>): HoldScope => ({
  services: isJobMember(user)
    ? rows.all('service').filter((one) => appNameOf(one) === user.metadata.owner)
    : [user],
  volumes: [],
});

/** The volumes, the other volumes of their users, and the apps of those. */
export function scopeOfVolumes(volumes: readonly Volume[], rows: OperationRows): HoldScope {
  const users = usersOf(volumes, rows);
  return {
    services: users.flatMap((user) => scopeOfUser(user, rows).services),
    volumes: volumesTiedTo(volumes, rows),
  };
}

/** As `scopeOfVolumes`, for work that stops no service, and so does not concern the other volumes of the users. */
export const scopeOfData = (volumes: readonly Volume[], rows: OperationRows): HoldScope => ({
  ...scopeOfVolumes(volumes, rows),
  volumes,
});

/** The operation that keeps the controllers from changing the replicas of `user`. */
export function operationSuspending(user: Service, rows: OperationRows): OperationHold | undefined {
  const volume = suspendingVolume(user, rows);
  return volume && holdOfVolume(volume);
}
