// The replicas that an update waits for, and the image pin that it gives to new ones. Pure.

import { type AppMembers, membersOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { Assignment } from '../../../model/objects.ts';
import type { ImageId } from '../../../model/services/image-pin.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { partsOfImage } from '../../../model/services/updates.ts';
import type { Rows } from '../../../server/state/rows.ts';

/** The replicas of the app's services and jobs that may still write. */
export const replicasLeft = (rows: Rows, app: AppMembers): readonly Assignment[] =>
  membersOf(app)
    .flatMap((one) => rows.assignmentsOfService(serviceNameOfMember(one)))
    .filter(isReserving);

/**
 * The pin for NAME:TAG@DIGEST. The digest of an index selects the image for each architecture. It also
 * replaces the image id, which only an engine knows.
 */
export function pinOfUpdate(exact: string): ImageId {
  const { name, digest } = partsOfImage(exact);
  return { id: digest, digests: [`${name}@${digest}`] };
}
