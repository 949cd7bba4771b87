// Creates and reads thin kept data (../thin.ts).
//
// X1. Nothing saves what services overwrite. So before a copy becomes the volume, the entries that need it are *detached*: they get
//     their own blocks, as far as the disk has the space. Of a large volume, they get only the directories in which files have been
//     overwritten since, as a database does. The rest of a library is still shared, and a restore verifies it. An entry
//     that has not got all this is *exposed*, which is a warning of its volume.
// X2. If an entry still shares files, the holders keep the generation that becomes the volume as a spare, which has all of them.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { isDirectory } from '../directories.ts';
import { keptIn } from '../layout.ts';
import { changedName, dataName } from '../paths.ts';
import { dependentsOf, exposedFileOf, inheritedBaseOf } from '../thin.ts';
import { applyPass, claiming } from './applier.ts';
import type { Target } from './differ.ts';
import { type Entry, namesOf, parentOf } from './entry.ts';
import { batchesIn, summarize } from './index-file.ts';
import {
  type Base,
  pathName,
  KeptGenerationReader,
  type KeptGenerationOptions,
  savedIn,
} from './kept-generation-reader.ts';
import { copierLimits } from './limits.ts';
import { inputOf, runPass } from './pass.ts';
import { entriesOf } from './rebuild.ts';
import type { Sealed } from './records.ts';
import { anyBusy } from './salvage.ts';
import type { ScanStart } from './scan.ts';
import { readSeal, writeSeal } from './seals.ts';
import { isIndexWithin } from './sizes.ts';
import { createDataDirectory } from './subvolumes.ts';
import { Tree } from './tree.ts';
import { Damage, type Work } from './work.ts';

/** Gives the directory `entry` all but its record. The file of the index must be durable. */
export function makeThin(entry: string, generation: Sealed): void {
  for (const name of ['saved', changedName])
    fs.mkdirSync(join(entry, name), { recursive: true, mode: 0o700 });
  writeSeal(entry, generation);
  syncDirectory(entry);
}

/** `bases`: the copy and the volume, whether they exist or not. */
export async function withThin<T>(
  entry: string,
  bases: readonly Base[],
  work: Work,
  use: (reader: KeptGenerationReader) => Promise<T>,
): Promise<T> {
  const reader = new KeptGenerationReader(thinOptionsOf(entry, bases, work));
  return use(reader).finally(() => reader.close());
}

export function thinOptionsOf(entry: string, bases: readonly Base[], work: Work): KeptGenerationOptions {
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
    savedBlockDirectories: [entry],
    bases: all.filter(({ data }) => isDirectory(data)),
    work,
  };
}

/** The directory of a volume, whether it exists or not, and the index of its last copy. */
export interface Live {
  readonly data: string;
  readonly sent: (Sealed & { readonly scanStart: ScanStart }) | undefined;
}

/** Services may have renamed shared files since the last copy, so this writes a current index to `file`. */
export async function basesOfLive(
  { data, sent }: Live,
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
    await Tree.with(data, (tree) => runPass(inputOf({ ...scan, tree }), { key, targets: [], file, work }));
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
  return damaged.size === 0 ? undefined : `this node no longer has all of ${namesOf([...damaged])}`;
}

/** Creates the directory `to` with all files, and describes their damage. */
export async function copyThin(reader: KeptGenerationReader, to: string): Promise<string | undefined> {
  const { generation, work } = reader.options;
  await reader.load();
  work.totalBytes = (await summarize(generation.file, work)).sizeBytes;
  await createDataDirectory(to);
  return applyPass(to, work, (apply) => sendThin(reader, { base: undefined, send: claiming(apply, work) }));
}

/** X1. With `sparesIdle`, an entry in which nothing was overwritten stays as it is. */
export async function detach(
  entries: readonly string[],
  copy: Base & { readonly index: string },
  { work, sparesIdle = false }: { readonly work: Work; readonly sparesIdle?: boolean },
): Promise<void> {
  const due: { readonly entry: string; readonly isAffordable: boolean }[] = [];
  // The oldest first: after several attempts at a migration, that one has the good data.
  for (const entry of entries.toReversed()) {
    const isAffordable = await canAfford(entry, work);
    if (!fs.existsSync(savedIn(entry, anyBusy, 'busy')) && (sparesIdle || !isAffordable)) continue;
    fs.writeFileSync(exposedFileOf(entry), '');
    due.push({ entry, isAffordable });
  }
  for (const { entry, isAffordable } of due) {
    const isWanted = isAffordable ? undefined : busyFilterOf(entry);
    const isDone = await withThin(entry, [copy], work, (reader) =>
      completeFiles(reader, copy.index, isWanted),
    ).catch((error: unknown) => {
      if (!(error instanceof Damage) && !isOrionError(error, 'DISK_FULL', 'NOT_FOUND')) throw error;
      return false;
    });
    await syncFileSystem(copy.data);
    if (isDone) fs.rmSync(exposedFileOf(entry));
  }
}

/** X2, after {@link detach}. A spare has saved what was lost so far, and needs no further one. `kept`: the area. */
export async function isShared(kept: string, uid: string, work: Work): Promise<boolean> {
  const spares = new Set(keptIn(kept).flatMap(({ id, cause }) => (cause === 'spare' ? join(kept, id) : [])));
  for (const entry of dependentsOf(kept, uid).filter((one) => !spares.has(one)))
    if (fs.existsSync(exposedFileOf(entry)) || !(await canAfford(entry, work))) return true;
  return false;
}

const canAfford = (entry: string, work: Work): Promise<boolean> =>
  isIndexWithin('affordable', join(entry, 'index'), work).catch(() => false);

/** Files that were never overwritten count against a budget: they may be a library next to a database. False if that was not enough. */
async function completeFiles(
  reader: KeptGenerationReader,
  index: string,
  isWanted?: (file: Entry) => boolean,
): Promise<boolean> {
  let budgetBytes: number = copierLimits.affordableBytes;
  let isDone = true;
  for await (const { entry, whole } of entriesOf(reader, index, isWanted)) {
    if (entry.size === 0 || whole !== undefined) continue;
    const costBytes = fs.existsSync(reader.placeOf(entry)) ? -entry.size : entry.size;
    if (costBytes > budgetBytes) isDone = false;
    else {
      budgetBytes -= costBytes;
      await reader.complete(entry);
    }
  }
  return isDone;
}

function busyFilterOf(entry: string): (file: Entry) => boolean {
  let last: { readonly path: string; readonly isBusy: boolean } | undefined;
  return (file) => {
    const path = parentOf(file.path);
    if (last?.path !== path)
      last = { path, isBusy: fs.existsSync(savedIn(entry, pathName({ path }), 'busy')) };
    return last.isBusy;
  };
}
