// Schedules the regular verification (scrub) of a holder's copies, and remembers its progress.
// replication/holding.ts calls `probe` and `due` every hour, and verifies the copies that are due.
//
// A small copy that has changed is read daily, and any other monthly. When a disk has to wake for a monthly
// verification, the copies that are half due are read, too, so that it wakes less often.
//
// A restart neither repeats nor postpones a verification. An interrupted one continues at the file that it
// has recorded last.
//
// Nothing else touches a named disk whose copies do not change. So those are probed weekly, all at once
// (probe.ts).

import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { CopyStore } from './copy-store.ts';
import type { VerificationState } from './notes.ts';
import { isUnreadable } from './probe.ts';
import { isIndexWithin } from './sizes.ts';
import type { Bookmark } from './verify.ts';
import { Work } from './work.ts';

const dayMs = 86_400_000;
const weekMs = 7 * dayMs;
const monthMs = 30 * dayMs;
const notePositionMs = 60_000;

/** A date in the future shows that the clock was set. */
const ageOf = ({ timeMs }: Pick<VerificationState, 'timeMs'>): number => Math.abs(Date.now() - timeMs);

const probedMsOf = ({ timeMs, probedMs }: VerificationState): number => probedMs ?? timeMs;

type Held = VolumeId & { readonly digest: string; readonly last: VerificationState };

export class VerificationSchedule {
  readonly #store: CopyStore;

  constructor(store: CopyStore) {
    this.#store = store;
  }

  /** The copies to read now, disk by disk. */
  async due(): Promise<VolumeId[]> {
    const due: VolumeId[] = [];
    for (const copies of this.#byDisk().values()) {
      const wakes = copies.some(({ last }) => ageOf(last) >= monthMs || last.position !== undefined);
      for (const { name, uid, digest, last } of copies) {
        const isMonthly = last.position !== undefined || (wakes && ageOf(last) >= monthMs / 2);
        const isChanged = ageOf(last) >= dayMs && digest !== last.digest;
        if (isMonthly || (isChanged && (await this.#isSmall(uid, last)))) due.push({ name, uid });
      }
    }
    return due;
  }

  /** Marks the copies that their disk cannot read as damaged, and returns their uids. */
  async probe(): Promise<string[]> {
    const lost: string[] = [];
    for (const [disk, copies] of this.#byDisk()) {
      const isDue = copies.some(({ last }) => ageOf({ timeMs: probedMsOf(last) }) >= weekMs);
      if (!isDue || disk === this.#store.shelves.main.directory) continue;
      for (const { uid } of copies) {
        if (await isUnreadable(this.#store.baseOf(uid).index)) lost.push(uid);
        else this.#note(uid, { ...this.#lastVerification(uid), probedMs: Date.now() });
      }
    }
    for (const uid of lost) {
      try {
        this.#store.markDamaged(uid);
      } catch {
        // A dead disk takes no record. The mark holds in memory, and after a restart the probe is still due.
      }
    }
    return lost;
  }

  /** Lets one verification record its progress, and continue where the last one was interrupted. */
  bookmarkOf(uid: string): Bookmark {
    const last = this.#lastVerification(uid);
    const digest = this.#store.records.get(uid)?.whole?.digest ?? '';
    let notedMs = Date.now();
    return {
      position: last.position,
      advance: (path, suspects) => {
        if (Math.abs(Date.now() - notedMs) < notePositionMs) return;
        notedMs = Date.now();
        this.#note(uid, { ...last, position: { path, suspects: [...suspects] } });
      },
      end: () => this.#note(uid, { timeMs: Date.now(), digest, probedMs: probedMsOf(last) }),
    };
  }

  /** The whole copies, by the directory of their shelf. */
  #byDisk(): Map<string, Held[]> {
    const disks = new Map<string, Held[]>();
    for (const { name, uid, whole } of this.#store.records.values()) {
      if (whole === undefined) continue;
      const disk = this.#store.directoryOf(uid);
      disks.set(disk, [
        ...(disks.get(disk) ?? []),
        { name, uid, digest: whole.digest, last: this.#lastVerification(uid) },
      ]);
    }
    return disks;
  }

  /** A copy without a note has just arrived, or release 0.4.0 has read it daily. */
  #lastVerification(uid: string): VerificationState {
    const noted = this.#store.notes.verificationOf(uid);
    const state = noted ?? { timeMs: Date.now(), digest: '' };
    if (noted === undefined) this.#note(uid, state);
    return state;
  }

  /** A large copy is recorded as such, since this check wakes its disk. A damaged index is for the verification to report. */
  async #isSmall(uid: string, last: VerificationState): Promise<boolean> {
    if (last.isLarge === true) return false;
    const { data, index } = this.#store.baseOf(uid);
    const isSmall = await isIndexWithin('affordable', index, new Work(data, {})).catch(() => true);
    if (!isSmall) this.#note(uid, { ...last, isLarge: true });
    return isSmall;
  }

  #note(uid: string, state: VerificationState): void {
    if (this.#store.records.has(uid)) this.#store.notes.noteVerification(uid, state);
  }
}
