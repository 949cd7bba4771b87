// A *seal* is the index that is stored next to kept data, with its key and digest, so that a restore can
// verify that data. For DIRECTORY/data, it consists of DIRECTORY/seal.json and DIRECTORY/index.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { link } from '../../file-systems/operations.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { unlessUnreadable } from '../directories.ts';
import { dataName, doubtName, sealName } from '../paths.ts';
import { quotePaths } from './entry.ts';
import { keySchema, readRecord, type KeyedIndex } from './records.ts';
import type { ScanStart } from './scan.ts';
import { scrub } from './scrub.ts';
import { findDamage } from './verify.ts';
import { type CopyOptions, Damage, Work } from './work.ts';

const sealSchema = z.object({
  key: keySchema,
  digest: z.string(),
  /** The `ScanStart` of a former volume directory, whose services have written since. The index counts only for files with its stamps. */
  outset: z.object({ timeMs: z.number(), mapped: z.array(z.string().regex(/^\d+$/)) }).optional(),
});

export function writeSeal(directory: string, { file, key, digest }: KeyedIndex, scanStart?: ScanStart): void {
  const index = join(directory, 'index');
  if (file !== index) {
    fs.rmSync(index, { force: true });
    link(file, index);
  }
  const stamped = scanStart && { timeMs: scanStart.timeMs, mapped: [...scanStart.mapped].map(String) };
  writeWhole(join(directory, sealName), { key, digest, outset: stamped });
}

export function readSeal(
  directory: string,
): (KeyedIndex & { readonly scanStart: ScanStart | undefined }) | undefined {
  const seal: z.infer<typeof sealSchema> | undefined =
    unlessUnreadable(() => readWhole(join(directory, sealName), sealSchema)) ??
    unlessUnreadable(() => readRecord(dirname(directory), basename(directory)))?.whole;
  if (seal === undefined) return undefined;
  const scanStart = seal.outset && {
    timeMs: seal.outset.timeMs,
    mapped: new Set(seal.outset.mapped.map(BigInt)),
  };
  return { file: join(directory, 'index'), key: seal.key, digest: seal.digest, scanStart };
}

/** Reads kept data or a pinned copy, and describes its damage. Data without checksums, such as that of release 0.3.0, passes. */
export async function findDamageIn(directory: string, options: CopyOptions): Promise<string | undefined> {
  const seal = readSeal(directory);
  const listsAllFiles = seal !== undefined && seal.scanStart === undefined;
  if (!listsAllFiles && fs.existsSync(join(directory, doubtName)))
    return 'it may lack files, because its pool has lost a branch';
  if (seal === undefined) return undefined;
  const { file, key, digest, scanStart } = seal;
  const [data, work] = [join(directory, dataName), new Work(directory, options)];
  if (scanStart === undefined) return findDamage(data, seal, work);
  try {
    const { rotten } = await scrub({
      data,
      key,
      index: { file, digest, sizeBytes: 0, entries: 0, scanStart },
      scanStart,
      work,
    });
    const paths = rotten.map(({ path }) => path);
    return paths.length === 0 ? undefined : `${quotePaths(paths)} changed without a write`;
  } catch (error) {
    if (error instanceof Damage) return 'its index is damaged';
    throw error;
  }
}
