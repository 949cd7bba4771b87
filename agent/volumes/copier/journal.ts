// The journal that updates the copies of a group atomically.
//
//   .journal.ID/UID.N        the changes of pass N (stored-pass.ts)
//   .journal.ID/UID.index    the index after all passes
//   .journal.ID/UID.kept/    generations that become kept data (keeper.ts)
//   .journal.ID/commit.json  the new records
//
// J1. No whole copy changes before commit.json is durable, which is after all other files of the journal. From then on the journal is
//     applied, again after a crash, before anything reads its copies.
// J2. A pass is removed once it is durably applied, so that it is never applied on top of a later one.
// J3. The files of a copy on a named disk are in a *part*: a directory of the same name on that shelf. The main directory has the only
//     commit.json, and exists before and after all parts. So a part without it is of an unknown outcome.
// J4. The commit keeps the entries of absent disks, and only those, for the process that has these disks again.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../../src/lib/errors.ts';
import { rename, syncDirectory } from '../../file-systems/operations.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { entriesIn } from '../directories.ts';
import { moveDurably } from '../layout.ts';
import { defer, deferralSchema } from './backlog.ts';
import { syncFile } from './frames.ts';
import { peaksName } from './peaks.ts';
import { asDamaged, type CopyRecord, filesOf, recordSchema, writeRecord } from './records.ts';
import { removeAll } from './removal.ts';
import type { Shelves } from './shelves.ts';
import { applyStoredPass } from './stored-pass.ts';
import { isDamage, Work } from './work.ts';

const commitSchema = z.array(
  z.object({
    record: recordSchema,
    passes: z.int(),
    deferral: deferralSchema.optional(),
    disk: z.string().optional(),
  }),
);

export type Commit = z.infer<typeof commitSchema>;

export const journalPrefix = '.journal.';

export class Journal {
  readonly path: string;
  readonly #name: string;
  readonly #shelves: Shelves;

  constructor(name: string, shelves: Shelves) {
    this.path = join(shelves.main.directory, name);
    this.#name = name;
    this.#shelves = shelves;
  }

  /** J3. With the part for this volume. */
  create(uid: string): void {
    fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
    const part = this.#partOf(uid);
    if (fs.existsSync(part)) return;
    syncDirectory(dirname(this.path));
    fs.mkdirSync(part, 0o700);
  }

  /** J3. An absent disk may have a part, unless this process has begun the journal. */
  async remove({ keepsMain = false } = {}): Promise<void> {
    for (const part of this.#parts()) {
      await removeAll(part);
      syncDirectory(dirname(part));
    }
    if (!keepsMain) await removeAll(this.path);
  }

  passFile(uid: string, pass: number): string {
    return join(this.#partOf(uid), `${uid}.${pass}`);
  }

  indexFile(uid: string): string {
    return join(this.#partOf(uid), `${uid}.index`);
  }

  /** Each of its entries is complete before the commit. */
  keptDirectory(uid: string): string {
    return join(this.#partOf(uid), `${uid}.kept`);
  }

  /** After the commit. The peaks go first, because they share files with these entries. */
  releaseKept(uid: string): void {
    const { directory, kept } = this.#shelves.of(uid);
    const { home } = filesOf(directory, uid);
    for (const id of entriesIn(this.keptDirectory(uid))) {
      if (fs.existsSync(join(home, peaksName))) {
        rename(join(home, peaksName), join(this.#partOf(uid), `${uid}.${peaksName}`));
        syncDirectory(home);
      }
      moveDurably(join(this.keptDirectory(uid), id), join(kept, id));
    }
  }

  /** The volumes of which it has files. */
  uids(): string[] {
    return [this.path, ...this.#parts()].flatMap(entriesIn).map((name) => name.replace(/\..*/, ''));
  }

  /** Follows {@link create}. */
  async sync(): Promise<void> {
    for (const path of [...this.#parts(), this.path]) {
      for (const name of fs.readdirSync(path)) await syncFile(join(path, name));
      await syncFile(path);
      await syncFile(dirname(path));
    }
  }

  /** J1. Follows {@link sync}. */
  commit(commit: Commit): void {
    writeWhole(join(this.path, 'commit.json'), commit);
  }

  readCommit(): Commit | undefined {
    return readWhole(join(this.path, 'commit.json'), commitSchema);
  }

  /** The entries whose copies are still on the disks of the commit, and can be used. */
  dueIn(commit: Commit): Commit {
    return commit.filter(
      ({ record, disk }) =>
        !this.#shelves.absent.includes(disk ?? '') && this.#shelves.of(record.uid).disk === disk,
    );
  }

  /** Returns the records. A copy that turns out to be damaged is no longer whole. Can be called again if it fails. */
  async apply(commit: Commit, warn: (message: string) => void): Promise<CopyRecord[]> {
    const waiting = commit.filter(({ disk = '' }) => this.#shelves.absent.includes(disk)); // J4
    const due = this.dueIn(commit);
    const work = new Work(dirname(this.path), {});
    const records: CopyRecord[] = [];
    for (const { record, passes, deferral } of due) {
      const { directory } = this.#shelves.of(record.uid);
      work.writeTo(directory);
      const { data, index, backlog } = filesOf(directory, record.uid);
      // It was discarded meanwhile.
      if (!fs.existsSync(data)) continue;
      let applied = record;
      try {
        const files = Array.from({ length: passes }, (_, pass) => this.passFile(record.uid, pass));
        if (deferral !== undefined) defer(files, backlog, deferral);
        else for (const file of files) await applyStoredPass(file, data, work);
        if (fs.existsSync(this.indexFile(record.uid))) rename(this.indexFile(record.uid), index);
      } catch (error) {
        if (!isDamage(error)) throw error;
        work.warn(messageOf(error));
        applied = asDamaged(record);
      }
      writeRecord(directory, applied);
      records.push(applied);
    }
    for (const { record } of due) this.releaseKept(record.uid);
    for (const part of this.#parts()) syncDirectory(part);
    // First, since the removal might take a pass that has failed before it.
    if (waiting.length > 0) this.commit(waiting);
    else fs.rmSync(join(this.path, 'commit.json'), { force: true });
    syncDirectory(this.path);
    await this.remove({ keepsMain: waiting.length > 0 });
    work.warnings.forEach(warn);
    return records;
  }

  #partOf(uid: string): string {
    return join(this.#shelves.of(uid).directory, this.#name);
  }

  #parts(): string[] {
    return this.#shelves
      .others()
      .map(({ directory }) => join(directory, this.#name))
      .filter((part) => fs.existsSync(part));
  }
}
