// Recognises `.zfs`, in which ZFS shows all snapshots of a dataset. With `snapdir=visible`, the dataset's root lists it, also over NFS.
// It is no data of that directory, and can be neither renamed nor removed. An ordinary directory of that name is data.

import { lstatSync } from 'node:fs';

export const snapshotsName = '.zfs';

/** No file of a dataset can have this number. */
const snapshotsInode = 2 ** 48 - 1;

/** `name` is an entry of `directory`. */
export const showsSnapshots = (directory: string, name: string): boolean =>
  name === snapshotsName &&
  lstatSync(`${directory}/${name}`, { throwIfNoEntry: false })?.ino === snapshotsInode;

/** The start of an expression of find(1) that leaves it out. */
export const unlessSnapshots = [
  '-name',
  snapshotsName,
  '-inum',
  String(snapshotsInode),
  '-prune',
  '-o',
] as const;

/** The kernel mounts a snapshot there whenever a program looks into it, and unmounts it a few minutes later. */
export const isSnapshotMount = (point: string): boolean => /\/\.zfs\/snapshot\/[^/]+$/.test(point);
