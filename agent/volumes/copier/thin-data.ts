// Creates, reads and removes *thin* kept data (../thin.ts): an index of an earlier generation, and only those
// of its blocks that the node's copy no longer has. `withThinReader` opens it, and `sendThin` or `copyThin`
// reproduce its files.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { syncDirectory } from '../../file-systems/operations.ts';
import { entriesIn, isDirectory } from '../directories.ts';
import { moveDurably } from '../layout.ts';
import { changedName, dataName } from '../paths.ts';
import { claimedPrecopyOf } from '../precopy.ts';
import { inheritedBaseOf, passOn } from '../thin.ts';
import { applyPass, withSpaceCheck } from './applier.ts';
import type { Target } from './differ.ts';
import { type Entry, quotePaths } from './entry.ts';
import { batchesIn, summarize } from './index-file.ts';
import { type Base, KeptGenerationReader, type KeptGenerationOptions } from './kept-generation-reader.ts';
import { copierLimits } from './limits.ts';
import { passInputFrom, runPass } from './pass.ts';
import type { KeyedIndex } from './records.ts';
import { removeAll } from './removal.ts';
import type { ScanStart } from './scan.ts';
import { readSeal, writeSeal } from './seals.ts';
import type { Shelf } from './shelves.ts';
import { createDataDirectory } from './subvolumes.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

/** Gives the directory `entry` all but its record. The file of the index must be durable. */
export function makeThin(entry: string, generation: KeyedIndex): void {
  for (const name of ['saved', changedName])
    fs.mkdirSync(join(entry, name), { recursive: true, mode: 0o700 });
  writeSeal(entry, generation);
  syncDirectory(entry);
}

/** Removes kept data of any kind, in the copier. The next start removes what a crash leaves of it. */
export async function removeEntry(entry: string, { directory, kept }: Shelf): Promise<void> {
  const removed = join(directory, `.entry.${randomHex(8)}`);
  passOn(entry, kept);
  moveDurably(entry, removed);
  await removeAll(removed);
}

/** `directory`: an entry, or its precopy. */
export function savedBytesIn(directory: string): number {
  const saved = join(directory, 'saved');
  return entriesIn(saved).reduce((sum, name) => sum + fs.statSync(join(saved, name)).blocks * 512, 0);
}

/** `bases`: the copy and the volume, whether they exist or not. `into`: the directory that gets the blocks which the reader saves. */
export async function withThinReader<T>(
  entry: string,
  bases: readonly Base[],
  work: Work,
  use: (reader: KeptGenerationReader) => Promise<T>,
  { into = entry, pace }: { readonly into?: string } & Pick<KeptGenerationOptions, 'pace'> = {},
): Promise<T> {
  const options = thinReaderOptions(entry, bases, work);
  const savedBlockDirectories = [...new Set([into, ...options.savedBlockDirectories])];
  const reader = new KeptGenerationReader({ ...options, savedBlockDirectories, pace });
  return use(reader).finally(() => reader.close());
}

export function thinReaderOptions(entry: string, bases: readonly Base[], work: Work): KeptGenerationOptions {
  const generation = readSeal(entry);
  if (generation === undefined)
    throw new OrionError('NOT_FOUND', 'the kept data was removed, or has lost its checksums');
  const inherited = inheritedBaseOf(entry);
  const all =
    inherited === undefined
      ? bases
      : [{ data: join(inherited, dataName), index: join(inherited, 'index') }, ...bases];
  return {
    generation,
    savedBlockDirectories: [entry, claimedPrecopyOf(entry)],
    bases: all.filter(({ data }) => isDirectory(data)),
    work,
  };
}

/** The directory of a volume, whether it exists or not, and the index of its last copy. */
export interface LiveVolume {
  readonly data: string;
  readonly sent: (KeyedIndex & { readonly scanStart: ScanStart }) | undefined;
}

/** Services may have renamed shared files since the last copy, so this writes a current index to `file`. */
export async function basesOfLive(
  { data, sent }: LiveVolume,
  entry: string,
  file: string,
  work: Work,
): Promise<Base[]> {
  const key = readSeal(entry)?.key;
  if (key === undefined || !isDirectory(data)) return [];
  const previous = sent?.key === key ? { ...sent, sizeBytes: 0, entries: 0 } : undefined;
  const scan = {
    excluded: new Set<string>(),
    previous,
    scanStart: { timeMs: 0, mapped: new Set<bigint>() },
    work,
  };
  const bases = [{ data, index: sent?.file }];
  try {
    fs.rmSync(file, { force: true });
    await Tree.with(data, (tree) =>
      runPass(passInputFrom({ ...scan, tree }), { key, targets: [], file, work }),
    );
    return [...bases, { data, index: file }];
  } catch {
    // A volume that cannot be read whole is a reason for a restore.
    work.signal?.throwIfAborted();
    return bases;
  }
}

/** Sends a target what it lacks of the generation. Describes the damage of that part. */
export async function sendThin(reader: KeptGenerationReader, target: Target): Promise<string | undefined> {
  const { generation, work } = reader.options;
  const damaged = new Set<string>();
  const read = async (entry: Entry, block: number): Promise<Buffer> => {
    const { data, isIntact } = await reader.read(entry, block);
    if (!isIntact && damaged.size < copierLimits.suspectsMax) damaged.add(entry.path);
    return data;
  };
  await reader.load();
  const { key, file } = generation;
  const { digest } = await runPass(
    { batches: batchesIn(file), read },
    { key, targets: [target], file: undefined, work },
  );
  if (digest !== generation.digest) return 'its index is damaged';
  return damaged.size === 0 ? undefined : `this node no longer has all of ${quotePaths([...damaged])}`;
}

/** Creates the directory `to` with all files, and describes their damage. */
export async function copyThin(reader: KeptGenerationReader, to: string): Promise<string | undefined> {
  const { generation, work } = reader.options;
  await reader.load();
  work.totalBytes = (await summarize(generation.file, work)).sizeBytes;
  await createDataDirectory(to);
  return applyPass(to, work, (apply) =>
    sendThin(reader, { base: undefined, send: withSpaceCheck(apply, work) }),
  );
}
