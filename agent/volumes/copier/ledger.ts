// The *ledger* is what an owner remembers of a volume between pushes: the last generation, its index and the
// key of its hashes. It is stored as UID/sent.json, next to that index. sender.ts reads it once, updates it
// before each commit, and syncs it after the push.
//
// L1. A generation is recorded before any holder may commit it, so one number never stands for two states.
// L2. The index is only a cache. Without it, the next copy reads all files.
// L3. After a restart, files that had changed shortly before the last copy are read again. A power cut may
//     have undone their data, but not their time stamps. That is needless once the volume was synced, and
//     would take rot in those files for writes.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { randomHex } from '../../../src/lib/hash.ts';
import { rename, syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { unlessUnreadable } from '../directories.ts';
import { newKey } from './blocks.ts';
import { fsync, syncFile } from './frames.ts';
import { batchesIn, summarize } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { keySchema, type KeyedIndex } from './records.ts';
import type { Index, ScanStart } from './scan.ts';
import { readSmall, writeSmall } from './small-records.ts';
import { Tree } from './tree.ts';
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
  isSynced: z.literal(true).optional(),
  /** The index is still that of a copy, and `timeMs` is the time of its promotion (inheritance.ts). */
  isUnstamped: z.literal(true).optional(),
});

export interface Ledger {
  readonly key: string;
  readonly last: { readonly epoch: number; readonly number: number; readonly digest: string } | undefined;
  readonly index: Index | undefined;
  /** The start of the scan that was recorded with a synced volume (L3). Infinity: a later one would gain nothing. */
  readonly syncedMs?: number | undefined;
  readonly isUnstamped?: true | undefined;
}

export async function readLedger(directory: string, work: Work): Promise<Ledger> {
  let ledger: Ledger = { key: newKey(), last: undefined, index: undefined };
  try {
    const record = readSmall(join(directory, recordName), recordSchema);
    if (record === undefined) return ledger;
    const { key, epoch, number, digest, timeMs } = record;
    ledger = { key, last: { epoch, number, digest }, index: undefined };
    const file = join(directory, record.index);
    const summary = await summarize(file, work);
    const syncedMs = record.isSynced && timeMs;
    return summary.digest === digest
      ? {
          ...ledger,
          index: { ...summary, file, scanStart: scanStartIn(record) },
          syncedMs,
          isUnstamped: record.isUnstamped,
        }
      : ledger;
  } catch (error) {
    if (error instanceof Damage) return ledger;
    throw error;
  }
}

/** Unless the volume was synced, files that changed shortly before the last copy are read again (L3). */
const scanStartIn = ({ timeMs, mapped, isSynced }: z.infer<typeof recordSchema>): ScanStart => ({
  timeMs: timeMs - (isSynced ? 0 : copierLimits.writebackMs),
  mapped: new Set(mapped.map(BigInt)),
});

/** The last index without reading it, for the agent. Undefined if there is none. */
export function recordedIndexIn(
  directory: string,
): (KeyedIndex & { readonly scanStart: ScanStart }) | undefined {
  const record = unlessUnreadable(() => readSmall(join(directory, recordName), recordSchema));
  if (record === undefined) return undefined;
  return {
    file: join(directory, record.index),
    key: record.key,
    digest: record.digest,
    scanStart: scanStartIn(record),
  };
}

/**
 * Syncs the volume and records that, so that a restart need not read recent files again (L3). Writes at most twice for each
 * index: at first, and when its youngest files have settled (S1 of scan.ts).
 */
export async function syncLedger(directory: string, ledger: Ledger, data: string): Promise<Ledger> {
  const { key, last, index, syncedMs } = ledger;
  if (last === undefined || index === undefined) return ledger;
  if (syncedMs !== undefined && index.scanStart.timeMs < syncedMs + copierLimits.settleMs) return ledger;
  if (!(await syncRecentFiles(data, index))) await syncFileSystem(data);
  writeRecord(directory, { key, ...last, isSynced: true }, index);
  return { ...ledger, syncedMs: syncedMs === undefined ? index.scanStart.timeMs : Infinity };
}

/**
 * Syncs the files whose data may still be in the page cache, and spares the other services a sync of their file system.
 * False if they are too many, if one has lost its name, and on ZFS, whose replay of these syncs could change their sizes.
 */
async function syncRecentFiles(data: string, { file, entries, scanStart }: Index): Promise<boolean> {
  if (entries > copierLimits.trackedEntriesMin || traitsOf(data).isZfs) return false;
  const files = [...batchesIn(file)].flat().filter(({ size }) => size > 0);
  const times = files.map(({ ctimeNs }) => Number(ctimeNs) / 1e6);
  // The clock may have jumped since the last write.
  const sinceMs = Math.min(scanStart.timeMs, Math.max(...times)) - copierLimits.writebackMs;
  const recent = files.filter((_, at) => (times[at] ?? 0) >= sinceMs);
  if (recent.length > copierLimits.fileSyncsMax) return false;
  return Tree.with(data, async (tree) => {
    for (const entry of recent) {
      const opened = tree.openFile(entry);
      if (opened === undefined) return false;
      await fsync(opened).finally(() => fs.closeSync(opened));
    }
    return true;
  });
}

function writeRecord(
  directory: string,
  fields: Pick<z.infer<typeof recordSchema>, 'key' | 'epoch' | 'number' | 'isSynced' | 'isUnstamped'>,
  { file, digest, scanStart }: Index,
): void {
  const mapped = [...scanStart.mapped].map(String);
  const record = {
    ...fields,
    hasLineage: true,
    digest,
    index: basename(file),
    timeMs: scanStart.timeMs,
    mapped,
  };
  writeSmall(join(directory, recordName), record satisfies z.infer<typeof recordSchema>);
}

/** Takes over the file of `index`. Writes nothing if only its `scanStart` is new, since an older one is merely more cautious. */
export async function updateLedger(
  directory: string,
  previous: Ledger,
  { epoch, number }: { readonly epoch: number; readonly number: number },
  index: Index,
  flags: Pick<z.infer<typeof recordSchema>, 'isSynced' | 'isUnstamped'> = {},
): Promise<Ledger> {
  const { key, last } = previous;
  const isKept = index.file === previous.index?.file;
  if (isKept && last?.epoch === epoch && last.number === number) return { ...previous, index };
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (last === undefined) syncDirectory(join(directory, '..'));
  const file = isKept ? index.file : join(directory, `index.${randomHex(8)}`);
  rename(index.file, file);
  await syncFile(file);
  await syncFile(directory);
  writeRecord(directory, { key, epoch, number, ...flags }, { ...index, file });
  for (const name of fs.readdirSync(directory))
    if (name.startsWith('index.') && name !== basename(file)) fs.unlinkSync(join(directory, name));
  const syncedMs = flags.isSynced ? index.scanStart.timeMs : undefined;
  return {
    key,
    last: { epoch, number, digest: index.digest },
    index: { ...index, file },
    syncedMs,
    isUnstamped: flags.isUnstamped,
  };
}
