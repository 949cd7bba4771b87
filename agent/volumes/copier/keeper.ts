// Keeps the generations that a transfer must not destroy: those before a collapse, and those that succession.ts names.
//
// K1. Such a generation is rebuilt in the journal before the commit, and becomes kept data when the journal is applied. So a crash
//     leaves both the old copy and no entry, or both the new copy and the entry.
// K2. Without the space for it, the transfer is refused, and no peak expires until one succeeds.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { removeAll } from '../directories.ts';
import { keptIdOf, type KeptRecord, keptRecordOf, writeKeptRecord } from '../layout.ts';
import { dataName } from '../paths.ts';
import { type Extent, hasExpired, judgeStep } from './collapse.ts';
import { decodeEntry, isBelow, pathFrom } from './entry.ts';
import { readFrames } from './frames.ts';
import { IndexReader } from './index-file.ts';
import type { Journal } from './journal.ts';
import { copierLimits } from './limits.ts';
import { Peaks, type StoredPeak } from './peaks.ts';
import { filesOf, type Sealed } from './records.ts';
import { Salvage } from './salvage.ts';
import { writeSeal } from './seals.ts';
import type { causeToKeep } from './succession.ts';
import { syncFileSystem } from './tools.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

/** What a transfer does to one copy. */
export interface Step extends VolumeId {
  readonly current: Sealed & { readonly time: string };
  readonly next: Sealed;
  readonly passFiles: readonly string[];
  /** What applying the transfer takes. */
  readonly spaceBytes: number;
  /** Why `current` is kept in any case. */
  readonly cause: ReturnType<typeof causeToKeep>;
  /** These paths do not count: a move sends them, and the next copy removes them. */
  readonly exclude: readonly string[];
}

type Keep = { readonly peak: StoredPeak; readonly record: KeptRecord };

export class Keeper {
  readonly #directory: string;
  readonly #keptDirectory: string;
  /** The uids whose transfer was refused for lack of space. None of their peaks expires (K2). */
  readonly #refused = new Set<string>();
  /** By uid: the last collapse that was kept. The further steps of the same loss add nothing to it. */
  readonly #lastKept = new Map<string, Sealed & { readonly atMs: number }>();
  /** By uid: the last generation that was measured. */
  readonly #extents = new Map<string, { readonly of: string; readonly extent: Extent }>();

  constructor({ directory, keptDirectory }: Readonly<Record<'directory' | 'keptDirectory', string>>) {
    this.#directory = directory;
    this.#keptDirectory = keptDirectory;
  }

  async expire(uid: string): Promise<void> {
    const peaks = this.#peaksOf(uid);
    if (!this.#refused.has(uid)) await peaks.retain(peaks.list().filter((peak) => !hasExpired(peak)));
  }

  /** Gives up all peaks of a copy. */
  forget(uid: string): Promise<void> {
    for (const memory of [this.#refused, this.#lastKept, this.#extents]) memory.delete(uid);
    return this.#peaksOf(uid).retain([]);
  }

  /** K1. Returns the function to call once the journal is applied. Throws DISK_FULL (K2). */
  async prepare(step: Step, journal: Journal, work: Work): Promise<() => Promise<void>> {
    const { uid, cause } = step;
    const peaks = this.#peaksOf(uid);
    const current = await this.#extentOf(step.current, step, work);
    const next = await this.#extentOf(step.next, step, work);
    // Other data is no loss of this data.
    const isOther = cause === 'superseded' || cause === 'replaced';
    const verdict = judgeStep(isOther ? [] : peaks.list(), { current, next: isOther ? current : next });
    const eras = peaks.eras();
    const keepsCurrent = cause !== undefined || verdict.isSudden;
    const rising = eras.length < copierLimits.erasMax ? verdict.rising : undefined;
    const opened =
      keepsCurrent || rising !== undefined
        ? peaks.open(step.current, rising ?? { bytes: 0, files: 0 })
        : undefined;
    const keepOf = (peak: StoredPeak, why: Step['cause'], before: Extent | undefined): Keep => {
      const collapse = before && { before, after: next };
      const record = keptRecordOf(step, why ?? 'collapse', peak.time);
      return { peak, record: { ...record, ...(collapse !== undefined && { collapse }) } };
    };
    const keeps: Keep[] = [];
    for (const peak of verdict.collapsed.filter(({ era }) => !keepsCurrent || era !== opened?.era))
      keeps.push(keepOf(peak, undefined, await measure(peak.file, step.exclude, work)));
    if (keepsCurrent && opened !== undefined) {
      const why = cause === 'spare' && verdict.isSudden ? undefined : cause;
      keeps.push(keepOf(opened, why, verdict.isSudden ? current : undefined));
    }
    if (keeps.length > 0) this.#refused.add(uid);
    try {
      const last = await this.#build(step, await this.#withoutRedundant(uid, keeps, work), journal, work);
      return () => {
        this.#refused.delete(uid);
        if (last !== undefined) this.#lastKept.set(uid, { ...last, atMs: performance.now() });
        return peaks.retain(keeps.length > 0 ? [] : [...verdict.staying, ...(opened ? [opened] : [])]);
      };
    } catch (error) {
      if (opened !== undefined && !eras.includes(opened.era)) await removeAll(opened.era);
      if (!isOrionError(error, 'DISK_FULL')) throw error;
      const what = keeps.some(({ record }) => record.collapse !== undefined)
        ? `${step.name} has lost most of its data`
        : `the new data of ${step.name} would destroy data that has to be kept`;
      throw new OrionError(
        'DISK_FULL',
        `${what}, so its copy stays as it is until both fit: ${error.message}`,
      );
    }
  }

  /** Returns the first collapse that it has rebuilt, with the place that its index will have. */
  async #build(
    step: Step,
    keeps: readonly Keep[],
    journal: Journal,
    work: Work,
  ): Promise<Sealed | undefined> {
    const peaks = this.#peaksOf(step.uid);
    const [newest, eras] = [peaks.list().at(-1), peaks.eras()];
    if (newest === undefined) return undefined;
    let first: Sealed | undefined;
    await Tree.with(filesOf(this.#directory, step.uid).data, async (copy) => {
      const salvageOf = (peak: StoredPeak): Salvage =>
        new Salvage({ peak, eras: eras.slice(eras.indexOf(peak.era)), copy, work });
      const salvage = salvageOf(newest);
      for (const file of step.passFiles) await salvage.save(file);
      for (const { peak, record } of keeps) {
        const id = keptIdOf(record);
        const directory = join(journal.keptDirectory(step.uid), id);
        fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
        const transfer = { nextIndex: step.next.file, spareBytes: step.spaceBytes };
        await salvageOf(peak).rebuild(join(directory, dataName), transfer);
        writeSeal(directory, peak);
        writeKeptRecord(directory, record);
        if (record.cause === 'collapse') first ??= { ...peak, file: join(this.#keptDirectory, id, 'index') };
      }
      if (salvage.hasSaved || keeps.length > 0) await syncFileSystem(newest.era, work.signal);
    });
    return first;
  }

  /** Leaves out a collapse that has no file of its own. */
  async #withoutRedundant(uid: string, keeps: readonly Keep[], work: Work): Promise<Keep[]> {
    const last = this.#lastKept.get(uid);
    const isRecent = last !== undefined && !hasExpired({ ageMs: performance.now() - last.atMs });
    const covers: Sealed[] = isRecent && fs.existsSync(last.file) ? [last] : [];
    const needed: Keep[] = [];
    for (const keep of keeps) {
      let isCovered = false;
      for (const cover of keep.record.cause === 'collapse' ? covers : [])
        isCovered ||= await isWithin(keep.peak, cover, work);
      if (isCovered) continue;
      needed.push(keep);
      covers.push(keep.peak);
    }
    return needed;
  }

  async #extentOf({ file, digest }: Sealed, { uid, exclude }: Step, work: Work): Promise<Extent> {
    const of = JSON.stringify([digest, exclude]);
    const known = this.#extents.get(uid);
    const extent = known?.of === of ? known.extent : await measure(file, exclude, work);
    this.#extents.set(uid, { of, extent });
    return extent;
  }

  #peaksOf(uid: string): Peaks {
    return new Peaks(filesOf(this.#directory, uid).home);
  }
}

async function measure(index: string, exclude: readonly string[], work: Work): Promise<Extent> {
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
async function isWithin(part: Sealed, whole: Sealed, work: Work): Promise<boolean> {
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
