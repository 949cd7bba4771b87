// The snapshot that a leader reads for its followers: all transfers share one, which stays open for a while.
// Owns: when it is opened and closed. Does not own: its contents.
//
// O1. `acquire` returns a snapshot at or above the requested index. All transfers share it, and each releases it once.
// O2. It is kept for `limits.snapshotKeepMs` after its last use, so that a receiver whose link broke can continue the same transfer.
//     A newer one replaces it only when a transfer needs an index that it lacks.
// O3. One chunk is read at a time for all transfers, and the snapshot is closed only between two reads.
// O4. Once `close` has resolved, nothing is open.
// O5. A snapshot that could not be read is not kept: the next transfer gets another one.

import type { LogIndex } from '../../../../raft/types.ts';
import type { Clock } from '../../../lib/clock.ts';
import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { SnapshotChunk, SnapshotSource, SnapshotStore } from './ports.ts';

interface Held {
  readonly source: SnapshotSource;
  users: number;
  /** The last read that was asked for (O3). */
  reading: Promise<unknown>;
}

export interface Lease {
  readonly source: Pick<SnapshotSource, 'snapshot' | 'read'>;
  readonly release: () => void;
}

export class KeptSnapshot {
  readonly #store: Pick<SnapshotStore, 'openSnapshot'>;
  readonly #clock: Clock;
  #kept: Held | undefined;
  /** Serialises opening and closing. */
  #turn: Promise<unknown> = Promise.resolve();
  #cancelKeep: () => void = () => undefined;
  #closed = false;

  constructor(options: { store: Pick<SnapshotStore, 'openSnapshot'>; clock: Clock }) {
    this.#store = options.store;
    this.#clock = options.clock;
  }

  /** Returns a snapshot at or above `atLeast`. All transfers share it, and each releases it once (O1). */
  async acquire(atLeast: LogIndex): Promise<Lease> {
    const turn = this.#turn.then(() => this.#hold(atLeast));
    this.#turn = turn.catch(() => undefined);
    const held = await turn;
    const { snapshot } = held.source;
    const read = (chunk: number): Promise<SnapshotChunk | undefined> => {
      const part = held.reading.then(() => held.source.read(chunk));
      held.reading = part.catch(() => {
        if (this.#kept === held) this.drop(); // O5
      });
      return part;
    };
    return { source: { snapshot, read }, release: () => this.#release(held) };
  }

  /** Stops handing out the kept snapshot; it is closed after its last release. */
  drop(): void {
    this.#cancelKeep();
    const held = this.#kept;
    this.#kept = undefined;
    if (held !== undefined && held.users === 0) this.#close(held);
  }

  /** O4. All leases must be released first. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#turn;
    this.drop();
    await this.#turn;
  }

  async #hold(atLeast: LogIndex): Promise<Held> {
    if (this.#kept === undefined || this.#kept.source.snapshot.index < atLeast) {
      const source = await this.#store.openSnapshot();
      this.drop(); // O2
      this.#kept = { source, users: 0, reading: Promise.resolve() };
    }
    const held = this.#kept;
    const { index } = held.source.snapshot;
    if (this.#closed || index < atLeast) {
      throw new OrionError('BUSY', `the state on disk is at ${index}, and ${atLeast} is needed: try again`);
    }
    this.#cancelKeep();
    held.users += 1;
    return held;
  }

  #release(held: Held): void {
    held.users -= 1;
    if (held.users > 0) return;
    if (held !== this.#kept) return this.#close(held);
    this.#cancelKeep = this.#clock.after(limits.snapshotKeepMs, () => this.drop());
  }

  /** Errors on close are ignored: the snapshot was only read. */
  #close({ source, reading }: Held): void {
    this.#turn = Promise.all([this.#turn, reading])
      .then(() => source.close())
      .catch(() => undefined);
  }
}
