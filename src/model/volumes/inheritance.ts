// Recognises the volumes that a restored cluster has *inherited* from a backup of the state. Such rows may be
// older than the disks of the nodes, so the leader compares the two before it trusts them
// (src/features/volumes/control/recovery.ts). Loads without zod.

import type { Volume } from '../objects.ts';

/**
 * Whether another cluster has made the object. A uid begins with the id of its cluster, and a restored
 * cluster has a new id.
 */
export const isInherited = (uid: string, clusterId: string): boolean =>
  !uid.startsWith(clusterId.slice(0, 16));

/** Its node and epoch come from a backup of the cluster, and have not been compared with the disks yet. */
export const isUnconfirmed = ({ metadata, status }: Volume, clusterId: string): boolean =>
  isInherited(metadata.uid, clusterId) && status.confirmedIn !== clusterId;

/** Another version than that of the restored state may have run on its data. */
export const awaitsVersionCheck = (
  { metadata, status }: Volume,
  { clusterId }: { readonly clusterId: string },
): boolean =>
  status.phase === 'ready' && isInherited(metadata.uid, clusterId) && status.versionCheckedIn !== clusterId;
