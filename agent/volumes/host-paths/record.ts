// The records of this node's converted paths (host-paths.ts), in `paths/UID.json` of the agent's directory.
// Only the helper process writes them, under the lock of its record, and before the step that they describe.

import { join } from 'node:path';
import { z } from 'zod';
import { volumeIdSchema } from '../../../src/model/services/volume-schema.ts';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { bootTag } from '../../boot.ts';
import { readWhole } from '../../files.ts';

/** A file or directory, as the mount table names it. */
const rootSchema = z.object({ device: z.string(), root: z.string() });

const recordSchema = z.object({
  format: z.literal(1),
  ...volumeIdSchema.shape,
  app: z.string(),
  /** Without links. */
  path: z.string(),
  /** Of a single file: its name in the volume. */
  file: z.string().optional(),
  /** The mode of the original. */
  mode: z.int(),
  /** `covering` and `returning` are repeated after a crash. */
  phase: z.enum(['covering', 'covered', 'returning', 'returned']),
  /** When it became `covered` or `returned`. */
  time: z.string(),
  /** The private directory that has the original, on the same mount. */
  stash: z.string(),
  hasOriginal: z.boolean(),
  /** A service has mounted the volume since the path was covered. */
  wasUsed: z.boolean(),
  /** What its views show, if there may be any, and the boot in which they were mounted. */
  shown: rootSchema.extend({ inode: z.string(), boot: z.string().optional() }).optional(),
  /** The mounts of parts of the volume that have the note for now. */
  parts: z.array(z.object({ namespace: z.string(), point: z.string(), subPath: z.string() })),
});

export type Root = z.infer<typeof rootSchema>;
export type PathRecord = z.infer<typeof recordSchema>;

/** The only entry of a directory that does not show its volume. */
export const noteName = 'ORION-README.txt';
/** The first line of a note, which also takes the place of a single file. */
export const noteTitle = '# The data of this path is in a volume of orion.';

export const recordsDirectoryOf = (agentDirectory: string): string => join(agentDirectory, 'paths');

export const recordFileOf = (agentDirectory: string, uid: string): string =>
  join(recordsDirectoryOf(agentDirectory), `${uid}.json`);

/** Without the views of an earlier boot. Throws CONFIG_INVALID if it is damaged. */
export function readRecord(agentDirectory: string, uid: string): PathRecord | undefined {
  const record = readWhole(recordFileOf(agentDirectory, uid), recordSchema);
  if (record?.shown?.boot === undefined || record.shown.boot === bootTag()) return record;
  const { path, shown } = record;
  const isMounted = readMountTable().some(({ point, root }) => point === path && root === shown.root);
  return isMounted ? record : { ...record, shown: undefined };
}

export const readRecords = (agentDirectory: string): PathRecord[] =>
  namesIn(recordsDirectoryOf(agentDirectory))
    .filter((name) => name.endsWith('.json'))
    .flatMap((name) => readRecord(agentDirectory, name.slice(0, -'.json'.length)) ?? []);
