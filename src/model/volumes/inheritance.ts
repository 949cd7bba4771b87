// A restored cluster has a new id, and inherits rows that may be older than the disks of its nodes. Loads without zod.

import type { Volume } from '../objects.ts';

/** A uid begins with the id of the cluster that made it. */
export const isInherited = (uid: string, clusterId: string): boolean =>
  !uid.startsWith(clusterId.slice(0, 16));

/** Its node and epoch come from a backup of the cluster, and have not been compared with the disks yet. */
export const isUnconfirmed = ({ metadata, status }: Volume, clusterId: string): boolean =>
  isInherited(metadata.uid, clusterId) && status.confirmedIn !== clusterId;

/** From level 5 on: another version than that of the restored state may have run on its data. */
export const awaitsVersionCheck = (
  { metadata, status }: Volume,
  { level, clusterId }: { readonly level: number; readonly clusterId: string },
): boolean =>
  level >= 5 &&
  status.phase === 'ready' &&
  isInherited(metadata.uid, clusterId) &&
  status.versionCheckedIn !== clusterId;
