// The copies that a node holds for other nodes. records.ts and journal.ts have the layout.
//
// H1. A listed copy is one whole generation, and all copies of a transfer change together. Its directory is handed out only after
//     its journal is applied.
// H2. The files of a pinned copy do not change.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { Duplex } from 'node:stream';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { KeptCause } from '../../../src/model/volumes/status-schema.ts';
import { fsyncDirectorySync } from '../../../src/platform/fs/durable-file.ts';
import { keptRecordOf } from '../layout.ts';
import { Access } from './access.ts';
import { Channel, type Purpose } from './channel.ts';
import { CopyStore } from './copy-store.ts';
import { type Host, receiveGroup } from './receiver.ts';
import { recheck } from './recheck.ts';
import { filesOf, type OpenCopy, type WholeCopy } from './records.ts';
import type { Sender } from './sender.ts';
import type { Predecessor } from './succession.ts';
import { syncFileSystem } from './tools.ts';
import { verifyCopy } from './verify.ts';
import { type CopyOptions, Work } from './work.ts';

export type StoredCopy = VolumeId & { readonly epoch: number };

export interface CopiesOptions {
  /** Private, and on the file system of the volumes. */
  readonly directory: string;
  /** Where kept data goes. Default: `.kept` next to `directory`. */
  readonly keptDirectory?: string;
  readonly reserveBytes?: number | undefined;
}

export class Copies {
  readonly #options: CopiesOptions;
  readonly #store: CopyStore;
  readonly #access = new Access();
  /** The copies that are being taken or removed. */
  readonly #leaving = new Set<string>();
  readonly #verifications = new Set<{ readonly uid: string; readonly left: AbortController }>();

  private constructor(options: CopiesOptions) {
    this.#options = options;
    this.#store = new CopyStore(
      options.directory,
      options.keptDirectory ?? join(dirname(options.directory), '.kept'),
    );
  }

  /** Finishes or drops interrupted updates. */
  static async open(options: CopiesOptions): Promise<Copies> {
    const copies = new Copies(options);
    await copies.#store.load();
    return copies;
  }

  list(): WholeCopy[] {
    recheck(this.#store);
    return [...this.#store.records.values()].flatMap(({ name, uid, whole }) => {
      const uptimeMs = this.#store.uptimes.get(uid);
      if (whole === undefined) return [];
      const { generation } = whole;
      return uptimeMs === undefined ? { name, uid, generation } : { name, uid, generation, uptimeMs };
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

  /**
   * Takes one push, and closes `stream`. It aborts an earlier transfer of the same volumes. `admit` throws to refuse it, and is
   * called again before the commit.
   */
  async receive(
    stream: Duplex,
    admit: (volumes: StoredCopy[], purpose: Purpose | undefined) => void,
    host: Host & Pick<CopyOptions, 'onProgress'> = {},
  ): Promise<{ warnings: string[] }> {
    const { directory, reserveBytes } = this.#options;
    const channel = new Channel(stream);
    const aborted = new AbortController();
    const work = new Work(directory, { reserveBytes, signal: aborted.signal, onProgress: host.onProgress });
    const abort = (): void => {
      const reason = new OrionError('CONFLICT', 'the transfer was superseded');
      aborted.abort(reason);
      channel.close(reason);
    };
    try {
      const { volumes, purpose } = await channel.receive('hello');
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
      await this.#access.write(uids, { isUrgent: true, abort }, () => {
        check();
        const [store, access, journal] = [this.#store, this.#access, this.#store.newJournal()];
        return receiveGroup(volumes, {
          ...host,
          directory,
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

  /** H2. Pushes that would change these copies are refused until `release`. Throws NOT_FOUND. */
  async pin(uids: readonly string[]): Promise<{ copies: OpenCopy[]; release: () => void }> {
    while (!this.#store.isSettled(uids)) await this.#store.settle(uids);
    if (uids.some((uid) => this.#leaving.has(uid)))
      throw new OrionError('NOT_FOUND', 'the copy is being removed');
    return { copies: uids.map((uid) => this.#whole(uid)), release: this.#access.pin(uids) };
  }

  /** Waits for the pins, lets `use` move `data` or its parent away, and removes the rest. If `use` throws, the copy stays. Throws NOT_FOUND. */
  take(uid: string, use: (copy: OpenCopy) => Promise<void> | void): Promise<void> {
    return this.#leave(uid, async () => {
      await this.#store.settle([uid]);
      const copy = this.#whole(uid);
      await this.#store.keeper.forget(uid);
      await use(copy);
      await this.#store.remove(uid);
    });
  }

  /**
   * Moves in the directory of a volume that this node has handed over, as a whole copy. False, and nothing changes, unless it is
   * exactly the `generation` that `from` sent last.
   */
  async adopt(
    { name, uid, generation }: WholeCopy,
    data: string,
    from: Pick<Sender, 'indexOf'>,
  ): Promise<boolean> {
    const sent = await from.indexOf(uid, generation, data);
    if (sent === undefined) return false;
    const { file, key, digest } = sent;
    // Its services may have left unwritten data.
    await syncFileSystem(data);
    let isAdopted = false;
    await this.#leave(uid, async () => {
      await this.#store.settle([uid]);
      // The new owner may have been quicker.
      if ((this.#store.records.get(uid)?.whole?.generation.epoch ?? 0) > generation.epoch) return;
      await this.#store.remove(uid);
      const files = filesOf(this.#options.directory, uid);
      this.#store.add({ name, uid, epoch: generation.epoch, whole: { generation, key, digest } }, () => {
        fs.linkSync(file, files.index);
        fsyncDirectorySync(files.home);
        fs.renameSync(data, files.data);
        fsyncDirectorySync(files.home);
        fsyncDirectorySync(dirname(data));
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
    await this.#leave(uid, async () => {
      const stored = this.stored().find((one) => one.uid === uid);
      const generation = this.#store.generationOf(uid);
      cause = stored?.wasWhole === true ? causeOf({ epoch: stored.epoch, generation }) : undefined;
      if (stored === undefined || cause === undefined) return this.#remove(uid);
      await this.#store.settle([uid]);
      return this.#store.setAside(keptRecordOf(stored, cause, generation?.time ?? new Date().toISOString()));
    });
    return cause;
  }

  discard(uid: string): Promise<void> {
    return this.#leave(uid, () => this.#remove(uid));
  }

  /**
   * Reads a copy, and describes its damage if it has any. It is then not listed until the next push has repaired it. Pushes go on
   * meanwhile, and wait only while the files that differed are read again. Ends early if the copy is taken or discarded.
   */
  async verify(
    uid: string,
    options: { readonly signal?: AbortSignal | undefined; readonly bytesPerSecond?: number } = {},
  ): Promise<string | undefined> {
    const verification = { uid, left: new AbortController() };
    const signal = AbortSignal.any([verification.left.signal, ...(options.signal ? [options.signal] : [])]);
    this.#verifications.add(verification);
    try {
      const { bytesPerSecond = Infinity } = options;
      return await verifyCopy(uid, { store: this.#store, access: this.#access, signal, bytesPerSecond });
    } catch (error) {
      if (verification.left.signal.aborted) return undefined;
      throw error;
    } finally {
      this.#verifications.delete(verification);
    }
  }

  async #remove(uid: string): Promise<void> {
    // On a full disk, its journal can be finished only once the copy is gone.
    await this.#store.settle([uid]).catch(() => {});
    await this.#store.remove(uid);
    await this.#store.keeper.forget(uid);
    await this.#store.settle([uid]).catch(() => {});
  }

  #whole(uid: string): OpenCopy {
    recheck(this.#store);
    const { name = '', whole } = this.#store.records.get(uid) ?? {};
    if (whole === undefined) throw new OrionError('NOT_FOUND', 'this node has no whole copy of the volume');
    const { data, index: file } = filesOf(this.#options.directory, uid);
    const { generation, key, digest } = whole;
    return { name, uid, generation, data, index: { file, key, digest } };
  }

  #leave(uid: string, task: () => Promise<void>): Promise<void> {
    for (const verification of this.#verifications) if (verification.uid === uid) verification.left.abort();
    return this.#access.write([uid], { isUrgent: true }, async () => {
      this.#leaving.add(uid);
      try {
        await this.#access.released(uid);
        await task();
      } finally {
        this.#leaving.delete(uid);
      }
    });
  }
}
