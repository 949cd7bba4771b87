// Stores the facts about a copy that change often, so that recording them does not wake the copy's own disk.
// They are next to the main shelf (shelves.ts):
//
//   .copies.notes/UID.time       a later time at which the recorded generation was still current
//   .copies.notes/UID.reading    the state of its regular verification (verification-schedule.ts)
//
// O1. A time counts only for exactly the record that it was noted for. So a new record ends it, also one that
//     release 0.4.0 writes, and so does the rollback of a disk.
// O2. If the state of a verification cannot be written, as on a full disk, this process keeps it in memory.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { syncDirectory } from '../../file-systems/operations.ts';
import { unlessUnreadable } from '../directories.ts';
import { type CopyRecord, recordSchema } from './records.ts';
import { readSmall, writeSmall } from './small-records.ts';

const timeSchema = z.object({ of: recordSchema.shape.whole, time: z.iso.datetime() });

const verificationSchema = z.object({
  /** When the last verification ended, and the digest with which it began. */
  timeMs: z.number(),
  digest: z.string(),
  isLarge: z.boolean().optional(),
  /** When its disk last answered a probe. Default: `timeMs`. */
  probedMs: z.number().optional(),
  /** Of a verification that has not ended: the first path that it has not read, and the earlier paths that have differed. */
  position: z.object({ path: z.string(), suspects: z.array(z.string()) }).optional(),
});

export type VerificationState = z.infer<typeof verificationSchema>;

export const withTime = (record: CopyRecord, time: string): CopyRecord => ({
  ...record,
  whole: record.whole && { ...record.whole, generation: { ...record.whole.generation, time } },
});

export class Notes {
  readonly #directory: string;
  /** By uid: the state of its verification, also if it could not be written (O2). */
  readonly #verifications = new Map<string, VerificationState>();

  /** `main`: the directory of the main shelf. */
  constructor(main: string) {
    this.#directory = `${main}.notes`;
  }

  /** Gives the record on a disk its latest time (O1). */
  dated(stored: CopyRecord): CopyRecord {
    const note = this.#read(`${stored.uid}.time`, timeSchema);
    return note && isDeepStrictEqual(note.of, stored.whole) ? withTime(stored, note.time) : stored;
  }

  noteTime(stored: CopyRecord, time: string): void {
    this.#write(`${stored.uid}.time`, { of: stored.whole, time });
  }

  verificationOf(uid: string): VerificationState | undefined {
    return this.#verifications.get(uid) ?? this.#read(`${uid}.reading`, verificationSchema);
  }

  noteVerification(uid: string, state: VerificationState): void {
    this.#verifications.set(uid, state);
    try {
      this.#write(`${uid}.reading`, state);
    } catch {
      // O2
    }
  }

  /** Makes the copy due for verification until one has ended. It precedes turning files that nothing has read into a whole copy. */
  noteUnread(uid: string): void {
    this.noteVerification(uid, { timeMs: Date.now(), digest: '', position: { path: '', suspects: [] } });
  }

  remove(uid: string): void {
    this.#verifications.delete(uid);
    for (const kind of ['time', 'reading'])
      fs.rmSync(join(this.#directory, `${uid}.${kind}`), { force: true });
  }

  #read<T>(name: string, schema: z.ZodType<T>): T | undefined {
    return unlessUnreadable(() => readSmall(join(this.#directory, name), schema));
  }

  #write(name: string, value: unknown): void {
    if (fs.mkdirSync(this.#directory, { recursive: true, mode: 0o700 }) !== undefined)
      syncDirectory(dirname(this.#directory));
    writeSmall(join(this.#directory, name), value);
  }
}
