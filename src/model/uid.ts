// The uid of an object names the cluster and the log entry that created it, so it is never reused.

/** The beginning of a cluster's id, which is also that of its uids. */
export const clusterPrefixOf = (id: string): string => id.slice(0, 16);

/** `number` counts the objects of one entry, from 1. */
export const uidOf = (clusterId: string, index: number, number: number): string =>
  `${clusterPrefixOf(clusterId)}-${index.toString(36)}-${number}`;

/** The log index of the entry that created the object. */
export const createdIndexOf = (uid: string): number => Number.parseInt(uid.split('-').at(-2) ?? '', 36);
