// The backups of one volume name: a restic repository whose snapshots have the directory `data`.
//
// R1. A snapshot is tagged with the uid of its volume, and retention touches only that uid. So a new volume never pushes out the
//     backups of an earlier one of its name.
// R2. Only an incomplete snapshot, or retention, removes a snapshot. Retention always keeps the newest.
// R3. Locks are removed only if restic finds them stale: their process is gone, or has not renewed them for 30 minutes. The leader
//     knows the writers of its cluster, but not an operator's restic or a restored twin of the cluster, and a backup during a prune
//     loses data.
// R4. Readers take no lock, so a killed one leaves none, and the lock of a lost machine cannot block a restore.

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../../src/lib/errors.ts';
import { mebibytes } from '../../../src/model/quantity.ts';
import { hasCollapsed } from '../../../src/model/volumes/backups.ts';
import type { BackupOrder, BackupOutcome, Snapshot } from '../../../src/protocol/agent/backup-orders.ts';
import { freeBytesIn } from '../../sources/disk-space.ts';
import { isDirectory, removeAll } from '../directories.ts';
import type { Work } from '../orders/extension.ts';
import { dataName } from '../paths.ts';
import { MissingRepository, type Restic } from './restic.ts';

const host = 'orion';
const uidTag = 'uid:';
const successorTag = 'successor';

/** Current versions retry an unreachable target for 15 minutes. */
const listMs = 25_000;
/** A backup that has read nothing for this long is given up. */
const stalledMs = 30 * 60_000;
const retentionMs = 6 * 3_600_000;

const listSchema = z
  .array(z.object({ id: z.string(), time: z.string(), tags: z.array(z.string()).nullish() }))
  .nullable();

const backupLineSchema = z.union([
  z.object({ snapshot_id: z.string(), total_bytes_processed: z.number().default(0) }),
  z.object({
    message_type: z.literal('status'),
    bytes_done: z.number().default(0),
    files_done: z.number().default(0),
    total_bytes: z.number().optional(),
  }),
]);

/** Newest first. Undefined if the repository does not exist. */
export async function listSnapshots(
  restic: Restic,
  signal: AbortSignal,
): Promise<readonly Snapshot[] | undefined> {
  const deadline = deadlineOf(signal, listMs, 'the repository could not be opened in time');
  try {
    const listed = listSchema.parse(await jsonOf(restic, ['snapshots', '--host', host], deadline.signal));
    return (listed ?? [])
      .map(({ id, time, tags }) => ({
        snapshot: id.slice(0, 8),
        time: new Date(time).toISOString(),
        uid: tags?.find((tag) => tag.startsWith(uidTag))?.slice(uidTag.length, 64) ?? '',
        isSuccessor: tags?.includes(successorTag) === true,
      }))
      .toSorted((a, b) => b.time.localeCompare(a.time));
  } catch (error) {
    if (error instanceof MissingRepository) return undefined;
    throw error;
  } finally {
    deadline.end();
  }
}

/** Creates the repository if it is missing. Returns its snapshots as {@link listSnapshots} found them. */
export async function prepareRepository(
  restic: Restic,
  signal: AbortSignal,
): Promise<readonly Snapshot[] | undefined> {
  const snapshots = await listSnapshots(restic, signal);
  const deadline = deadlineOf(signal, stalledMs, 'the target did not respond in time');
  try {
    await restic([snapshots === undefined ? 'init' : 'unlock'], deadline); // R3
    return snapshots;
  } finally {
    deadline.end();
  }
}

/** `data` must not change meanwhile. `earlier`: from {@link prepareRepository}. */
export async function writeSnapshot(
  restic: Restic,
  {
    order,
    earlier,
    data,
    time,
  }: {
    readonly order: BackupOrder;
    readonly earlier: readonly Snapshot[] | undefined;
    readonly data: string;
    readonly time: string;
  },
  { signal, onProgress }: Work,
): Promise<BackupOutcome> {
  // restic would report success for a link or for nothing.
  if (basename(data) !== dataName || !isDirectory(data)) throw new Error(`${data} is missing`);
  const { uid } = order.volume;
  const isSuccessor = order.isYoung && earlier?.some((one) => one.uid !== uid) === true;
  const args = ['backup', '--json', '--cleanup-cache', '--host', host, '--tag', `${uidTag}${uid}`];
  if (isSuccessor) args.push('--tag', successorTag);
  // A snapshot of btrfs keeps inodes and times, by which restic would skip a file that was changed through mmap.
  if (order.isOnOwner) args.push('--force');
  args.push('--time', time.replace('T', ' ').replace('Z', ''), dataName);
  const deadline = deadlineOf(signal, stalledMs, 'the backup has made no progress for 30 minutes');
  const seen: { done: number; made?: Pick<BackupOutcome, 'snapshot' | 'sizeBytes'> } = { done: 0 };
  const onLine = (text: string): void => {
    const line = backupLineSchema.safeParse(parseJson(text)).data;
    if (line === undefined) return;
    if ('snapshot_id' in line) {
      seen.made = { snapshot: line.snapshot_id.slice(0, 8), sizeBytes: line.total_bytes_processed };
      return;
    }
    const { bytes_done: doneBytes, files_done: files, total_bytes: totalBytes } = line;
    if (doneBytes + files > seen.done) deadline.extend();
    seen.done = doneBytes + files;
    onProgress({
      activity: `sending to ${order.repository.target}`,
      doneBytes,
      ...(totalBytes !== undefined && { totalBytes }),
    });
  };
  try {
    await restic(args, { signal: deadline.signal, cwd: dirname(data), onLine });
  } catch (error) {
    // R2: restic also saves a snapshot when it could not read some files. The first error is the one to report.
    if (seen.made !== undefined) await restic(['forget', seen.made.snapshot], deadline).catch(() => {});
    throw error;
  } finally {
    deadline.end();
  }
  if (seen.made === undefined) throw new Error('restic reported no snapshot');
  return {
    ...seen.made,
    target: order.repository.target,
    time,
    isSuccessor,
    isNewRepository: earlier === undefined,
  };
}

/** R1, R2. Returns why it failed. Nothing is removed after the size has collapsed. */
export async function applyRetention(
  restic: Restic,
  { volume, keep, expectedBytes }: BackupOrder,
  { sizeBytes, signal }: { readonly sizeBytes: number; readonly signal: AbortSignal },
): Promise<string | undefined> {
  if (keep === undefined || hasCollapsed(expectedBytes, sizeBytes)) return undefined;
  const rules = Object.entries({ last: 1, ...keep }).map(([unit, count]) => `--keep-${unit}=${count}`);
  const own = ['--host', host, '--tag', `${uidTag}${volume.uid}`, '--group-by', 'host'];
  const deadline = deadlineOf(signal, retentionMs, 'it took more than 6 hours');
  try {
    await restic(['forget', '--prune', ...own, ...rules], deadline);
    return undefined;
  } catch (error) {
    return messageOf(error);
  } finally {
    deadline.end();
  }
}

/** Creates `data` with the files of a snapshot. */
export async function restoreSnapshot(
  restic: Restic,
  { snapshot, data }: { readonly snapshot: string; readonly data: string },
  { signal, onProgress }: Work,
): Promise<void> {
  if ((await listSnapshots(restic, signal))?.some((one) => one.snapshot === snapshot) !== true)
    throw new Error(`the backup ${snapshot} is not in its repository`);
  const stats = await jsonOf(restic, ['stats', snapshot], signal);
  const { total_size: totalBytes } = z.object({ total_size: z.number() }).parse(stats);
  const options = new Set<string>();
  await restic(['restore', '--help'], {
    signal,
    onLine: (line) => options.add(line.trim().split(' ')[0] ?? ''),
  });
  const directory = dirname(data);
  if ((await freeBytesIn(directory)) < totalBytes)
    throw new Error(
      `the backup needs ${mebibytes(totalBytes)}, and the disk lacks that besides its reserve: free some space`,
    );
  const target = fs.mkdtempSync(join(directory, 'restic-'));
  const deadline = deadlineOf(signal, stalledMs, 'the restore has made no progress for 30 minutes');
  let written = 0;
  const onWritten = (bytes: number): void => {
    if (bytes > written) deadline.extend();
    written = bytes;
    onProgress({
      activity: `restoring the backup ${snapshot}`,
      doneBytes: Math.min(bytes, totalBytes),
      totalBytes,
    });
  };
  try {
    const sparse = options.has('--sparse') ? ['--sparse'] : [];
    await restic(['restore', '--quiet', '--no-lock', ...sparse, '--target', target, snapshot], {
      signal: deadline.signal,
      onWritten,
    });
    if (!isDirectory(join(target, dataName))) throw new Error(`the snapshot ${snapshot} is not of a volume`);
    fs.renameSync(join(target, dataName), data);
  } finally {
    deadline.end();
    await removeAll(target);
  }
}

/** R4. */
async function jsonOf(restic: Restic, args: readonly string[], signal: AbortSignal): Promise<unknown> {
  let last = '';
  await restic([...args, '--json', '--no-lock'], { signal, onLine: (line) => (last = line) });
  return parseJson(last);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** A signal that follows `outer`, and aborts with `message` after `ms` unless it is extended. */
function deadlineOf(
  outer: AbortSignal,
  ms: number,
  message: string,
): { readonly signal: AbortSignal; extend(): void; end(): void } {
  const own = new AbortController();
  const timer = setTimeout(() => own.abort(new Error(message)), ms);
  return {
    signal: AbortSignal.any([outer, own.signal]),
    extend: () => void timer.refresh(),
    end: () => clearTimeout(timer),
  };
}
