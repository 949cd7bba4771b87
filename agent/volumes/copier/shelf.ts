// The records of a holder's copies, in memory and on the disk, and the journals that are committed but not yet applied.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { isDirectory, removeAll, syncDirectory } from '../directories.ts';
import {
  type Commit,
  type CopyRecord,
  filesOf,
  Journal,
  journalPrefix,
  readRecord,
  writeRecord,
} from './journal.ts';

interface Unapplied {
  readonly journal: Journal;
  readonly commit: Commit;
  applying?: Promise<void> | undefined;
}

export class Shelf {
  readonly directory: string;
  /** By uid. A committed record is here before its journal is applied. */
  readonly records = new Map<string, CopyRecord>();
  readonly #unapplied = new Set<Unapplied>();
  readonly #loadedMs = performance.now();
  readonly #committedMs = new Map<string, number>();

  constructor(directory: string) {
    this.directory = directory;
  }

  /** Removes all that a crash has left unfinished. */
  async load(): Promise<void> {
    fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    for (const name of fs.readdirSync(this.directory)) {
      const path = join(this.directory, name);
      if (name.startsWith('.')) {
        const journal = new Journal(path);
        const commit = name.startsWith(journalPrefix) ? journal.readCommit() : undefined;
        if (commit === undefined) await removeAll(path);
        else this.#unapplied.add({ journal, commit });
      } else {
        const record = isDirectory(filesOf(this.directory, name).data) ? this.#read(name) : undefined;
        if (record === undefined) await removeAll(path);
        else this.records.set(name, record);
      }
    }
    for (const { commit } of this.#unapplied)
      for (const { record } of commit) if (this.records.has(record.uid)) this.records.set(record.uid, record);
    // On a full disk, the next use tries again and reports it.
    await this.settle([...this.records.keys()]).catch(() => {});
  }

  newJournal(): Journal {
    return new Journal(join(this.directory, journalPrefix + randomHex(8)));
  }

  save(record: CopyRecord): void {
    if (
      fs.mkdirSync(filesOf(this.directory, record.uid).home, { recursive: true, mode: 0o700 }) !== undefined
    )
      syncDirectory(this.directory);
    writeRecord(this.directory, record);
    this.records.set(record.uid, record);
  }

  /** The next transfer repairs it. */
  markDamaged(uid: string): void {
    const record = this.records.get(uid);
    if (record?.whole === undefined) return;
    const damaged = { ...record, whole: undefined };
    this.records.set(uid, damaged);
    writeRecord(this.directory, damaged);
  }

  commit(journal: Journal, commit: Commit): void {
    journal.commit(commit);
    this.#unapplied.add({ journal, commit });
    for (const { record } of commit) {
      this.records.set(record.uid, record);
      this.#committedMs.set(record.uid, performance.now());
    }
  }

  savedAgoMs(uid: string): number {
    return performance.now() - (this.#committedMs.get(uid) ?? this.#loadedMs);
  }

  owns(journal: Journal): boolean {
    return [...this.#unapplied].some((unapplied) => unapplied.journal === journal);
  }

  isSettled(uids: readonly string[]): boolean {
    return this.#unappliedOf(uids).length === 0;
  }

  /** J1. Applies the journals of `uids`. */
  async settle(uids: readonly string[], warn: (message: string) => void = () => {}): Promise<void> {
    for (const unapplied of this.#unappliedOf(uids)) {
      if (!this.#unapplied.has(unapplied)) continue;
      unapplied.applying ??= this.#apply(unapplied, warn).finally(() => (unapplied.applying = undefined));
      await unapplied.applying;
    }
  }

  async remove(uid: string): Promise<void> {
    const { home } = filesOf(this.directory, uid);
    const removed = join(this.directory, `.removed.${randomHex(8)}`);
    this.records.delete(uid);
    this.#committedMs.delete(uid);
    if (!fs.existsSync(home)) return;
    fs.renameSync(home, removed);
    syncDirectory(this.directory);
    await removeAll(removed);
  }

  async #apply(unapplied: Unapplied, warn: (message: string) => void): Promise<void> {
    for (const record of await unapplied.journal.apply(unapplied.commit, warn))
      this.records.set(record.uid, record);
    this.#unapplied.delete(unapplied);
  }

  #unappliedOf(uids: readonly string[]): Unapplied[] {
    return [...this.#unapplied].filter(({ commit }) =>
      commit.some(({ record }) => uids.includes(record.uid)),
    );
  }

  /** A copy with a damaged record is of no known generation. */
  #read(uid: string): CopyRecord | undefined {
    try {
      return readRecord(this.directory, uid);
    } catch (error) {
      if (isOrionError(error, 'CONFIG_INVALID')) return undefined;
      throw error;
    }
  }
}
