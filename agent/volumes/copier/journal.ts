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

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../../src/lib/errors.ts';
import { fsyncDirectorySync } from '../../../src/platform/fs/durable-file.ts';
import { readWhole, writeWhole } from '../../files.ts';
import { entriesIn, removeAll } from '../directories.ts';
import { moveDurably } from '../layout.ts';
import { defer, deferralSchema } from './backlog.ts';
import { syncFile } from './frames.ts';
import { peaksName } from './peaks.ts';
import { asDamaged, type CopyRecord, filesOf, recordSchema, writeRecord } from './records.ts';
import { applyStoredPass } from './stored-pass.ts';
import { isDamage, Work } from './work.ts';

const commitSchema = z.array(
  z.object({ record: recordSchema, passes: z.int(), deferral: deferralSchema.optional() }),
);

export type Commit = z.infer<typeof commitSchema>;

export const journalPrefix = '.journal.';

export class Journal {
  readonly path: string;
  readonly #keptDirectory: string;

  /** `keptDirectory` is where kept data goes. */
  constructor(path: string, keptDirectory: string) {
    this.path = path;
    this.#keptDirectory = keptDirectory;
  }

  create(): void {
    fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
  }

  passFile(uid: string, pass: number): string {
    return join(this.path, `${uid}.${pass}`);
  }

  indexFile(uid: string): string {
    return join(this.path, `${uid}.index`);
  }

  /** Each of its entries is complete before the commit. */
  keptDirectory(uid: string): string {
    return join(this.path, `${uid}.kept`);
  }

  /** After the commit. The peaks go first, because they share files with these entries. */
  releaseKept(uid: string): void {
    const { home } = filesOf(dirname(this.path), uid);
    for (const id of entriesIn(this.keptDirectory(uid))) {
      if (fs.existsSync(join(home, peaksName))) {
        fs.renameSync(join(home, peaksName), join(this.path, `${uid}.${peaksName}`));
        fsyncDirectorySync(home);
      }
      moveDurably(join(this.keptDirectory(uid), id), join(this.#keptDirectory, id));
    }
  }

  /** The volumes of which it has files. */
  uids(): string[] {
    return fs.readdirSync(this.path).map((name) => name.replace(/\..*/, ''));
  }

  async sync(): Promise<void> {
    this.create();
    for (const name of fs.readdirSync(this.path)) await syncFile(join(this.path, name));
    await syncFile(this.path);
    await syncFile(dirname(this.path));
  }

  /** J1. Follows {@link sync}. */
  commit(commit: Commit): void {
    writeWhole(join(this.path, 'commit.json'), commit);
  }

  readCommit(): Commit | undefined {
    return readWhole(join(this.path, 'commit.json'), commitSchema);
  }

  /** Returns the records. A copy that turns out to be damaged is no longer whole. Can be called again if it fails. */
  async apply(commit: Commit, warn: (message: string) => void): Promise<CopyRecord[]> {
    const directory = dirname(this.path);
    const work = new Work(directory, {});
    const records: CopyRecord[] = [];
    for (const { record, passes, deferral } of commit) {
      const { data, index, backlog } = filesOf(directory, record.uid);
      // It was discarded meanwhile.
      if (!fs.existsSync(data)) continue;
      let applied = record;
      try {
        const files = Array.from({ length: passes }, (_, pass) => this.passFile(record.uid, pass));
        if (deferral !== undefined) defer(files, backlog, deferral);
        else for (const file of files) await applyStoredPass(file, data, work);
        if (fs.existsSync(this.indexFile(record.uid))) fs.renameSync(this.indexFile(record.uid), index);
      } catch (error) {
        if (!isDamage(error)) throw error;
        work.warn(messageOf(error));
        applied = asDamaged(record);
      }
      writeRecord(directory, applied);
      records.push(applied);
    }
    for (const { record } of commit) this.releaseKept(record.uid);
    // First, since rm might remove a pass that has failed before it.
    fs.rmSync(join(this.path, 'commit.json'), { force: true });
    fsyncDirectorySync(this.path);
    await removeAll(this.path);
    work.warnings.forEach(warn);
    return records;
  }
}
