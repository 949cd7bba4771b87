// The layout and the record of one copy on a holder. A copy is *whole* if its files are exactly one
// generation of the volume. Only such a copy is reported to the leader.
//
//   UID/copy.json            the record; with `whole` if the copy is a whole generation
//   UID/index, UID/data/     the index and the files
//   UID/peaks/               parts of earlier generations (peaks.ts)
//   UID/backlog/             passes that wait for the end of a pin (backlog.ts)

import { join } from 'node:path';
import { z } from 'zod';
import { volumeEpochSchema, type VolumeId } from '../../../src/model/services/volume-schema.ts';
import { type Generation, generationSchema } from '../../../src/model/volumes/status-schema.ts';
import { readWhole } from '../../files.ts';
import { dataName } from '../paths.ts';
import { writeSmall } from './small-records.ts';

export const keySchema = z.string().regex(/^[\da-f]{32}$/);

export const recordSchema = volumeEpochSchema.extend({
  whole: z
    .object({
      generation: generationSchema,
      key: keySchema,
      digest: z.string(),
      /** The id of the version that has run on it (../versions/store.ts). */
      version: z.string().optional(),
    })
    .optional(),
  /** Its index describes its files, but those are no generation: they are kept data (reuse.ts, revert.ts). */
  reused: z.object({ key: keySchema, digest: z.string() }).optional(),
  /** It was whole until damage was found. */
  isDamaged: z.boolean().optional(),
});

export type CopyRecord = z.infer<typeof recordSchema>;

/** The index of a tree, with the key of its hashes. */
export interface KeyedIndex {
  readonly file: string;
  readonly key: string;
  readonly digest: string;
}

export const asDamaged = (record: CopyRecord): CopyRecord => ({
  ...record,
  whole: undefined,
  reused: undefined,
  isDamaged: true,
});

export function copyPaths(
  directory: string,
  uid: string,
): Record<'home' | 'record' | 'index' | 'data' | 'backlog', string> {
  const home = join(directory, uid);
  return {
    home,
    record: join(home, 'copy.json'),
    index: join(home, 'index'),
    data: join(home, dataName),
    backlog: join(home, 'backlog'),
  };
}

export const readRecord = (directory: string, uid: string): CopyRecord | undefined =>
  readWhole(copyPaths(directory, uid).record, recordSchema);

export const writeRecord = (directory: string, record: CopyRecord): void =>
  writeSmall(copyPaths(directory, record.uid).record, record);

export type WholeCopy = VolumeId & {
  readonly generation: Generation;
  readonly uptimeMs?: number;
  readonly version?: string | undefined;
};

/** A generation as its kept data would describe it. */
export interface DatedIndex extends KeyedIndex {
  /** The moment that its data shows. */
  readonly time: string;
  readonly version?: string | undefined;
}

export type OpenCopy = WholeCopy & { readonly data: string; readonly index: KeyedIndex };
