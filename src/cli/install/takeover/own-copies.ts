// The copies of volumes on this machine's disks. Without a leader, no peer knows their ages.

import { join } from 'node:path';
import { Notes } from '../../../../agent/volumes/copier/notes.ts';
import { readRecord } from '../../../../agent/volumes/copier/records.ts';
import { unlessUnreadable } from '../../../../agent/volumes/directories.ts';
import type { Volume } from '../../../model/objects.ts';
import { volumeRoots, volumesDirectory } from '../machine.ts';

/** Undefined without a whole copy. One that has not changed may be current up to an hour later (R2 of agent/volumes/copier/receiver.ts). */
export function ownCopyTime(directory: string, { metadata }: Volume): string | undefined {
  const notes = new Notes(join(volumesDirectory(directory), '.copies'));
  return volumeRoots(directory)
    .flatMap((root) => unlessUnreadable(() => readRecord(join(root, '.copies'), metadata.uid)) ?? [])
    .map((record) => notes.dated(record).whole?.generation.time)
    .find((time) => time !== undefined);
}
