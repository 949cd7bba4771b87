// What an owner remembers of a volume between copies: UID/sent.json, and the index that it names.
//
// L1. A generation is recorded before any holder may commit it, so one number never stands for two states.
// L2. The index is only a cache. Without it, the next copy reads all files.
// L3. After a restart, files that had changed shortly before the last copy are read again. A power cut may have undone their data,
//     but not their time stamps.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { isOrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { syncDirectory } from '../directories.ts';
import { newKey } from './blocks.ts';
import { syncFile } from './frames.ts';
import { summarize } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { keySchema } from './records.ts';
import type { Index } from './scan.ts';
import { Damage, type Work } from './work.ts';

const recordName = 'sent.json';

const recordSchema = z.object({
  key: keySchema,
  epoch: z.int(),
  number: z.int(),
  digest: z.string(),
  index: z.string(),
  timeMs: z.int(),
  mapped: z.array(z.string().regex(/^\d+$/)),
  /** See lineage.ts. */
  hasLineage: z.boolean().optional(),
});

export interface Ledger {
  readonly key: string;
  readonly last: { readonly epoch: number; readonly number: number; readonly digest: string } | undefined;
  readonly index: Index | undefined;
}

export async function readLedger(directory: string, work: Work): Promise<Ledger> {
  let ledger: Ledger = { key: newKey(), last: undefined, index: undefined };
  try {
    const record = readWhole(join(directory, recordName), recordSchema);
    if (record === undefined) return ledger;
    const { key, epoch, number, digest, timeMs } = record;
    ledger = { key, last: { epoch, number, digest }, index: undefined };
    const file = join(directory, record.index);
    const summary = await summarize(file, work);
    // L3.
    const outset = { timeMs: timeMs - copierLimits.writebackMs, mapped: new Set(record.mapped.map(BigInt)) };
    return summary.digest === digest ? { ...ledger, index: { ...summary, file, outset } } : ledger;
  } catch (error) {
    if (error instanceof Damage || isOrionError(error, 'CONFIG_INVALID')) return ledger;
    throw error;
  }
}

/** Takes over the file of `index`. Writes nothing if only its `outset` is new, since an older one is merely more cautious. */
export async function updateLedger(
  directory: string,
  previous: Ledger,
  { epoch, number }: { readonly epoch: number; readonly number: number },
  index: Index,
): Promise<Ledger> {
  const { key, last } = previous;
  const isKept = index.file === previous.index?.file;
  if (isKept && last?.epoch === epoch && last.number === number) return { key, last, index };
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (last === undefined) syncDirectory(join(directory, '..'));
  const file = isKept ? index.file : join(directory, `index.${randomHex(8)}`);
  await syncFile(index.file);
  fs.renameSync(index.file, file);
  const { digest, outset } = index;
  const mapped = [...outset.mapped].map(String);
  const record = { key, epoch, number, digest, index: basename(file), timeMs: outset.timeMs, mapped };
  writeWhole(join(directory, recordName), { ...record, hasLineage: true } satisfies z.infer<
    typeof recordSchema
  >);
  for (const name of fs.readdirSync(directory))
    if (name.startsWith('index.') && name !== record.index) fs.unlinkSync(join(directory, name));
  return { key, last: { epoch, number, digest }, index: { ...index, file } };
}
