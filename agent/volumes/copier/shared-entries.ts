// Protects thin kept data that still shares blocks with a volume after its promotion on this node
// (detaching.ts), since the services may overwrite those. `configure` finds such entries and detaches them in
// the background, and the owner calls `handOver` around its pushes.
//
// Each shared entry moves to a holder, where it takes only the space of its differences. That precedes the
// first push, which would overwrite the blocks that the holder still has. Meanwhile the entry is detached
// here if it fits, since there may be no holder.

import { dirname, join } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import { type KeptEntry, keptIn } from '../layout.ts';
import { claimedPrecopyOf } from '../precopy.ts';
import { isUnsettled } from '../thin.ts';
import type { VersionStore } from '../versions/store.ts';
import type { Copies } from './copies.ts';
import { detach } from './detaching.ts';
import { type EntryOffer, buildEntryOffer, sendEntry } from './entry-sender.ts';
import type { Holder } from './holder-link.ts';
import { summarize } from './index-file.ts';
import type { Shelves } from './shelves.ts';
import { requireSpaceForFullCopy } from './sizes.ts';
import { type LiveVolume, removeEntry, savedBytesIn } from './thin-data.ts';
import { Work } from './work.ts';

/** After a holder has refused an entry. Each attempt may wake two disks. */
const retryMs = 6 * 3_600_000;

export interface SharedEntriesOptions {
  readonly copies: Pick<Copies, 'readEntry'>;
  readonly shelves: Pick<Shelves, 'of'>;
  readonly versions?: Pick<VersionStore, 'read'>;
  readonly liveOf: (entry: KeptEntry) => LiveVolume;
  /** An entry has left this node, or has got its own blocks. */
  readonly onChange: () => void;
  readonly log: Log;
  readonly reserveBytes?: number;
}

interface Shared {
  readonly entry: KeptEntry;
  readonly detaching: AbortController;
  offer?: EntryOffer;
  /** By holder. */
  readonly refusedMs: Map<string, number>;
}

export class SharedEntries {
  readonly #options: SharedEntriesOptions;
  /** By id. */
  readonly #shared = new Map<string, Shared>();
  /** One entry is detached at a time, so that each sees the space that the others have taken. */
  #lastDetached = Promise.resolve();

  constructor(options: SharedEntriesOptions) {
    this.#options = options;
  }

  /** `uids`: the volumes that are live on this node. Resolves when their entries are detached, as far as they can be. */
  configure(uids: readonly string[]): Promise<void> {
    const areas = new Set(uids.map((uid) => this.#options.shelves.of(uid).kept));
    const entries = [...areas].flatMap(keptIn).filter((one) => uids.includes(one.uid) && isUnsettled(one));
    for (const [id, { detaching }] of this.#shared) {
      if (entries.some((one) => one.id === id)) continue;
      detaching.abort();
      this.#shared.delete(id);
    }
    for (const entry of entries.toReversed().filter(({ id }) => !this.#shared.has(id))) {
      const detaching = new AbortController();
      this.#lastDetached = this.#lastDetached.then(() => this.#detach(entry, detaching.signal));
      this.#shared.set(entry.id, { entry, detaching, refusedMs: new Map() });
    }
    return this.#lastDetached;
  }

  /** Moves the shared entries of these volumes to the first holder that takes them. Rejects only if it is aborted. */
  async handOver(uids: readonly string[], holders: readonly Holder[], signal: AbortSignal): Promise<void> {
    for (const shared of [...this.#shared.values()].filter(({ entry }) => uids.includes(entry.uid))) {
      for (const holder of holders) {
        if (performance.now() - (shared.refusedMs.get(holder.node) ?? -Infinity) < retryMs) continue;
        try {
          if (await this.#moveTo(holder, shared, signal)) break;
        } catch (error) {
          signal.throwIfAborted();
          shared.refusedMs.set(holder.node, performance.now());
          const fields = { id: shared.entry.id, to: holder.node, error: messageOf(error) };
          this.#options.log(fields, 'failed to move kept data to a holder');
        }
      }
    }
  }

  /** False if the holder cannot be reached, or has no copy yet. */
  async #moveTo(holder: Holder, shared: Shared, signal: AbortSignal): Promise<boolean> {
    const { copies, shelves, liveOf, onChange, log } = this.#options;
    const { id, uid, path } = shared.entry;
    shared.offer ??= await buildEntryOffer(shared.entry, this.#options.versions);
    const stream = await holder.connect().catch(() => undefined);
    if (stream === undefined) return false;
    const isTaken = await sendEntry(stream, shared.offer, {
      read: (use) =>
        copies.readEntry({ uid, entry: dirname(path) }, { live: liveOf(shared.entry), signal }, use),
      bytesPerSecond: Infinity,
    });
    if (!isTaken) return false;
    this.#shared.delete(id);
    shared.detaching.abort();
    if (keptIn(shelves.of(uid).kept).some((one) => one.id === id && isUnsettled(one))) {
      await removeEntry(dirname(path), shelves.of(uid));
      log({ id, to: holder.node }, 'kept data moved to a holder');
    }
    onChange();
    return true;
  }

  /** Never rejects. */
  async #detach(entry: KeptEntry, signal: AbortSignal): Promise<void> {
    const { liveOf, reserveBytes, onChange, log } = this.#options;
    const directory = dirname(entry.path);
    try {
      signal.throwIfAborted();
      const work = new Work(directory, { signal, reserveBytes });
      const { sizeBytes } = await summarize(join(directory, 'index'), work);
      requireSpaceForFullCopy(sizeBytes - savedBytesIn(claimedPrecopyOf(directory)), directory);
      const { data, sent } = liveOf(entry);
      await detach(directory, { data, index: sent?.file }, work);
      if (isUnsettled(entry)) return;
      this.#shared.delete(entry.id);
      onChange();
    } catch (error) {
      if (!signal.aborted)
        log({ id: entry.id, error: messageOf(error) }, 'kept data still shares files with its volume');
    }
  }
}
