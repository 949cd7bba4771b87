// Opens, lists, writes and restores the restic repository of one volume name. Each snapshot has the directory
// `data`, and a record of the version that wrote it (versions.ts). Callers begin with `openRepository`.
//
// R1. A snapshot is tagged with the uid of its volume, and retention touches only that uid. So a new volume never pushes out the
//     backups of an earlier one of its name.
// R2. Only an incomplete snapshot, or retention, removes a snapshot. Retention always keeps the newest.
// R3. A lock is removed only if this agent's own restic has left it, or if it was not renewed for 30 minutes (locks.ts). That
//     needs a right clock. The leader knows the writers of its cluster, but not an operator's restic or a restored twin of
//     the cluster, and a backup during a prune loses data.
// R4. Readers take no lock, so a killed one leaves none, and the lock of a lost machine cannot block a restore.
// R5. Each snapshot has a number, which orders them whatever their dates say.
// R6. Nothing is read or written at a target without its identity, and a repository that has had backups is never created again.
// R7. A new repository is created also if restic's message is unknown. `restic init` refuses one that exists.
// R8. The snapshots of one generation, a *set*, have the same time to the millisecond. Each has the names of the others as tags.
// R9. Two sides, such as those of a takeover, may share a repository (src/model/volumes/sides.ts).

import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../src/lib/json.ts';
import { mebibytes } from '../../src/model/quantity.ts';
import { type BackupReason, inOrderOfCreation } from '../../src/model/volumes/retention.ts';
import { clusterTag, isOfOtherSide, backupsOfOtherClusters, sideTag } from '../../src/model/volumes/sides.ts';
import { parallelReads, replacedHint } from '../../src/model/volumes/targets.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import type {
  BackupOrder,
  BackupOutcome,
  Repository,
  Snapshot,
} from '../../src/protocol/agent/backup-orders.ts';
import { deadlineOf, within } from '../deadline.ts';
import { rename } from '../file-systems/operations.ts';
import { freeBytesIn, withinFreeSpace } from '../sources/disk-space.ts';
import type { LeaderClock } from '../volumes/clocks.ts';
import { removeDeviceFiles } from '../volumes/device-files.ts';
import { isDirectory, unlessUnreadable } from '../volumes/directories.ts';
import { dataName } from '../volumes/paths.ts';
import type { Work } from '../volumes/replication/jobs.ts';
import { verifyTarget } from './identity.ts';
import { removeStaleLocks, writerFileOf } from './locks.ts';
import { readIds } from './plain-files.ts';
import { underEitherName } from './reserved-names.ts';
import { openMs, type Restic, ResticFailure, resticFor } from './restic.ts';
import { prepareVersion, unpackedVersionIn, versionFileName, versionIdIn } from './versions.ts';

const host = 'orion';
const uidTag = 'uid:';
const numberTag = 'number:';
const withTag = 'with:';
const lossTag = 'after-loss:';
const successorTag = 'successor';

/** A backup that has read nothing for this long is given up. */
export const stalledMs = 30 * 60_000;

/** restic writes this much for a few dozen snapshots, and less for the requests and errors of a target that fails. */
const listProgressBytes = 16 * 1_024;

/** These attributes belong to their machine, which may refuse a change. */
const machineAttributes = [
  'security.selinux',
  'security.SMACK64*',
  'security.ima',
  'security.evm',
  'bcachefs*',
];

const lossTimeSchema = z.iso.datetime();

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

export interface ListedSnapshot extends Snapshot {
  /** Its position in the order of creation (R5). Absent in snapshots of 0.3.0. */
  readonly number: number | undefined;
  readonly reason: BackupReason | undefined;
  /** The other volumes of its set (R8). Empty in snapshots of 0.3.0. */
  readonly others: readonly string[];
  /** Which of the sides that share the repository made the snapshot (R9). */
  readonly side: string | undefined;
  readonly clusterId: string | undefined;
  readonly tags: readonly string[];
}

/** A repository whose target has the right identity. */
export interface OpenRepository {
  readonly spec: Repository;
  readonly restic: Restic;
  /** Runs restic on the target's identity repository, which has the marks of takeovers. */
  readonly identity: Restic | undefined;
  readonly clock: LeaderClock;
  /** See locks.ts. */
  readonly writerFile: string;
  /** Rejects if the target has gone missing since. */
  readonly verify: (signal: AbortSignal) => Promise<void>;
}

/** Verifies the identity of the target (R6), and binds restic to the repository. `directory`: the agent's. */
export async function openRepository(
  { directory, clock }: { readonly directory: string; readonly clock: LeaderClock },
  spec: Repository,
  signal: AbortSignal,
): Promise<OpenRepository> {
  const verify = (limited: AbortSignal): Promise<void> => verifyTarget(directory, spec, limited);
  await verify(signal);
  const identity =
    spec.identity &&
    resticFor(directory, { location: spec.identity.location, credentials: spec.credentials });
  const writerFile = writerFileOf(directory, spec.location);
  const restic = underEitherName(spec.location, (location) =>
    resticFor(directory, { ...spec, location }, writerFile),
  );
  return { spec, restic, identity, clock, writerFile, verify };
}

/** The tag of the snapshot that follows `earlier` (R5). */
export const nextNumberTag = (earlier: readonly ListedSnapshot[] = []): string =>
  `${numberTag}${earlier.reduce((last, { number = 0 }) => Math.max(last, number), 0) + 1}`;

/** The tags that mark a snapshot as made by this side (R9). */
export const sideTags = ({ clusterId, lineage = [] }: Repository): readonly string[] => [
  ...(clusterId === undefined ? [] : [`${clusterTag}${clusterId}`]),
  ...lineage.slice(-1).map(({ id }) => `${sideTag}${id}`),
];

/** As restic's `--time` takes it. */
export const resticTime = (time: string): string => time.replace('T', ' ').replace('Z', '');

/** All of orion's snapshots in the repository, in no particular order. Thousands may take minutes, so only a stall ends it. */
export async function readSnapshots(
  restic: Restic,
  location: string,
  signal: AbortSignal,
): Promise<readonly ListedSnapshot[]> {
  const deadline = deadlineOf(signal, openMs, 'the repository could not be opened in time');
  let written = 0;
  const onWritten = (bytes: number): void => {
    if (bytes < written + listProgressBytes) return;
    written = bytes;
    deadline.extend();
  };
  const args = ['snapshots', '--host', host, ...parallelReads(location)];
  const json = await readJson(restic, args, { signal: deadline.signal, onWritten }).finally(() =>
    deadline.end(),
  );
  return (listSchema.parse(json) ?? []).map(parseSnapshot);
}

/** Newest first. Undefined if the repository does not exist yet. */
export async function listSnapshots(
  { spec, restic, clock }: OpenRepository,
  signal: AbortSignal,
): Promise<readonly ListedSnapshot[] | undefined> {
  try {
    const snapshots = inOrderOfCreation(await readSnapshots(restic, spec.location, signal), clock.nowMs());
    const foreign = backupsOfOtherClusters(snapshots, spec.clusterId);
    return snapshots.map((one) =>
      foreign.has(one) || isOfOtherSide(one, spec.lineage ?? [])
        ? Object.assign(one, { isOfOtherSide: true } as const)
        : one,
    );
  } catch (error) {
    if (!(error instanceof ResticFailure) || error.kind !== 'missing') throw error;
    if (spec.isKnown !== true) return undefined;
    const hint = `bring it back, or ${replacedHint(spec.target)}`;
    throw new Error(`the repository ${spec.location} has vanished with its backups: ${hint}`, {
      cause: error,
    }); // R6
  }
}

function parseSnapshot({
  id,
  time,
  tags: written,
}: NonNullable<z.infer<typeof listSchema>>[number]): ListedSnapshot {
  const tags = written ?? [];
  const number = Number(tags.find((tag) => tag.startsWith(numberTag))?.slice(numberTag.length));
  return {
    snapshot: id.slice(0, 8),
    time: new Date(time).toISOString(),
    uid: tags.find((tag) => tag.startsWith(uidTag))?.slice(uidTag.length, 64) ?? '',
    isSuccessor: tags.includes(successorTag),
    version: versionIdIn(tags),
    lossTime: lossTimeSchema.safeParse(tags.find((tag) => tag.startsWith(lossTag))?.slice(lossTag.length))
      .data,
    number: Number.isSafeInteger(number) ? number : undefined,
    reason: tags.includes('manual')
      ? 'manual'
      : tags.includes('scheduled') || tags.includes('daily')
        ? 'scheduled'
        : undefined,
    others: tags.filter((tag) => tag.startsWith(withTag)).map((tag) => tag.slice(withTag.length)),
    side: tags.find((tag) => tag.startsWith(sideTag))?.slice(sideTag.length),
    clusterId: tags.find((tag) => tag.startsWith(clusterTag))?.slice(clusterTag.length),
    tags,
  };
}

/** Creates the repository if it does not exist yet. Returns its snapshots as {@link listSnapshots} found them. */
export async function prepareRepository(
  repository: OpenRepository,
  signal: AbortSignal,
): Promise<readonly ListedSnapshot[] | undefined> {
  const { spec, restic, clock, writerFile } = repository;
  const isInDoubt = (error: unknown): boolean =>
    error instanceof ResticFailure && error.mayBeMissing && spec.isKnown !== true;
  // R7. Only a failure that repeats while the target responds counts.
  const snapshots = await listSnapshots(repository, signal).catch(async (first: unknown) => {
    if (!isInDoubt(first)) throw first;
    await repository.verify(signal);
    return listSnapshots(repository, signal).catch((second: unknown) => {
      if (!isInDoubt(second)) throw second;
      return undefined;
    });
  });
  await within(signal, stalledMs, 'the target did not respond in time', async (limited) => {
    if (snapshots === undefined) await restic(['init'], { signal: limited });
    else if (clock.isAgreed() && (await readIds(spec.location, 'locks', limited))?.length !== 0)
      await removeStaleLocks(restic, writerFile, limited); // R3
  });
  return snapshots;
}

/** Backs up `data`, which must not change meanwhile. `earlier` is the result of {@link prepareRepository}. */
export async function writeSnapshot(
  { restic }: OpenRepository,
  {
    order,
    earlier,
    data,
    time,
    others = [],
    version,
  }: {
    readonly order: BackupOrder;
    readonly earlier: readonly ListedSnapshot[] | undefined;
    readonly data: string;
    readonly time: string;
    readonly others?: readonly string[];
    /** The record of the version of `data`. */
    readonly version?: string | undefined;
  },
  { signal, onProgress }: Work,
): Promise<BackupOutcome> {
  // restic would report success for a link or for nothing.
  if (basename(data) !== dataName || !isDirectory(data)) throw new Error(`${data} is missing`);
  const { uid } = order.volume;
  const isSuccessor = order.isYoung && earlier?.some((one) => one.uid !== uid) === true;
  const args = ['backup', '--json', '--cleanup-cache', '--host', host, '--tag', `${uidTag}${uid}`];
  args.push('--tag', nextNumberTag(earlier));
  if (order.reason !== undefined) args.push('--tag', order.reason);
  for (const name of others) args.push('--tag', `${withTag}${name}`); // R8
  for (const tag of sideTags(order.repository)) args.push('--tag', tag);
  if (isSuccessor) args.push('--tag', successorTag);
  if (order.lossTime !== undefined) args.push('--tag', `${lossTag}${order.lossTime}`);
  // A snapshot of btrfs keeps inodes and times, by which restic would skip a file that was changed through mmap.
  if (order.isOnOwner) args.push('--force');
  const versionTags = prepareVersion(dirname(data), version);
  const hasVersion = versionTags.length > 0;
  for (const tag of versionTags) args.push('--tag', tag);
  // restic looks for a parent with the same paths, and would read all files again.
  const parent = earlier?.find((one) => one.uid === uid);
  if (!order.isOnOwner && parent !== undefined && hasVersion !== (parent.version !== undefined))
    args.push('--parent', parent.snapshot);
  args.push('--time', resticTime(time), dataName);
  if (hasVersion) args.push(versionFileName);
  const versionBytes = hasVersion ? Buffer.byteLength(version ?? '') : 0;
  const deadline = deadlineOf(signal, stalledMs, 'the backup has made no progress for 30 minutes');
  const seen: { done: number; made?: Pick<BackupOutcome, 'snapshot' | 'sizeBytes'> } = { done: 0 };
  const onLine = (text: string): void => {
    const line = backupLineSchema.safeParse(parseJson(text)).data;
    if (line === undefined) return;
    if ('snapshot_id' in line) {
      const sizeBytes = Math.max(0, line.total_bytes_processed - versionBytes);
      seen.made = { snapshot: line.snapshot_id.slice(0, 8), sizeBytes };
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
    unlessUnreadable(() => fs.rmSync(join(dirname(data), versionFileName), { force: true }));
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

/** Creates `data` with the files of a snapshot, and returns the record of its version, if it has one. */
export async function restoreSnapshot(
  repository: OpenRepository,
  { snapshot, data }: { readonly snapshot: string; readonly data: string },
  work: Work,
): Promise<string | undefined> {
  const { spec, restic } = repository;
  const { signal } = work;
  const exists =
    (await readIds(spec.location, 'snapshots', signal))?.some((id) => id.slice(0, 8) === snapshot) === true ||
    (await listSnapshots(repository, signal))?.some((one) => one.snapshot === snapshot) === true;
  if (!exists) throw new Error(`the backup ${snapshot} is not in its repository`);
  const totalBytes = await readSize(restic, [snapshot], signal);
  return unpackSnapshot(repository, { snapshot, data, totalBytes }, work);
}

/** Creates `data` with the files that match restic's patterns `include`, by default all. Returns the record of the version, if it was among them. */
export async function unpackSnapshot(
  { restic }: OpenRepository,
  part: Readonly<{ snapshot: string; data: string; totalBytes: number; include?: readonly string[] }>,
  { signal, onProgress }: Work,
): Promise<string | undefined> {
  const { snapshot, data, totalBytes, include = [] } = part;
  const options = new Set<string>();
  await restic(['restore', '--help'], {
    signal,
    onLine: (line) => options.add(line.trim().split(' ')[0] ?? ''),
  });
  const directory = dirname(data);
  const keepsHoles = options.has('--sparse');
  const hint = keepsHoles
    ? ''
    : ', or install restic 0.15 or later, because this version writes the holes of sparse files in full';
  const problem = new Error(
    `the backup needs up to ${mebibytes(totalBytes)}, and the disk lacks that besides its reserve: free some space${hint}`,
  );
  const freeBytes = await freeBytesIn(directory);
  // restic does not record holes. So only the attempt shows whether the files fit, unless even their stored form is too large.
  const mayFit = async (): Promise<boolean> =>
    freeBytes > (include.length > 0 ? 0 : await readSize(restic, [snapshot, '--mode', 'raw-data'], signal));
  if (freeBytes < totalBytes && !(keepsHoles && (await mayFit()))) throw problem;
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
    const args = ['restore', '--quiet', '--no-lock', ...(keepsHoles ? ['--sparse'] : [])];
    if (options.has('--exclude-xattr'))
      args.push(...machineAttributes.flatMap((pattern) => ['--exclude-xattr', pattern]));
    args.push(...include.flatMap((pattern) => ['--include', pattern]), '--target', target, snapshot);
    const [outcome] = await Promise.allSettled([
      withinFreeSpace({ directory, signal: deadline.signal, problem }, (limited) =>
        restic(args, { signal: limited, onWritten }),
      ),
    ]);
    if ((await freeBytesIn(directory)) < 0) throw problem; // It can fill the disk between two checks.
    if (outcome.status === 'rejected') throw outcome.reason;
    if (!isDirectory(join(target, dataName))) throw new Error(`the snapshot ${snapshot} is not of a volume`);
    await removeDeviceFiles(target);
    rename(join(target, dataName), data);
    return unpackedVersionIn(target);
  } finally {
    deadline.end();
    await removeTree(target);
  }
}

const readSize = async (restic: Restic, args: readonly string[], signal: AbortSignal): Promise<number> =>
  z.object({ total_size: z.number() }).parse(await readJson(restic, ['stats', ...args], { signal }))
    .total_size;

/** Reads from the repository without a lock, so a killed reader leaves none (R4). */
async function readJson(
  restic: Restic,
  args: readonly string[],
  call: Parameters<Restic>[1],
): Promise<unknown> {
  let last = '';
  await restic([...args, '--json', '--no-lock'], { ...call, onLine: (line) => (last = line) });
  return parseJson(last);
}
