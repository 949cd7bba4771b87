// Copies directories within one machine. `copyGeneration` copies a group of volumes at one point in time, and
// pauses their services if it must. `copyTree` copies a directory whose writers cannot be paused.
//
// Each destination `to` must not exist, and only the agent may enter its parent. It is durable when the copy
// resolves, and removed if the copy fails.
//
// Only a *draft* may exist at `to`: a copy that was made without a pause, and whose seal has the stamps of
// its files. The next copy to that place reads only what has changed since.

import * as fs from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { present } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import { syncDirectory } from '../../file-systems/operations.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import { labelVersion } from '../versions/store.ts';
import { applyPass, withSpaceCheck } from './applier.ts';
import { newKey } from './blocks.ts';
import { capture, type Captured, type CaptureOptions, beginScan, type Source } from './capture.ts';
import type { Change } from './changes.ts';
import { cloneFile, CloneRefused } from './clones.ts';
import { pathFrom } from './entry.ts';
import { syncFile } from './frames.ts';
import { summarize, type Summary } from './index-file.ts';
import { type PassOptions, runPass } from './pass.ts';
import type { KeyedIndex } from './records.ts';
import { removeAll } from './removal.ts';
import { type ScanStart, scanEntries } from './scan.ts';
import { readSeal, writeSeal } from './seals.ts';
import { createDataDirectory } from './subvolumes.ts';
import { handlePath, Tree } from './tree.ts';
import { type CopyOptions, Work } from './work.ts';
import type { Writers } from './writers.ts';

export interface LocalCopy {
  readonly data: string;
  readonly to: string;
  readonly exclude?: readonly string[] | undefined;
  /** Writes the checksums of the copy into the parent of `to` (seals.ts). */
  readonly isSealed?: boolean;
  /** The named disk of `to`. */
  readonly disk?: string | undefined;
  /** The parent of `to` gets the label of this version (../versions/store.ts). */
  readonly versionNow?: Source['versionNow'];
}

/** Copies a group of volumes as it was at one moment. With `isDraft`, it only drafts them, and each must be sealed. */
export const copyGeneration = (
  volumes: readonly LocalCopy[],
  options: CopyOptions & { readonly writers: Writers; readonly pauseMs: number } & Pick<
      CaptureOptions,
      'isDraft'
    >,
): Promise<Captured> => copyLocally(volumes, options, options);

/** Copies a directory whose writers cannot be paused. Throws BUSY if it keeps changing. */
export const copyTree = (
  from: string,
  to: string,
  options: CopyOptions & Pick<LocalCopy, 'exclude'> = {},
): Promise<Captured> => copyLocally([{ data: from, to, exclude: options.exclude }], options, undefined);

async function copyLocally(
  volumes: readonly LocalCopy[],
  options: CopyOptions & Pick<CaptureOptions, 'isDraft'>,
  pausing: CaptureOptions['pausing'],
): Promise<Captured> {
  for (const volume of volumes) validate(volume);
  const first = present(volumes[0], 'a group has a volume').to;
  const work = new Work(dirname(first), options);
  const scratches = new Map<LocalCopy['disk'], string>();
  const scratchOf = ({ disk, to }: LocalCopy): string => {
    const scratch = scratches.get(disk) ?? fs.mkdtempSync(`${to}.scratch.`);
    scratches.set(disk, scratch);
    return scratch;
  };
  try {
    const sources = await prepare(volumes, scratchOf, { pausing, work });
    const { isDraft = false } = options;
    const { captured, indexes } = await capture(sources, { pausing, work, isDraft });
    for (const [position, { to, isSealed }] of volumes.entries()) {
      if (isSealed !== true) continue;
      const { file, digest, scanStart } = present(indexes[position], 'each volume has an index');
      await syncFile(file);
      const { key } = present(sources[position], 'each volume is a source');
      writeSeal(dirname(to), { file, digest, key }, isDraft ? scanStart : undefined);
    }
    for (const [position, { to, versionNow }] of volumes.entries()) {
      if (versionNow !== undefined) labelVersion(dirname(to), captured.versions[position]);
      syncDirectory(dirname(to));
    }
    return captured;
  } catch (error) {
    for (const { to } of volumes) await removeAll(to);
    throw error;
  } finally {
    for (const scratch of scratches.values()) await removeAll(scratch);
  }
}

/** Creates the directories, with reflinks of all files if it can. Throws DISK_FULL before it copies any data that cannot fit. */
async function prepare(
  volumes: readonly LocalCopy[],
  scratchOf: (volume: LocalCopy) => string,
  options: CaptureOptions,
): Promise<Source[]> {
  const { pausing, work } = options;
  const sizes = [];
  for (const volume of volumes) sizes.push({ volume, ...(await measure(volume, work)) });
  work.totalBytes = sizes.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const sources: Source[] = [];
  const neededBytes = new Map<string, number>();
  for (const { volume, usedBytes } of sizes) {
    const scratch = scratchOf(volume);
    const draft = draftAt(volume.to);
    if (draft !== undefined) {
      const { key, file, scanStart } = draft;
      const index = { ...(await summarize(file, work)), file, scanStart };
      sources.push(captureSourceFor(volume, { key, scratch, index }, work));
      continue;
    }
    const files = sizes
      .slice(sources.length)
      .reduce((sum, one) => sum + (one.volume.disk === volume.disk ? one.entries : 0), 0);
    work.writeTo(scratch);
    work.requireSpace(0, files);
    const key = newKey();
    const scanStart = await beginScan(pausing?.writers);
    const file = join(scratch, `cloned.${sources.length}`);
    const cloned = hasReflinks(scratch) ? await cloneTree(volume, { key, file, work, scanStart }) : undefined;
    if (cloned === undefined) {
      const bytes = (neededBytes.get(scratch) ?? 0) + usedBytes;
      neededBytes.set(scratch, bytes);
      work.requireSpace(bytes, files);
      await createDataDirectory(volume.to);
    }
    sources.push(
      captureSourceFor(volume, { key, scratch, index: cloned && { ...cloned, file, scanStart } }, work),
    );
  }
  return sources;
}

export const measure = (
  { data, exclude = [] }: Omit<LocalCopy, 'to'>,
  work: Work,
): Promise<Record<'entries' | 'sizeBytes' | 'usedBytes', number>> =>
  Tree.with(data, async (tree) => {
    let [entries, sizeBytes] = [0, 0];
    for (const { size } of tree.walk(new Set(exclude.map(pathFrom)), work)) {
      entries++;
      sizeBytes += size;
      if (work.isDue) await work.yield();
    }
    return { entries, sizeBytes, usedBytes: tree.usedBytes };
  });

/**
 * A draft whose files share their blocks with the originals. It hashes the clones, so that later passes write only the blocks that
 * have changed since. Undefined, and without `to`, if the file system refuses.
 */
async function cloneTree(
  { data, to, exclude = [] }: LocalCopy,
  { scanStart, ...options }: Omit<PassOptions, 'targets'> & { readonly scanStart: ScanStart },
): Promise<Summary | undefined> {
  const { work } = options;
  const scan = { excluded: new Set(exclude.map(pathFrom)), previous: undefined, scanStart, work };
  await createDataDirectory(to);
  try {
    return await Tree.with(data, (tree) =>
      applyPass(to, work, (apply, openedFile) => {
        const put = withSpaceCheck(apply, work);
        const send = async (change: Change): Promise<void> => {
          if (change.kind === 'block') return;
          await put(change);
          const original =
            change.kind === 'put' && change.entry.size > 0 ? tree.openFile(change.entry) : undefined;
          if (original === undefined) return;
          await cloneFile(original, handlePath(openedFile()), dirname(to), work);
          fs.fchmodSync(openedFile(), 0o600);
        };
        const open = (): number => fs.openSync(handlePath(openedFile()), 'r');
        const targets = [{ base: undefined, send }];
        return runPass({ batches: scanEntries({ ...scan, tree }), open }, { ...options, targets });
      }),
    );
  } catch (error) {
    if (!(error instanceof CloneRefused)) throw error;
    await removeAll(to);
    return undefined;
  }
}

function draftAt(to: string): (KeyedIndex & { readonly scanStart: ScanStart }) | undefined {
  const seal = fs.existsSync(to) ? readSeal(dirname(to)) : undefined;
  return seal?.scanStart && { ...seal, scanStart: seal.scanStart };
}

function validate({ data, to, isSealed }: LocalCopy): void {
  if (fs.existsSync(to) && (isSealed !== true || draftAt(to) === undefined))
    throw new OrionError('CONFLICT', `${to} exists already`);
  if (join(fs.realpathSync(dirname(to)), sep).startsWith(join(fs.realpathSync(data), sep)))
    throw new OrionError(
      'INVALID',
      `cannot copy ${data} into itself; name a directory that does not contain ${to}`,
    );
}

const captureSourceFor = (
  { data, to, exclude = [], versionNow }: LocalCopy,
  { key, scratch, index }: Pick<Source, 'key' | 'scratch' | 'index'>,
  work: Work,
): Source => ({
  data,
  scratch,
  exclude,
  key,
  index,
  versionNow,
  destinations: [
    {
      // Without a digest, since a draft may mix several moments.
      base: index && { file: index.file, digest: '' },
      take: (pass) => applyPass(to, work, (apply) => pass(withSpaceCheck(apply, work))),
    },
  ],
});
