// Receives a snapshot's chunks into a staged state, next to the one in use.
// I1. A chunk's rows and the chunk count are one synced write: after a crash the staged state holds a prefix
//     of whole chunks, and the transfer resumes there.
// I2. A state is finished, and can be installed, only when every row was read back from this disk and their
//     hash matches the offer.

import type { Snapshot } from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { SnapshotChunk, SnapshotSink } from '../peer/snapshots/ports.ts';
import type { RowKey } from '../state/row.ts';
import { addDigests, hashOf, rowDigest } from '../state/state-hash.ts';
import { badChunk, readChunk } from './snapshot-chunk.ts';
import type { StateDatabase, StateRecord } from './state-database.ts';
import { onStateInUse, StateDamaged } from './state-faults.ts';

/** The progress of a staged state. */
export type Staged = NonNullable<StateRecord['staged']>;

export class LevelSnapshotSink implements SnapshotSink {
  readonly #snapshot: Snapshot;
  readonly #database: StateDatabase;
  readonly #guard: <T>(read: () => Promise<T>) => Promise<T>;
  readonly #onClosed: () => void;
  readonly #drop: () => Promise<void>;
  #staged: Staged;
  /** A write is in flight or has failed; only reopening LevelDB shows what its log then holds. */
  #isBroken = false;

  constructor(options: {
    readonly snapshot: Snapshot;
    readonly database: StateDatabase;
    readonly staged: Staged;
    /** Wraps a read of the whole state (see `StateLayout.guard`). */
    readonly guard: <T>(read: () => Promise<T>) => Promise<T>;
    readonly onClosed: () => void;
    /** Removes the staged state, which must be closed. */
    readonly drop: () => Promise<void>;
  }) {
    this.#snapshot = options.snapshot;
    this.#database = options.database;
    this.#staged = options.staged;
    this.#guard = options.guard;
    this.#onClosed = options.onClosed;
    this.#drop = options.drop;
  }

  get received(): number {
    return this.#staged.chunks;
  }

  async write(chunk: SnapshotChunk): Promise<void> {
    const { chunks, finished } = this.#staged;
    if (finished || chunk.number !== chunks) throw badChunk(chunk, `expected chunk ${chunks}`);
    const rows = readChunk(chunk).map(({ key, text }): [RowKey, Buffer] => [key, text]);
    await this.#record({ chunks: chunks + 1, finished: false }, rows); // I1
  }

  async finish(): Promise<void> {
    if (this.#staged.finished) return;
    if ((await this.#hash()) === this.#snapshot.hash) {
      await this.#record({ ...this.#staged, finished: true });
      return;
    }
    await this.close();
    await this.#drop();
    throw new OrionError(
      'MALFORMED',
      `The snapshot at ${this.#snapshot.index} was received completely, but its rows do not match the offered hash. ` +
        `It is discarded and will be transferred again.`,
    );
  }

  async close(): Promise<void> {
    await this.#database.close();
    this.#onClosed();
  }

  async #record(staged: Staged, rows: Iterable<[RowKey, Buffer]> = []): Promise<void> {
    assert(!this.#isBroken, 'a sink whose write failed is closed, and staged again');
    this.#isBroken = true;
    await onStateInUse(() => this.#database.write(rows, () => ({ snapshot: this.#snapshot, staged })));
    this.#isBroken = false;
    this.#staged = staged;
  }

  /** Undefined when a row is damaged. I2. */
  async #hash(): Promise<string | undefined> {
    try {
      return await this.#guard(async () => {
        let sum = 0n;
        for await (const rows of this.#database.rows()) {
          for (const { key, text } of rows) sum = addDigests(sum, rowDigest(key, text.toString()));
        }
        return hashOf(sum);
      });
    } catch (error) {
      if (error instanceof StateDamaged) return undefined;
      throw error;
    }
  }
}
