// Finds the services and jobs that wait for the open lease of a lost replica (src/model/services/leases.ts). Apply and the controllers
// share it.

import { hasLan } from '../../model/network/lan.ts';
import type { Service } from '../../model/objects.ts';
import { isJobMember } from '../../model/scheduling/app.ts';
import type { OpenLease } from '../../model/services/leases.ts';
import { isGood } from '../../model/services/revert.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { leasedBy } from '../../model/services/written-data.ts';
import type { Rows } from './rows.ts';

/** Whether `member` may use the data or the address of the replica that has `lease`. */
function isSuccessor(member: Service, lease: OpenLease, rows: Rows): boolean {
  const { metadata, spec } = member;
  return (
    lease.service === metadata.name ||
    (lease.app !== undefined && lease.app === spec.app) ||
    volumeNamesOf(spec).some((name) => lease.volumes.includes(name)) ||
    inheritsLease(member, lease, rows)
  );
}

/**
 * Whether `member` takes the place of the deleted service that has `lease` for a share, as after a rename. A job, or another app's
 * service that has worked before, has only run beside that one.
 */
export function inheritsLease(member: Service, { service, app, shares }: OpenLease, rows: Rows): boolean {
  if (shares === undefined || rows.get('service', service) !== undefined) return false;
  const { metadata, spec } = member;
  if (app !== undefined && app === spec.app) return true;
  const isNew = !isJobMember(member) && !rows.revisionsOf(metadata.name).some(isGood);
  return isNew && leasedBy(spec).some((one) => shares.includes(one));
}

/** Describes the lease that keeps `member` from starting on the node `target`, if there is one. An agent orders its own replicas. */
export function awaitedLease(member: Service, target: string | undefined, rows: Rows): string | undefined {
  for (const { metadata, status } of rows.all('node')) {
    const { name } = metadata;
    const lease = name === target ? undefined : status.leases?.find((one) => isSuccessor(member, one, rows));
    if (lease === undefined) continue;
    if (lease.seconds !== undefined)
      return `the end of the lease of ${name}, which may run ${lease.service} for ${lease.seconds} s after it lost contact`;
    const owner = inheritsLease(member, lease, rows) ? member.metadata.name : lease.service;
    return `${name}, on which ${lease.service} may still ${hasLan(member.spec) ? 'have its address' : 'write to its share'}: if that machine is off, run \`orion unbind ${owner}\``;
  }
  return undefined;
}
