// The copies that a node holds for other nodes, and the entry point for all work on them.
// replication/holding.ts calls `receive` for each connection from an owner, `pin` to read a copy, `take` to
// promote one to the volume, and `giveUp` or `discard` to remove one. records.ts and journal.ts describe the
// files on disk.
//
// A listed copy is one whole generation, and all copies of a transfer change together. Its directory is
// handed out only after its journal is applied.
//
// H1. The files of a pinned copy do not change. Its transfers go to a backlog (backlog.ts).

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { Duplex } from 'node:stream';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { KeptCause } from '../../../src/model/volumes/status-schema.ts';
import { link, rename, syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { mountsWithin } from '../../mounts/mount-points.ts';
import { unlessUnreadable } from '../directories.ts';
import { wasGivenUp } from '../given-up.ts';
import { keptIn, keptRecordOf, keptRecordSchema, writeKeptRecord } from '../layout.ts';
import { dataName } from '../paths.ts';
import { hasCompletePrecopy } from '../precopy.ts';
import { dependentsOf, isDetached, isShared, markShared } from '../thin.ts';
import { labelVersion, versionLabelIn } from '../versions/store.ts';
import { Access } from './access.ts';
import { Channel, type Purpose } from './channel.ts';
import { CopyStore } from './copy-store.ts';
import { detachBeforePromotion, type DetachBudget, detachByPrecopy, newDetachBudget } from './detaching.ts';
import { isOffered, removeReplaced, storeEntry } from './entry-receiver.ts';
import type { EntryOffer } from './entry-sender.ts';
import { beingReadError } from './keeper.ts';
import type { KeptGenerationReader } from './kept-generation-reader.ts';
import { writePrecopy } from './precopying.ts';
import { type HolderHooks, receiveGroup } from './receiver.ts';
import { recheck } from './recheck.ts';
import { copyPaths, type OpenCopy, type KeyedIndex, type WholeCopy } from './records.ts';
import { revert, tryRevert } from './revert.ts';
import type { Sender } from './sender.ts';
import { type Shelves, singleShelf } from './shelves.ts';
import { isIndexWithin } from './sizes.ts';
import { removeStaleLinks } from './stale-links.ts';
import type { Predecessor } from './succession.ts';
import { basesOfLive, copyThin, type LiveVolume, withThinReader } from './thin-data.ts';
import { VerificationSchedule } from './verification-schedule.ts';
import { verifyCopy } from './verify.ts';
import { type CopyOptions, Work } from './work.ts';

export type StoredCopy = VolumeId & { readonly epoch: number };

export type ThinSource = Readonly<Record<'uid' | 'entry' | 'to', string>> & { readonly mayRevert: boolean };

/** What {@link Copies.receive} needs besides the checks of `admit`. */
export interface ReceiveHooks extends HolderHooks, Pick<CopyOptions, 'onProgress'> {
  readonly isArriving?: (uid: string) => boolean;
  /** The connection brings kept data, for {@link Copies.receiveEntry}. False: the sender should try again later. */
  readonly onEntry?: (offer: EntryOffer, channel: Channel) => Promise<boolean>;
}

export interface CopiesOptions {
  /** Private, and on the file system of the volumes. */
  readonly directory: string;
  /** Where kept data goes. Default: `.kept` next to `directory`. */
  readonly keptDirectory?: string;
  /** Default: one, of these two directories. */
  readonly shelves?: Shelves;
  readonly reserveBytes?: number | undefined;
}

export class Copies {
  readonly rounds: VerificationSchedule;
  readonly #options: CopiesOptions;
  readonly #store: CopyStore;
  readonly #access = new Access();
  /** The copies that are being taken or removed. */
  readonly #withdrawing = new Set<string>();
  /** By uid: the thin entries that were detached for a move to this node. */
  readonly #detached = new Map<string, readonly string[]>();
  readonly #verifications = new Set<{ readonly uid: string; readonly left: AbortController }>();

  private constructor(options: CopiesOptions) {
    this.#options = options;
    this.#store = new CopyStore(
      options.shelves ??
        singleShelf(options.directory, options.keptDirectory ?? join(dirname(options.directory), '.kept')),
    );
    this.rounds = new VerificationSchedule(this.#store);
  }

  /** Finishes or drops interrupted updates. */
  static async open(options: CopiesOptions): Promise<Copies> {
    const copies = new Copies(options);
    await copies.#store.load();
    const { shelves } = copies.#store;
    // A full disk must not keep the copier from starting.
    for (const shelf of [shelves.main, ...shelves.others()]) await removeReplaced(shelf).catch(() => {});
    return copies;
  }

  list(): WholeCopy[] {
    this.recheck();
    return this.known();
  }

  /** Compares the record of every copy with its disk. */
  recheck(): void {
    recheck(this.#store);
  }

  /** Like {@link list}, but reads no disk. */
  known(): WholeCopy[] {
    return [...this.#store.records.values()].flatMap(({ name, uid, whole }) => {
      const uptimeMs = this.#store.uptimes.get(uid);
      if (whole === undefined) return [];
      const { generation, version } = whole;
      const copy: WholeCopy = { name, uid, generation };
      return Object.assign(
        copy,
        uptimeMs !== undefined && { uptimeMs },
        version !== undefined && { version },
      );
    });
  }

  /** Also those that are not whole. */
  stored(): (StoredCopy & { readonly wasWhole: boolean })[] {
    return [...this.#store.records.values()].map(({ name, uid, epoch, whole, isDamaged = false }) => ({
      name,
      uid,
      epoch,
      wasWhole: whole !== undefined || isDamaged,
    }));
  }

  /** It grows with the files and blocks of the copy, and needs no reading. */
  indexBytesOf(uid: string): number {
    const { index } = copyPaths(this.#store.directoryOf(uid), uid);
    return unlessUnreadable(() => fs.statSync(index).size) ?? 0;
  }

  /** Whether a former directory of the volume is the base of its first transfer (reuse.ts). */
  isReused(uid: string): boolean {
    return this.#store.records.get(uid)?.reused !== undefined;
  }

  /**
   * Takes one push, and closes `stream`. It aborts an earlier transfer of the same volumes. `admit` throws to refuse it, and is
   * called again before the commit.
   */
  async receive(
    stream: Duplex,
    admit: (volumes: StoredCopy[], purpose: Purpose | undefined) => void,
    hooks: ReceiveHooks = {},
  ): Promise<{ warnings: string[] }> {
    const { directory, reserveBytes } = this.#options;
    const channel = new Channel(stream);
    const aborted = new AbortController();
    const work = new Work(directory, { reserveBytes, signal: aborted.signal, onProgress: hooks.onProgress });
    const abort = (): void => {
      const reason = new OrionError('CONFLICT', 'the transfer was superseded');
      aborted.abort(reason);
      channel.close(reason);
    };
    try {
      const first = await channel.receive('hello', 'entry');
      if (first.kind === 'entry') {
        const isStored = (await hooks.onEntry?.(first, channel)) === true;
        await channel.finish(isStored ? { kind: 'done', warnings: [] } : { kind: 'later' });
        return { warnings: [] };
      }
      const { volumes, purpose } = first;
      const uids = volumes.map(({ uid }) => uid);
      if (new Set(uids).size < uids.length) throw new OrionError('MALFORMED', 'a volume is offered twice');
      const check = (): void => {
        aborted.signal.throwIfAborted();
        admit(
          volumes.map(({ name, uid, epoch }) => ({ name, uid, epoch })),
          purpose,
        );
      };
      check();
      await this.#access.write(uids, { isUrgent: true, abort }, async () => {
        check();
        for (const uid of uids) {
          if (hooks.isArriving?.(uid) !== true) this.#detached.delete(uid);
          else if (purpose === 'verify') {
            await this.#store.settle([uid]);
            const hasEnded = await this.#detach(uid, {
              signal: aborted.signal,
              onProgress: hooks.onProgress,
            });
            check();
            if (hasEnded) this.#detached.set(uid, this.#withoutPrecopy(uid));
          }
        }
        const [store, access, journal] = [this.#store, this.#access, this.#store.newJournal()];
        return receiveGroup(volumes, {
          ...hooks,
          channel,
          journal,
          work,
          store,
          access,
          purpose,
          admit: check,
        });
      });
    } catch (error) {
      await channel.finish({ kind: 'refused', reason: messageOf(error) });
      throw error;
    }
    await channel.finish({ kind: 'done', warnings: work.warnings });
    return { warnings: work.warnings };
  }

  /**
   * Stores kept data from another node, unless this one has it. `live`: the files of the volume, if this is its node. A holder returns
   * false while it has no whole copy, or a reader keeps that behind. Pushes wait while an entry is based on the copy.
   */
  async receiveEntry(
    offer: EntryOffer,
    channel: Channel,
    { live, signal }: { readonly live?: string | undefined; readonly signal?: AbortSignal },
  ): Promise<boolean> {
    const { uid } = offer.record;
    const shelf = this.#store.shelves.of(uid);
    const replaced = keptIn(shelf.kept).filter((one) => isOffered(one, offer));
    const intact = replaced.find((one) => !isShared(one));
    // The sender removes an entry that it hands over, so this one must stay as long as that would have.
    if (intact?.isExpiring === true && offer.record.isExpiring !== true)
      writeKeptRecord(dirname(intact.path), { ...keptRecordSchema.parse(intact), isExpiring: undefined });
    if (intact !== undefined) {
      // An earlier copier may have ended between the rename and its sync.
      syncDirectory(shelf.kept);
      return true;
    }
    if (wasGivenUp(shelf.kept, { uid, id: offer.id }))
      throw new OrionError('DISK_FULL', 'it has given that data up for space');
    const work = new Work(shelf.directory, { reserveBytes: this.#options.reserveBytes, signal });
    const storeNextTo = async (data: string, index?: string): Promise<boolean> => {
      await storeEntry(offer, { channel, shelf, base: { data, index }, replaced, work });
      return true;
    };
    const keyOfCopy = (): string | undefined => this.#store.records.get(uid)?.whole?.key;
    if (live !== undefined) return storeNextTo(live);
    if (keyOfCopy() === undefined) return false;
    if (keyOfCopy() !== offer.key) return storeNextTo(this.#store.baseOf(uid).data);
    return this.#access.write([uid], { isUrgent: false }, async () => {
      await this.#store.settle([uid]);
      if (keyOfCopy() !== offer.key || this.#store.isBehind(uid)) return false;
      const { data, index } = this.#store.baseOf(uid);
      return storeNextTo(data, index);
    });
  }

  /** Lends a reader of the kept data in the directory `entry`, which must have checksums. `live`: the volume on this node. */
  async readEntry(
    { uid, entry }: Pick<ThinSource, 'uid' | 'entry'>,
    { live, signal }: { readonly live?: LiveVolume | undefined; readonly signal?: AbortSignal },
    use: (reader: KeptGenerationReader) => Promise<void>,
  ): Promise<void> {
    const [work, own] = [new Work(entry, { signal }), { data: join(entry, dataName), index: undefined }];
    if (isDetached(entry) || fs.existsSync(own.data)) return withThinReader(entry, [own], work, use);
    const release = await this.#pinCurrent([uid], false);
    const bases = live === undefined ? [] : [{ data: live.data, index: live.sent?.file }];
    return withThinReader(entry, [this.#store.baseOf(uid), ...bases], work, use).finally(release);
  }

  /** Writes the precopy of the thin kept data in the directory `entry` (../precopy.ts). */
  precopy(
    { uid, entry }: Pick<ThinSource, 'uid' | 'entry'>,
    { bytesPerSecond = Infinity, ...options }: CopyOptions & { readonly bytesPerSecond?: number } = {},
  ): Promise<void> {
    const work = new Work(entry, { ...options, reserveBytes: this.#options.reserveBytes });
    return writePrecopy(entry, this.#store.baseOf(uid), work, bytesPerSecond);
  }

  /**
   * Keeps the files of these copies unchanged until `release` (H1). With `isExclusive`, pushes that would change them are refused
   * instead of deferred. Throws NOT_FOUND or BUSY.
   */
  async pin(
    uids: readonly string[],
    { isExclusive = false } = {},
  ): Promise<{ copies: OpenCopy[]; release: () => void }> {
    const release = await this.#pinCurrent(uids, isExclusive);
    try {
      const copies = uids.map((uid) => this.#requireWhole(uid));
      for (const { name, uid } of copies) if (this.#store.isBehind(uid)) throw beingReadError(name);
      return { copies, release };
    } catch (error) {
      release();
      throw error;
    }
  }

  /**
   * Prepares the restore of the thin kept data in the directory `entry`. With `mayRevert`, it only checks that {@link revert} will work,
   * if it can. Otherwise it creates `to`. `live`: the volume on this node.
   */
  async stageThin(
    { uid, entry, to, mayRevert }: ThinSource,
    live: LiveVolume | undefined,
    options: CopyOptions,
  ): Promise<{ readonly damage: string | undefined; readonly reverts: boolean }> {
    const release = await this.#pinCurrent([uid], false);
    // Transfers replace the index of the copy meanwhile.
    const [{ data, index }, file] = [this.#store.baseOf(uid), `${to}.index`];
    const liveIndex = `${to}.live`;
    try {
      const { whole, reused } = this.#store.records.get(uid) ?? {};
      const known = mayRevert ? (this.#store.backlogs.get(uid)?.base ?? whole ?? reused) : undefined;
      if (known !== undefined) link(index, file);
      const work = new Work(dirname(to), { reserveBytes: this.#options.reserveBytes, ...options });
      const scanning = new Work(dirname(to), {
        reserveBytes: this.#options.reserveBytes,
        signal: options.signal,
      });
      const bases =
        live === undefined || isDetached(entry) ? [] : await basesOfLive(live, entry, liveIndex, scanning);
      return await withThinReader(
        entry,
        [{ data, index: known ? file : index }, ...bases],
        work,
        async (reader) =>
          known?.key === reader.options.generation.key && !(await isIndexWithin('small', file, work))
            ? { reverts: true, damage: await tryRevert(reader, data, { ...known, file }) }
            : { reverts: false, damage: await copyThin(reader, to) },
      );
    } finally {
      release();
      for (const one of [file, liveIndex]) fs.rmSync(one, { force: true });
    }
  }

  /** Gives a copy the files of thin kept data, and then works like {@link take}. */
  revert(
    uid: string,
    entry: string,
    use: (copy: { data: string; index: KeyedIndex }) => Promise<void>,
  ): Promise<void> {
    return this.#withdraw(uid, async () => {
      await this.#store.catchUp(uid);
      const copy = this.#store.baseOf(uid);
      const work = new Work(this.#store.directoryOf(uid), { reserveBytes: 0 });
      const index = await withThinReader(entry, [copy], work, (reader) => revert(uid, reader, this.#store));
      await this.#unshare(uid);
      await this.#detachAtPromotion(uid);
      this.#markShared(uid);
      await use({ data: copy.data, index });
      await this.#store.remove(uid);
    });
  }

  /** Waits for the pins, lets `use` move `data` or its parent away, and removes the rest. If `use` throws, the copy stays. Throws NOT_FOUND. */
  take(
    uid: string,
    use: (copy: OpenCopy & { readonly isShared: boolean }) => Promise<void> | void,
    budget?: DetachBudget,
  ): Promise<void> {
    return this.#withdraw(uid, async () => {
      await this.#store.catchUp(uid);
      const copy = this.#requireWhole(uid);
      labelVersion(dirname(copy.data), copy.version);
      await this.#unshare(uid);
      await this.#detachAtPromotion(uid, budget);
      await use({ ...copy, isShared: this.#markShared(uid) });
      await this.#store.remove(uid);
    });
  }

  /**
   * Moves in the directory of a volume that this node has handed over, as a whole copy. False, and nothing changes, unless it is
   * exactly the `generation` that `from` sent last, and has no mounts.
   */
  async adopt(
    { name, uid, generation }: WholeCopy,
    data: string,
    from: Pick<Sender, 'indexOf'>,
  ): Promise<boolean> {
    // A mount would move along, and leave a hole in the copy at the next boot.
    if (mountsWithin(data).length > 0) return false;
    const sent = await from.indexOf(uid, generation, data);
    if (sent === undefined) return false;
    const { file, key, digest } = sent;
    // Its services may have left unwritten data.
    await syncFileSystem(data);
    let isAdopted = false;
    await this.#withdraw(uid, async () => {
      await this.#store.catchUp(uid);
      // The new owner may have been quicker.
      if ((this.#store.records.get(uid)?.whole?.generation.epoch ?? 0) > generation.epoch) return;
      await this.#store.remove(uid);
      const files = copyPaths(this.#store.directoryOf(uid), uid);
      const whole = { generation, key, digest, version: versionLabelIn(dirname(data)) };
      this.#store.notes.noteUnread(uid);
      this.#store.add({ name, uid, epoch: generation.epoch, whole }, () => {
        link(file, files.index);
        syncDirectory(files.home);
        rename(data, files.data);
        syncDirectory(files.home);
        syncDirectory(dirname(data));
      });
      isAdopted = true;
    });
    return isAdopted;
  }

  /** Like {@link discard}, but a copy that was ever whole becomes kept data if `causeOf` has a cause. Returns that. */
  async giveUp(
    uid: string,
    causeOf: (copy: Predecessor) => KeptCause | undefined,
  ): Promise<KeptCause | undefined> {
    let cause: KeptCause | undefined;
    await this.#withdraw(uid, async () => {
      const stored = this.stored().find((one) => one.uid === uid);
      const generation = this.#store.generationOf(uid);
      cause = stored?.wasWhole === true ? causeOf({ epoch: stored.epoch, generation }) : undefined;
      if (stored === undefined || cause === undefined) return this.#remove(uid);
      await this.#store.catchUp(uid);
      return this.#store.setAside(keptRecordOf(stored, cause, generation?.time ?? new Date().toISOString()));
    });
    return cause;
  }

  discard(uid: string): Promise<void> {
    return this.#withdraw(uid, () => this.#remove(uid, true));
  }

  /**
   * Reads a copy, and describes its damage if it has any. It is then not listed until the next push has repaired it. Pushes go on
   * meanwhile, and wait only while the files that differed are read again. Ends early if the copy is taken or discarded.
   */
  async verify(
    uid: string,
    options: {
      readonly signal?: AbortSignal | undefined;
      readonly bytesPerSecond?: number;
      readonly isRegular?: boolean;
    } = {},
  ): Promise<string | undefined> {
    const verification = { uid, left: new AbortController() };
    const signal = AbortSignal.any([verification.left.signal, ...(options.signal ? [options.signal] : [])]);
    this.#verifications.add(verification);
    try {
      const { bytesPerSecond = Infinity } = options;
      const bookmark = options.isRegular === true ? this.rounds.bookmarkOf(uid) : undefined;
      return await verifyCopy(uid, {
        bookmark,
        store: this.#store,
        access: this.#access,
        signal,
        bytesPerSecond,
      });
    } catch (error) {
      if (verification.left.signal.aborted) return undefined;
      throw error;
    } finally {
      this.#verifications.delete(verification);
    }
  }

  /** Ends all hard links to the files of a copy that becomes the volume. */
  async #unshare(uid: string): Promise<void> {
    const { data } = this.#store.baseOf(uid);
    await this.#store.keeper.forget(uid);
    for (const entry of keptIn(this.#store.keptOf(uid)).filter((one) => one.isThin && one.uid === uid))
      await removeStaleLinks(dirname(entry.path), data, new Work(data, {}));
  }

  /** Marks the entries that still need a copy which becomes the volume. Returns whether the holders must keep a spare for them. */
  #markShared(uid: string): boolean {
    const kept = this.#store.keptOf(uid);
    const entries = dependentsOf(kept, uid);
    // A disk without inodes must keep no service down.
    for (const entry of entries) unlessUnreadable(() => markShared(entry));
    // A spare has saved what was lost so far, and needs no further one.
    return keptIn(kept).some(({ id, cause }) => cause !== 'spare' && entries.includes(join(kept, id)));
  }

  async #detachAtPromotion(uid: string, budget = newDetachBudget()): Promise<void> {
    for (const entry of dependentsOf(this.#store.keptOf(uid), uid))
      unlessUnreadable(() => detachByPrecopy(entry));
    if (budget.leftMs <= 0) return;
    const [beganMs, signal] = [performance.now(), AbortSignal.timeout(Math.ceil(budget.leftMs))];
    await this.#detach(uid, { signal });
    budget.leftMs = signal.aborted ? 0 : budget.leftMs - (performance.now() - beganMs);
  }

  #withoutPrecopy(uid: string): string[] {
    return dependentsOf(this.#store.keptOf(uid), uid).filter((entry) => !hasCompletePrecopy(entry));
  }

  /** Once for each entry. A failure keeps no service down, but returns false. */
  async #detach(uid: string, options: CopyOptions): Promise<boolean> {
    const { reserveBytes } = this.#options;
    const entries = this.#withoutPrecopy(uid).filter((entry) => !this.#detached.get(uid)?.includes(entry));
    const work = new Work(this.#store.directoryOf(uid), { ...options, reserveBytes });
    this.#detached.delete(uid);
    return detachBeforePromotion(entries, this.#store.baseOf(uid), work).then(
      () => true,
      () => false,
    );
  }

  /** Waits until the files of `uids` are current, or stay behind for another reader. Returns the function that releases them. */
  async #pinCurrent(uids: readonly string[], isExclusive: boolean): Promise<() => void> {
    const isDue = (uid: string): boolean => this.#store.isBehind(uid) && !this.#access.isPinned(uid);
    const catchUp = async (): Promise<void> => {
      for (const uid of uids.filter(isDue))
        await this.#access.write([uid], { isUrgent: false }, async () =>
          isDue(uid) ? this.#store.catchUp(uid) : undefined,
        );
    };
    while (!this.#store.isSettled(uids) || uids.some(isDue)) {
      await this.#store.settle(uids);
      await catchUp();
    }
    if (uids.some((uid) => this.#withdrawing.has(uid)))
      throw new OrionError('NOT_FOUND', 'the copy is being removed');
    const release = this.#access.pin(uids, isExclusive);
    return () => {
      release();
      catchUp().catch(() => {}); // Its next use tries again, and reports it.
    };
  }

  async #remove(uid: string, isDeleted = false): Promise<void> {
    // On a full disk, its journal can be finished only once the copy is gone.
    await (isDeleted ? this.#store.settle([uid]) : this.#store.catchUp(uid)).catch(() => {});
    await this.#store.remove(uid, { isDeleted });
    await this.#store.keeper.forget(uid);
    await this.#store.settle([uid]).catch(() => {});
  }

  #requireWhole(uid: string): OpenCopy {
    recheck(this.#store);
    const { name = '', whole } = this.#store.records.get(uid) ?? {};
    if (whole === undefined) throw new OrionError('NOT_FOUND', 'this node has no whole copy of the volume');
    const { data, index: file } = copyPaths(this.#store.directoryOf(uid), uid);
    const { generation, key, digest, version } = whole;
    return { name, uid, generation, version, data, index: { file, key, digest } };
  }

  /** Runs `task`, which takes a copy out of use, after its transfers, verifications and pins have ended. */
  #withdraw(uid: string, task: () => Promise<void>): Promise<void> {
    for (const verification of this.#verifications) if (verification.uid === uid) verification.left.abort();
    return this.#access.write([uid], { isUrgent: true }, async () => {
      this.#withdrawing.add(uid);
      try {
        await this.#access.released(uid);
        await task();
      } finally {
        this.#withdrawing.delete(uid);
      }
    });
  }
}
