// The storage of a holder's copies: their records, in memory and on disk, and the journals that are committed
// but not yet applied. `load` recovers from a crash. A transfer calls `commit`, and then `settle` to apply
// its journal. The store takes no locks; copies.ts does that.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { isOrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import type { Generation } from '../../../src/model/volumes/status-schema.ts';
import { rename, syncDirectory } from '../../file-systems/operations.ts';
import { entriesIn, isDirectory } from '../directories.ts';
import { keptIdOf, type KeptRecord, moveDurably, writeKeptRecord } from '../layout.ts';
import { sealName } from '../paths.ts';
import { dependentsOf, passOn, setHeirs } from '../thin.ts';
import { applyBacklog, type Backlog } from './backlog.ts';
import { endDoubt, isDoubted, matchesIndex } from './doubted.ts';
import { type Commit, Journal, journalPrefix } from './journal.ts';
import { Keeper } from './keeper.ts';
import { Notes } from './notes.ts';
import { asDamaged, type CopyRecord, copyPaths, readRecord, writeRecord } from './records.ts';
import { removeAll } from './removal.ts';
import { writeSeal } from './seals.ts';
import type { Shelves } from './shelves.ts';
import { isDamage, Work } from './work.ts';

interface Unapplied {
  readonly journal: Journal;
  readonly commit: Commit;
  applying?: Promise<void> | undefined;
}

export class CopyStore {
  readonly shelves: Shelves;
  /** By uid. A committed record is here before its journal is applied. */
  readonly records = new Map<string, CopyRecord>();
  /** By uid: the moment of a copy as an uptime of this node, if this process has measured it. */
  readonly uptimes = new Map<string, number | undefined>();
  readonly keeper: Keeper;
  readonly notes: Notes;

  /** By uid. */
  readonly backlogs = new Map<string, Backlog>();
  /** By uid: what a copy was when this process found it damaged. */
  readonly #beforeDamage = new Map<string, Generation>();
  readonly #unapplied = new Set<Unapplied>();
  readonly #loadedMs = performance.now();
  readonly #committedMs = new Map<string, number>();

  constructor(shelves: Shelves) {
    this.shelves = shelves;
    this.keeper = new Keeper(shelves);
    this.notes = new Notes(shelves.main.directory);
  }

  directoryOf(uid: string): string {
    return this.shelves.of(uid).directory;
  }

  keptOf(uid: string): string {
    return this.shelves.of(uid).kept;
  }

  /** Finishes or removes all that a crash has left unfinished. */
  async load(): Promise<void> {
    const { main } = this.shelves;
    fs.mkdirSync(main.directory, { recursive: true, mode: 0o700 });
    const journals = new Set<string>();
    for (const { directory, disk } of [main, ...this.shelves.others()]) {
      for (const name of disk === undefined ? fs.readdirSync(directory) : entriesIn(directory)) {
        if (name.startsWith(journalPrefix)) journals.add(name);
        else if (name.startsWith('.') || !isDirectory(copyPaths(directory, name).data))
          await removeAll(join(directory, name));
        else this.#loadRecord(name);
      }
    }
    for (const name of journals) await this.#loadJournal(new Journal(name, this.shelves));
    // On a full disk, the next use tries again and reports it.
    for (const unapplied of this.#unapplied) await this.#apply(unapplied, () => {}).catch(() => {});
    for (const uid of this.records.keys()) await this.catchUp(uid).catch(() => {});
    for (const uid of this.records.keys()) await this.#checkIfDoubted(uid);
  }

  newJournal(): Journal {
    return new Journal(journalPrefix + randomHex(8), this.shelves);
  }

  /** Creates the directory of a copy. `fill` adds what must be durable before the copy counts. */
  add(record: CopyRecord, fill: () => void = () => {}): void {
    const directory = this.directoryOf(record.uid);
    if (fs.mkdirSync(copyPaths(directory, record.uid).home, { recursive: true, mode: 0o700 }) === directory)
      syncDirectory(dirname(directory));
    syncDirectory(directory);
    writeRecord(directory, record);
    fill();
    this.records.set(record.uid, record);
  }

  /** The next transfer repairs it. */
  markDamaged(uid: string): void {
    const record = this.records.get(uid);
    if (record === undefined || (record.whole ?? record.reused) === undefined) return;
    if (record.whole !== undefined) this.#beforeDamage.set(uid, record.whole.generation);
    const damaged = asDamaged(record);
    this.records.set(uid, damaged);
    writeRecord(this.directoryOf(uid), damaged);
  }

  /** Also of a damaged copy, if that is known. */
  generationOf(uid: string): Generation | undefined {
    const { whole, isDamaged = false } = this.records.get(uid) ?? {};
    return isDamaged ? this.#beforeDamage.get(uid) : whole?.generation;
  }

  /** Turns a copy into kept data, with one rename. Its journal must be applied. */
  async setAside(record: KeptRecord): Promise<void> {
    const { uid } = record;
    const { home } = copyPaths(this.directoryOf(uid), uid);
    const whole = this.records.get(uid)?.whole;
    await this.keeper.forget(uid);
    if (whole !== undefined) writeSeal(home, { ...whole, file: copyPaths(this.directoryOf(uid), uid).index });
    else fs.rmSync(join(home, sealName), { force: true });
    setHeirs(home, dependentsOf(this.keptOf(uid), uid));
    writeKeptRecord(home, { ...record, version: whole?.version });
    moveDurably(home, join(this.keptOf(uid), keptIdOf(record)));
    await this.remove(uid);
  }

  commit(journal: Journal, entries: Commit): void {
    const commit = journal.commit(entries);
    this.#unapplied.add({ journal, commit });
    for (const { record } of commit) {
      this.records.set(record.uid, record);
      this.#committedMs.set(record.uid, performance.now());
      this.#beforeDamage.delete(record.uid);
    }
  }

  /** Records the moment that the copies of `commit` show, as an uptime of this node. */
  date(commit: Commit, uptimeMs: number | undefined): void {
    for (const { record } of commit) this.uptimes.set(record.uid, uptimeMs);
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

  /** Applies the committed journals of `uids` (J1 of journal.ts). */
  async settle(uids: readonly string[], warn: (message: string) => void = () => {}): Promise<void> {
    for (const unapplied of this.#unappliedOf(uids)) {
      if (!this.#unapplied.has(unapplied)) continue;
      unapplied.applying ??= this.#apply(unapplied, warn).finally(() => (unapplied.applying = undefined));
      await unapplied.applying;
    }
  }

  /** Whether its files lack passes of a backlog. */
  isBehind(uid: string): boolean {
    return fs.existsSync(copyPaths(this.directoryOf(uid), uid).backlog);
  }

  /** Its files, with their index. */
  baseOf(uid: string): Readonly<Record<'data' | 'index', string>> {
    const { data, index } = copyPaths(this.directoryOf(uid), uid);
    return { data, index: this.backlogs.get(uid)?.base.file ?? index };
  }

  /** Applies its journal and its backlog. The caller is its writer, and it has no pin. */
  async catchUp(uid: string): Promise<void> {
    await this.settle([uid]);
    if (!this.isBehind(uid)) return;
    const { home, backlog } = copyPaths(this.directoryOf(uid), uid);
    this.backlogs.delete(uid);
    await applyBacklog(backlog, new Work(this.directoryOf(uid), {})).catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      this.markDamaged(uid);
    });
    const removed = join(dirname(home), `.removed.${randomHex(8)}`);
    rename(backlog, removed);
    syncDirectory(home);
    await removeAll(removed);
  }

  /** Thin kept data inherits its files, unless the volume is deleted. */
  async remove(uid: string, { isDeleted = false } = {}): Promise<void> {
    const { home, data, index } = copyPaths(this.directoryOf(uid), uid);
    if (!isDeleted && isDirectory(data) && fs.existsSync(index)) {
      setHeirs(home, dependentsOf(this.keptOf(uid), uid));
      passOn(home, this.keptOf(uid));
    }
    this.backlogs.delete(uid);
    const removed = join(dirname(home), `.removed.${randomHex(8)}`);
    this.records.delete(uid);
    this.uptimes.delete(uid);
    this.#committedMs.delete(uid);
    this.#beforeDamage.delete(uid);
    this.notes.remove(uid);
    if (!fs.existsSync(home)) return;
    rename(home, removed);
    syncDirectory(dirname(home));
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

  async #checkIfDoubted(uid: string): Promise<void> {
    const directory = this.directoryOf(uid);
    const { home } = copyPaths(directory, uid);
    const isAtRest =
      this.records.get(uid)?.whole !== undefined && this.isSettled([uid]) && !this.isBehind(uid);
    if (!isDoubted(home, isAtRest)) return;
    if (!(await matchesIndex(this.baseOf(uid), new Work(directory, {})))) this.markDamaged(uid);
    if (this.isSettled([uid])) endDoubt(home);
  }

  /** Files without a valid record are of no known generation. They stay, as the base of the next transfer. */
  #loadRecord(uid: string): void {
    try {
      const record = readRecord(this.directoryOf(uid), uid);
      if (record !== undefined) this.records.set(uid, this.notes.dated(record));
    } catch (error) {
      if (!isOrionError(error, 'CONFIG_INVALID')) throw error;
    }
  }

  async #loadJournal(journal: Journal): Promise<void> {
    let isInDoubt = !fs.existsSync(journal.path); // J3 of journal.ts
    try {
      const commit = journal.readCommit();
      if (commit !== undefined) {
        this.#unapplied.add({ journal, commit });
        const due = journal.dueIn(commit);
        for (const entry of commit.filter(({ record }) => this.records.has(record.uid))) {
          if (due.includes(entry)) this.records.set(entry.record.uid, entry.record);
          else this.markDamaged(entry.record.uid); // Its disk has got another name.
        }
        return;
      }
    } catch (error) {
      if (!isOrionError(error, 'CONFIG_INVALID')) throw error;
      isInDoubt = true;
    }
    // It may be partly applied.
    for (const uid of isInDoubt ? journal.uids() : []) {
      this.markDamaged(uid);
      journal.releaseKept(uid);
    }
    await journal.remove({ keepsMain: !isInDoubt && this.shelves.absent.length > 0 });
  }
}
