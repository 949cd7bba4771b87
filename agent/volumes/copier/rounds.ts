// Decides when a holder reads its copies for damage, and remembers how far it has come.
//
// V1. A small copy that has changed is read daily, and any other monthly.
// V2. When a disk has to wake for a monthly reading, it also gets those that are half due. So they come to form one stretch.
// V3. A restart neither repeats nor postpones a reading. An interrupted one continues at the file that it has noted last.

import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { CopyStore } from './copy-store.ts';
import type { Reading } from './notes.ts';
import { isIndexWithin } from './sizes.ts';
import type { Bookmark } from './verify.ts';
import { Work } from './work.ts';

const dayMs = 86_400_000;
const monthMs = 30 * dayMs;
const notePositionMs = 60_000;

/** A date in the future shows that the clock was set. */
const ageOf = ({ timeMs }: Reading): number => Math.abs(Date.now() - timeMs);

export class Rounds {
  readonly #store: CopyStore;

  constructor(store: CopyStore) {
    this.#store = store;
  }

  /** The copies to read now, disk by disk. */
  async due(): Promise<VolumeId[]> {
    const disks = new Map<string, (VolumeId & { digest: string; last: Reading })[]>();
    for (const { name, uid, whole } of this.#store.records.values()) {
      if (whole === undefined) continue;
      const disk = this.#store.directoryOf(uid);
      disks.set(disk, [
        ...(disks.get(disk) ?? []),
        { name, uid, digest: whole.digest, last: this.#lastOf(uid) },
      ]);
    }
    const due: VolumeId[] = [];
    for (const copies of disks.values()) {
      const wakes = copies.some(({ last }) => ageOf(last) >= monthMs || last.position !== undefined);
      for (const { name, uid, digest, last } of copies) {
        const isMonthly = last.position !== undefined || (wakes && ageOf(last) >= monthMs / 2);
        const isChanged = ageOf(last) >= dayMs && digest !== last.digest;
        if (isMonthly || (isChanged && (await this.#isSmall(uid, last)))) due.push({ name, uid });
      }
    }
    return due;
  }

  /** V3. For one verification. */
  bookmarkOf(uid: string): Bookmark {
    const last = this.#lastOf(uid);
    const digest = this.#store.records.get(uid)?.whole?.digest ?? '';
    let notedMs = Date.now();
    return {
      position: last.position,
      advance: (path, suspects) => {
        if (Math.abs(Date.now() - notedMs) < notePositionMs) return;
        notedMs = Date.now();
        this.#note(uid, { ...last, position: { path, suspects: [...suspects] } });
      },
      end: () => this.#note(uid, { timeMs: Date.now(), digest }),
    };
  }

  /** A copy without a note has just arrived, or release 0.4.0 has read it daily. */
  #lastOf(uid: string): Reading {
    const noted = this.#store.notes.readingOf(uid);
    const reading = noted ?? { timeMs: Date.now(), digest: '' };
    if (noted === undefined) this.#note(uid, reading);
    return reading;
  }

  /** The answer is noted, since it takes the index on the copy's disk. A damaged index is for the verification to report. */
  async #isSmall(uid: string, last: Reading): Promise<boolean> {
    if (last.isLarge === true) return false;
    const { data, index } = this.#store.baseOf(uid);
    const isSmall = await isIndexWithin('affordable', index, new Work(data, {})).catch(() => true);
    if (!isSmall) this.#note(uid, { ...last, isLarge: true });
    return isSmall;
  }

  #note(uid: string, reading: Reading): void {
    try {
      if (this.#store.records.has(uid)) this.#store.notes.noteReading(uid, reading);
    } catch {
      // A full disk must not end a verification.
    }
  }
}
