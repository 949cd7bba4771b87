// What the agent remembers of its named disks while they are absent: `disks.json` in its directory.

import { join } from 'node:path';
import { z } from 'zod';
import { readWhole, writeWhole } from '../../files.ts';

const recordSchema = z.object({
  name: z.string(),
  path: z.string(),
  /** Without links. It follows those in `path` only until the disk `isUsed`. */
  root: z.string(),
  isUsed: z.boolean(),
  /** Of its volumes and copies. */
  uids: z.array(z.string()),
  /** Of its kept and unfinished data. */
  otherUids: z.array(z.string()),
});
const fileSchema = z.object({ format: z.literal(1), disks: z.array(recordSchema) });
export type DiskRecord = z.infer<typeof recordSchema>;

/** Throws CONFIG_INVALID if the file is damaged. */
export const readDiskRecords = (agentDirectory: string): DiskRecord[] =>
  readWhole(join(agentDirectory, 'disks.json'), fileSchema)?.disks ?? [];

export const writeDiskRecords = (agentDirectory: string, disks: readonly DiskRecord[]): void =>
  writeWhole(join(agentDirectory, 'disks.json'), { format: 1, disks });

/** Also of the disks that are missing. */
export const diskRootsOf = (agentDirectory: string): string[] =>
  readDiskRecords(agentDirectory).map(({ root }) => root);
