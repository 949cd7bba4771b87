// Turns generations that a transfer would destroy into kept data: those before a collapse (collapse.ts), and
// those that succession.ts names. It also saves the blocks that the transfer would take from existing thin
// data.
//
// The holder calls `prepare` before each commit, and the function that it returns once the journal is
// applied.
//
// K1. Such a generation is rebuilt in the journal before the commit, and becomes kept data when the journal
//     is applied. So a crash leaves both the old copy and no entry, or both the new copy and the entry.
// K2. Without the space for it, the transfer is refused, and no peak expires until one succeeds.
// K3. A large generation that is not the start of a collapse becomes thin data (../thin.ts). Each transfer
//     saves what it destroys of that.
// K4. Thin data cannot be compared with an index under another key. It then inherits a whole generation.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { keptIdOf, type KeptRecord, keptRecordOf, writeKeptRecord } from '../layout.ts';
import { dataName } from '../paths.ts';
import { dependentsOf, setHeirs } from '../thin.ts';
import { type TreeSize, hasExpired, detectCollapse } from './collapse.ts';
import { decodeEntry, isBelow, pathFrom } from './entry.ts';
import { readFrames } from './frames.ts';
import { IndexReader } from './index-file.ts';
import type { Journal } from './journal.ts';
import { KeptGenerationReader } from './kept-generation-reader.ts';
import { copierLimits } from './limits.ts';
import { lossesBetween } from './losses.ts';
import type { PathFilter } from './path-filter.ts';
import { Peaks, type StoredPeak } from './peaks.ts';
import { rebuild } from './rebuild.ts';
import { type DatedIndex, copyPaths, type KeyedIndex } from './records.ts';
import { removeAll } from './removal.ts';
import { Salvage, type Salvaged } from './salvage.ts';
import { readSeal, writeSeal } from './seals.ts';
import type { Shelves } from './shelves.ts';
import { isIndexWithin } from './sizes.ts';
import { linkMarkOf } from './stale-links.ts';
import type { causeToKeep } from './succession.ts';
import { makeThin } from './thin-data.ts';
import { Tree } from './tree.ts';
import { Damage, type Work } from './work.ts';

/** What a transfer does to one copy. */
export interface CopyUpdate extends VolumeId {
  /** What its files show. */
  readonly current: DatedIndex;
  readonly next: KeyedIndex;
  readonly touched: PathFilter;
  /** Present if its passes go to a backlog: the last generation. Nothing can be kept then. */
  readonly deferredFrom?: KeyedIndex | undefined;
  /** `current` is kept already, as thin data. */
  readonly isOnlyBase?: boolean;
  /** What applying the transfer takes. */
  readonly spaceBytes: number;
  /** Why `current` is kept in any case. */
  readonly cause: ReturnType<typeof causeToKeep>;
  /** These paths do not count: a move sends them, and the next copy removes them. */
  readonly exclude: readonly string[];
}

/** A generation that becomes kept data. `heirs`: the thin entries that will take their blocks from it (K4). */
type PlannedEntry = {
  readonly peak: StoredPeak;
  readonly record: KeptRecord;
  readonly isThin?: boolean;
  readonly heirs?: readonly string[];
};

export const beingReadError = (name: string): Error =>
  new OrionError('BUSY', `its copy of ${name} is being read, such as for a backup`);

export class Keeper {
  readonly #shelves: Shelves;
  /** The uids whose transfer was refused for lack of space. None of their peaks expires (K2). */
  readonly #refused = new Set<string>();
  /** By uid: the last collapse that was kept. The further steps of the same loss add nothing to it. */
  readonly #lastKept = new Map<string, KeyedIndex & { readonly atMs: number }>();
  /** By uid: the last generation that was measured. */
  readonly #treeSizes = new Map<string, { readonly of: string; readonly treeSize: TreeSize }>();

  constructor(shelves: Shelves) {
    this.#shelves = shelves;
  }

  /** Drops the peaks that are too old to count for a collapse. */
  async expire(uid: string): Promise<void> {
    const peaks = this.#peaksOf(uid);
    if (!this.#refused.has(uid)) await peaks.retain(peaks.list().filter((peak) => !hasExpired(peak)));
  }

  /** Whether its last transfer had to keep a generation, and has not succeeded. */
  isRefused(uid: string): boolean {
    return this.#refused.has(uid);
  }

  /** Gives up all peaks of a copy. */
  forget(uid: string): Promise<void> {
    for (const memory of [this.#refused, this.#lastKept, this.#treeSizes]) memory.delete(uid);
    return this.#peaksOf(uid).retain([]);
  }

  /** Writes what must be kept into the journal (K1). Returns the function to call once the journal is applied. Throws DISK_FULL (K2). */
  async prepare(step: CopyUpdate, journal: Journal, work: Work): Promise<() => Promise<void>> {
    const { uid } = step;
    const peaks = this.#peaksOf(uid);
    const savedBlockDirectories = peaks.savedBlockDirectories();
    const thin = dependentsOf(this.#shelves.of(uid).kept, uid).flatMap((savedBlockDirectory): Salvaged[] => {
      const generation = readSeal(savedBlockDirectory);
      return generation === undefined
        ? []
        : [
            {
              generation,
              savedBlockDirectory,
              role: 'thin',
              mark: linkMarkOf(savedBlockDirectory, step.next.digest),
            },
          ];
    });
    const orphans = thin.filter(
      ({ generation }) => generation.key !== step.next.key || generation.key !== step.current.key,
    ); // K4
    const { keeps, staying, opened } = await this.#plan(
      step,
      orphans.map(({ savedBlockDirectory }) => savedBlockDirectory),
      work,
    );
    if (keeps.length > 0) this.#refused.add(uid);
    try {
      const needed = await this.#withoutRedundant(uid, keeps, work);
      const last = await this.#build(
        step,
        { keeps: needed, thin: thin.filter((one) => !orphans.includes(one)) },
        journal,
        work,
      );
      return () => {
        this.#refused.delete(uid);
        for (const { savedBlockDirectory } of thin)
          fs.rmSync(linkMarkOf(savedBlockDirectory, step.next.digest), { force: true });
        if (last !== undefined) this.#lastKept.set(uid, { ...last, atMs: performance.now() });
        return peaks.retain(keeps.length > 0 ? [] : staying.filter(({ key }) => key === step.next.key));
      };
    } catch (error) {
      if (opened !== undefined && !savedBlockDirectories.includes(opened.savedBlockDirectory))
        await removeAll(opened.savedBlockDirectory);
      if (!isOrionError(error, 'DISK_FULL')) throw error;
      const what = keeps.some(({ record }) => record.collapse !== undefined)
        ? `${step.name} has lost most of its data`
        : `the new data of ${step.name} would destroy data that has to be kept`;
      const hint = thin.length > 0 ? `, or remove an entry of \`orion volume history ${step.name}\`` : '';
      throw new OrionError(
        'DISK_FULL',
        `${what}, so its copy stays as it is until both fit: ${error.message}${hint}`,
      );
    }
  }

  /** Decides which generations to keep. Opens a peak for the current generation if it is kept, or may yet have to be. */
  async #plan(
    step: CopyUpdate,
    heirs: readonly string[],
    work: Work,
  ): Promise<{ keeps: PlannedEntry[]; staying: readonly StoredPeak[]; opened: StoredPeak | undefined }> {
    const peaks = this.#peaksOf(step.uid);
    const cause =
      (step.isOnlyBase === true ? undefined : step.cause) ?? (heirs.length > 0 ? 'spare' : undefined);
    const latest = step.deferredFrom && (await this.#measureCached(step.deferredFrom, step, work));
    const current = await this.#measureCached(step.current, step, work);
    const next = await this.#measureCached(step.next, step, work);
    // The data of a restore or of another history may be smaller, which is no collapse.
    const isOther = cause === 'superseded' || cause === 'replaced' || step.isOnlyBase === true;
    const verdict = detectCollapse(isOther ? [] : peaks.list(), { current, next: isOther ? current : next });
    const keepsCurrent = cause !== undefined || verdict.isSudden;
    if (
      latest &&
      (keepsCurrent || verdict.collapsed.length > 0 || detectCollapse([], { current: latest, next }).isSudden)
    )
      throw beingReadError(step.name);
    const rising =
      peaks.savedBlockDirectories().length < copierLimits.savedBlockDirectoriesMax
        ? verdict.rising
        : undefined;
    const opened =
      keepsCurrent || rising !== undefined
        ? peaks.open(step.current, rising ?? { bytes: 0, files: 0 })
        : undefined;
    const planEntry = (
      peak: StoredPeak,
      why: CopyUpdate['cause'],
      before: TreeSize | undefined,
    ): PlannedEntry => {
      const collapse = before && { before, after: next };
      const record = { ...keptRecordOf(step, why ?? 'collapse', peak.time), version: peak.version };
      return { peak, record: { ...record, ...(collapse !== undefined && { collapse }) } };
    };
    const keeps: PlannedEntry[] = [];
    for (const peak of verdict.collapsed.filter(
      ({ savedBlockDirectory }) => !keepsCurrent || savedBlockDirectory !== opened?.savedBlockDirectory,
    ))
      keeps.push(planEntry(peak, undefined, await measure(peak.file, step.exclude, work)));
    if (keepsCurrent && opened !== undefined) {
      const why = cause === 'spare' && verdict.isSudden ? undefined : cause;
      const mustBeWhole = verdict.isSudden || heirs.length > 0 || opened.key !== step.next.key;
      const isThin = !mustBeWhole && !(await isIndexWithin('small', opened.file, work)); // K3
      keeps.push({ ...planEntry(opened, why, verdict.isSudden ? current : undefined), isThin, heirs });
    }
    return { keeps, staying: [...verdict.staying, ...(opened ? [opened] : [])], opened };
  }

  /** Saves blocks, and builds the entries in the journal. Returns the first collapse, with the future path of its index. */
  async #build(
    step: CopyUpdate,
    { keeps, thin }: { readonly keeps: readonly PlannedEntry[]; readonly thin: readonly Salvaged[] },
    journal: Journal,
    work: Work,
  ): Promise<KeyedIndex | undefined> {
    const peaks = this.#peaksOf(step.uid);
    const [savedBlockDirectories, { data }] = [
      peaks.savedBlockDirectories(),
      copyPaths(this.#shelves.of(step.uid).directory, step.uid),
    ];
    const entries = keeps.map((keep) => ({
      keep,
      directory: join(journal.keptDirectory(step.uid), keptIdOf(keep.record)),
    }));
    // All peaks end with a transfer that keeps something.
    const open = keeps.length > 0 && keeps.every(({ isThin }) => isThin) ? [] : peaks.list();
    const salvaged = thin.concat(
      open.map((peak) => ({
        generation: peak,
        savedBlockDirectory: peak.savedBlockDirectory,
        role: peak === open.at(-1) ? 'newest' : 'older',
      })),
    );
    for (const { keep, directory } of entries.filter((one) => one.keep.isThin)) {
      makeThin(directory, keep.peak);
      salvaged.push({ generation: keep.peak, savedBlockDirectory: directory, role: 'thin' });
    }
    const hasSaved =
      salvaged.length > 0 && (await Tree.with(data, (copy) => save(salvaged, step, copy, work)));
    for (const {
      keep: { peak, record, isThin, heirs = [] },
      directory,
    } of entries) {
      fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
      writeKeptRecord(directory, record);
      if (isThin === true) continue;
      const bases = [{ data, index: step.current.file }];
      const reader = new KeptGenerationReader({
        generation: peak,
        savedBlockDirectories: savedBlockDirectories.slice(
          savedBlockDirectories.indexOf(peak.savedBlockDirectory),
        ),
        bases,
        work,
      });
      const transfer = { nextIndex: step.next.file, spareBytes: step.spaceBytes };
      await rebuild(reader, join(directory, dataName), transfer).finally(() => reader.close());
      writeSeal(directory, peak);
      setHeirs(directory, heirs);
    }
    if (hasSaved || keeps.length > 0) await syncFileSystem(data, work.signal);
    const first = entries.find(({ keep }) => keep.record.cause === 'collapse');
    return (
      first && {
        ...first.keep.peak,
        file: join(this.#shelves.of(step.uid).kept, basename(first.directory), 'index'),
      }
    );
  }

  /** Leaves out a collapse whose files are all in another kept generation. */
  async #withoutRedundant(uid: string, keeps: readonly PlannedEntry[], work: Work): Promise<PlannedEntry[]> {
    const last = this.#lastKept.get(uid);
    const isRecent = last !== undefined && !hasExpired({ ageMs: performance.now() - last.atMs });
    const covers: KeyedIndex[] = isRecent && fs.existsSync(last.file) ? [last] : [];
    const needed: PlannedEntry[] = [];
    for (const keep of keeps) {
      let isCovered = false;
      for (const cover of keep.record.cause === 'collapse' && !keep.heirs?.length ? covers : [])
        isCovered ||= await isWithin(keep.peak, cover, work);
      if (isCovered) continue;
      needed.push(keep);
      covers.push(keep.peak);
    }
    return needed;
  }

  async #measureCached(
    { file, digest }: KeyedIndex,
    { uid, exclude }: CopyUpdate,
    work: Work,
  ): Promise<TreeSize> {
    const of = JSON.stringify([digest, exclude]);
    const known = this.#treeSizes.get(uid);
    const treeSize = known?.of === of ? known.treeSize : await measure(file, exclude, work);
    this.#treeSizes.set(uid, { of, treeSize });
    return treeSize;
  }

  #peaksOf(uid: string): Peaks {
    return new Peaks(copyPaths(this.#shelves.of(uid).directory, uid).home);
  }
}

/** Returns whether anything was written. Thin data that was removed meanwhile, or whose index is damaged, stops no transfer. */
async function save(
  salvaged: readonly Salvaged[],
  { current, next, touched }: CopyUpdate,
  copy: Tree,
  work: Work,
): Promise<boolean> {
  const salvages = new Map(salvaged.map((one) => [new Salvage(one, copy, work), one]));
  const all = [...salvages.keys()];
  try {
    for await (const loss of lossesBetween(current.file, next.file, touched, work)) {
      // Under another key, all files seem to change. Peaks end then, and are rebuilt before the copy changes.
      if (current.key !== next.key && loss.after !== undefined) continue;
      for (const [salvage, { savedBlockDirectory, role }] of salvages) {
        await salvage.save(loss).catch((error: unknown) => {
          if (role !== 'thin' || (!(error instanceof Damage) && fs.existsSync(savedBlockDirectory)))
            throw error;
          salvages.delete(salvage);
        });
      }
    }
    return all.some(({ hasSaved }) => hasSaved);
  } finally {
    for (const salvage of all) salvage.close();
  }
}

async function measure(index: string, exclude: readonly string[], work: Work): Promise<TreeSize> {
  const excluded = exclude.map(pathFrom).filter((path) => path !== '');
  let [bytes, files] = [0, 0];
  for (const body of readFrames(index)) {
    const { path, kind, size } = decodeEntry(body);
    if (work.isDue) await work.yield();
    if (kind === 'directory' || excluded.some((one) => path === one || isBelow(path, one))) continue;
    bytes += size;
    files += 1;
  }
  return { bytes, files };
}

/** Whether `whole` has each entry of `part`, with the same content. */
async function isWithin(part: KeyedIndex, whole: KeyedIndex, work: Work): Promise<boolean> {
  const index = new IndexReader(whole.file);
  try {
    for (const body of readFrames(part.file)) {
      const { path, kind, size, target, hashes } = decodeEntry(body);
      const known = index.take(path);
      if (known?.kind !== kind || known.size !== size || known.target !== target) return false;
      if (!known.hashes.equals(hashes)) return false;
      if (work.isDue) await work.yield();
    }
    return true;
  } finally {
    index.close();
  }
}
