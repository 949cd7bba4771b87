// The write-ahead log with which a holder updates the copies of a group atomically. A transfer writes its
// files here, and then calls `sync`, `commit` and `apply`. After a crash, copy-store.ts applies each journal
// that has a commit, and removes the others.
//
//   .journal.ID/UID.N        the changes of pass N (stored-pass.ts)
//   .journal.ID/UID.index    the index after all passes
//   .journal.ID/UID.kept/    generations that become kept data (keeper.ts)
//   .journal.ID/commit.json  the new records
//
// J1. No whole copy changes before commit.json is durable, which is after all other files of the journal.
//     From then on the journal is applied, again after a crash, before anything reads its copies.
// J2. A pass is removed once it is durably applied, so that it is never applied on top of a later one. The
//     last one goes with the journal, which is durably gone before the next begins.
// J3. The files of a copy on a named disk are in a *part*: a directory of the same name on that shelf. The
//     main directory has the only commit.json, and exists before and after all parts. So a part without it is
//     of an unknown outcome.
// J4. The commit keeps the entries of absent disks, and only those, for the process that has these disks
//     again.
// J5. A copy that gets only a new time has no part, and nothing is written to its named disk (notes.ts).

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { messageOf } from '../../../src/lib/errors.ts';
import { rename, syncDirectory } from '../../file-systems/operations.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { entriesIn, unlessUnreadable } from '../directories.ts';
import { moveDurably } from '../layout.ts';
import { defer, deferralSchema } from './backlog.ts';
import { syncFile } from './frames.ts';
import { copierLimits } from './limits.ts';
import { Notes, withTime } from './notes.ts';
import { peaksName } from './peaks.ts';
import { asDamaged, type CopyRecord, copyPaths, readRecord, recordSchema, writeRecord } from './records.ts';
import { removeAll } from './removal.ts';
import type { Shelves } from './shelves.ts';
import { applyStoredPass } from './stored-pass.ts';
import { isDamage, Work } from './work.ts';

const commitSchema = z.array(
  z.object({
    record: recordSchema,
    passes: z.int(),
    /** See `ApplyOptions`. */
    isPlain: z.boolean().optional(),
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
  /** The text of the durable file `commit.draft`. */
  #draft: string | undefined;

  constructor(name: string, shelves: Shelves) {
    this.path = join(shelves.main.directory, name);
    this.#name = name;
    this.#shelves = shelves;
  }

  /** Creates the main directory, and then the part on this volume's disk (J3). */
  create(uid: string): void {
    fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
    const part = this.#partDirectory(uid);
    if (fs.existsSync(part)) return;
    syncDirectory(dirname(this.path));
    fs.mkdirSync(part, 0o700);
  }

  /** Removes the parts first (J3). `keepsMain`: an absent disk may have a part, from an earlier process. */
  async remove({ keepsMain = false } = {}): Promise<void> {
    for (const part of this.#parts()) {
      await removeAll(part);
      syncDirectory(dirname(part));
    }
    if (!keepsMain) await removeAll(this.path);
  }

  passFile(uid: string, pass: number): string {
    return join(this.#partDirectory(uid), `${uid}.${pass}`);
  }

  indexFile(uid: string): string {
    return join(this.#partDirectory(uid), `${uid}.index`);
  }

  /** Each of its entries is complete before the commit. */
  keptDirectory(uid: string): string {
    return join(this.#partDirectory(uid), `${uid}.kept`);
  }

  /** After the commit. The peaks go first, because they share files with these entries. */
  releaseKept(uid: string): void {
    const { directory, kept } = this.#shelves.of(uid);
    const { home } = copyPaths(directory, uid);
    for (const id of entriesIn(this.keptDirectory(uid))) {
      if (fs.existsSync(join(home, peaksName))) {
        rename(join(home, peaksName), join(this.#partDirectory(uid), `${uid}.${peaksName}`));
        syncDirectory(home);
      }
      moveDurably(join(this.keptDirectory(uid), id), join(kept, id));
    }
  }

  /** The volumes of which it has files. */
  uids(): string[] {
    return [this.path, ...this.#parts()].flatMap(entriesIn).map((name) => name.replace(/\..*/, ''));
  }

  /** `expected`: the commit that will probably follow. It is synced with the other files, so that they share their flushes. */
  async sync(expected: Commit): Promise<void> {
    const draft = JSON.stringify(this.#withDisks(expected));
    fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
    fs.writeFileSync(join(this.path, 'commit.draft'), draft, { mode: 0o600 });
    for (const path of [...this.#parts(), this.path]) {
      const files = fs.readdirSync(path).map((name) => join(path, name));
      while (files.length > 0) await Promise.all(files.splice(0, copierLimits.fileSyncsMax).map(syncFile));
      await Promise.all([path, dirname(path)].map(syncFile));
    }
    this.#draft = draft;
  }

  /** The commit point (J1). Follows {@link sync}. Returns the entries with their disks. */
  commit(entries: Commit): Commit {
    const [commit, file] = [this.#withDisks(entries), join(this.path, 'commit.json')];
    if (JSON.stringify(commit) === this.#draft) {
      rename(join(this.path, 'commit.draft'), file);
      syncDirectory(this.path);
    } else writeWhole(file, commit);
    return commit;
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
    for (const entry of due) {
      const { uid } = entry.record;
      // It was discarded meanwhile.
      if (!fs.existsSync(copyPaths(this.#shelves.of(uid).directory, uid).data)) continue;
      records.push(this.#applyTime(entry) ? entry.record : await this.#applyFiles(entry, work));
    }
    for (const { record } of due) this.releaseKept(record.uid);
    const parts = this.#parts();
    for (const part of parts) syncDirectory(part);
    if (waiting.length > 0) writeWhole(join(this.path, 'commit.json'), waiting);
    else fs.rmSync(join(this.path, 'commit.json'), { force: true });
    // A commit that outlasted a pass which has failed would make its copy whole again.
    if (parts.length > 0 || records.some(({ isDamaged }) => isDamaged)) syncDirectory(this.path);
    await this.remove({ keepsMain: waiting.length > 0 });
    await syncFile(dirname(this.path)); // J2
    work.warnings.forEach(warn);
    return records;
  }

  /** Saves a new time (J5). False if more changes. A record that has this time already may not be durable yet. */
  #applyTime({ record, passes, deferral }: Commit[number]): boolean {
    if (passes > 0 || deferral?.isReplacing === true || fs.existsSync(this.indexFile(record.uid)))
      return false;
    const { directory, disk } = this.#shelves.of(record.uid);
    const stored = unlessUnreadable(() => readRecord(directory, record.uid));
    const time = record.whole?.generation.time;
    if (stored === undefined || time === undefined || stored.whole?.generation.time === time) return false;
    if (!isDeepStrictEqual(withTime(stored, time), record)) return false;
    if (disk === undefined) writeRecord(directory, record);
    else new Notes(this.#shelves.main.directory).noteTime(stored, time);
    return true;
  }

  async #applyFiles({ record, passes, isPlain, deferral }: Commit[number], work: Work): Promise<CopyRecord> {
    const { directory } = this.#shelves.of(record.uid);
    const { home, data, index, backlog } = copyPaths(directory, record.uid);
    const installIndex = (): void => {
      if (fs.existsSync(this.indexFile(record.uid))) rename(this.indexFile(record.uid), index);
    };
    work.writeTo(directory);
    let applied = record;
    try {
      const files = Array.from({ length: passes }, (_, pass) => this.passFile(record.uid, pass));
      if (deferral !== undefined) defer(files, backlog, deferral);
      else
        for (const file of files)
          await applyStoredPass(file, data, work, {
            isPlain,
            ...(file === files.at(-1) && { finish: installIndex }),
          });
      installIndex();
    } catch (error) {
      if (!isDamage(error)) throw error;
      work.warn(messageOf(error));
      applied = asDamaged(record);
    }
    await syncFile(home);
    writeRecord(directory, applied);
    return applied;
  }

  #withDisks(entries: Commit): Commit {
    return entries.map((entry) => Object.assign({ disk: this.#shelves.of(entry.record.uid).disk }, entry));
  }

  #partDirectory(uid: string): string {
    return join(this.#shelves.of(uid).directory, this.#name);
  }

  #parts(): string[] {
    return this.#shelves
      .others()
      .map(({ directory }) => join(directory, this.#name))
      .filter((part) => fs.existsSync(part));
  }
}
