// The snapshot port of a state store (see also ../ports.ts): reading and staging a state, so that it can
// replace a log prefix on another peer (§5.1).

import type { LogIndex, Snapshot, Term } from '../../../../raft/types.ts';
import type { Row, RowKey } from '../../state/row.ts';

/** Reads, stages and installs snapshots of the state. */
export interface SnapshotStore {
  /** A consistent view of the last flush, which must exist. Later flushes do not change it. */
  openSnapshot(): Promise<SnapshotSource>;
  /**
   * Opens a sink for a state's chunks, next to the state in use. Resumes a staged state with the same index,
   * term and hash; otherwise drops it and starts again. One sink is open at a time.
   */
  stage(snapshot: Snapshot): Promise<SnapshotSink>;
  /**
   * Switches to the finished staged state, and drops the old one. Durable and idempotent: switching to the
   * state in use returns its rows again. No flush may be pending. Open sources are closed.
   */
  install(snapshot: Snapshot): Promise<{ readonly rows: ReadonlyMap<RowKey, Row> }>;
  /** Drops what is staged, if anything is. No sink is used any more. */
  discard(): Promise<void>;
}

/**
 * Messages from the sender of a snapshot. `transfer` identifies a transfer within a run of the sender, also
 * in responses.
 */
export type SnapshotSenderMessage =
  /** `term`: that in which the sender leads. */
  | {
      readonly kind: 'snapshotOffer';
      readonly transfer: number;
      readonly term: Term;
      readonly snapshot: Snapshot;
    }
  | ({ readonly kind: 'snapshotChunk'; readonly transfer: number } & SnapshotChunk)
  /** All `chunks` were sent. */
  | { readonly kind: 'snapshotEnd'; readonly transfer: number; readonly chunks: number }
  /** The sender aborts. */
  | { readonly kind: 'snapshotCancelled'; readonly transfer: number; readonly reason: string };

export type SnapshotReceiverMessage =
  /**
   * The receiver has the chunks before `from`. Undefined: it needs none, because it has everything up to
   * `index`.
   */
  | {
      readonly kind: 'snapshotAccept';
      readonly transfer: number;
      readonly from: number | undefined;
      readonly index: LogIndex;
    }
  | { readonly kind: 'snapshotChunkTaken'; readonly transfer: number; readonly number: number }
  /** It holds everything up to `index`. */
  | { readonly kind: 'snapshotTaken'; readonly transfer: number; readonly index: LogIndex }
  | { readonly kind: 'snapshotFailed'; readonly transfer: number; readonly reason: string };

/** Part of a snapshot: rows in key order, identical on every peer for the same index and hash. */
export interface SnapshotChunk {
  /** From 0. */
  readonly number: number;
  /** About `limits.snapshotChunkBytes`. */
  readonly bytes: Uint8Array;
  /** CRC-32 of `bytes`. */
  readonly checksum: number;
}

export interface SnapshotSource {
  readonly snapshot: Snapshot;
  /** Undefined past the end. Chunks may be read in any order, but sequential reads are fast. */
  read(chunk: number): Promise<SnapshotChunk | undefined>;
  close(): Promise<void>;
}

export interface SnapshotSink {
  /** Chunks received, including before a restart; also the number of the next one. */
  readonly received: number;
  /**
   * Durable when it resolves. Rejects (`MALFORMED`) a chunk that is out of order or fails its checksum. After
   * any other rejection the sink may only be closed; `stage` then reports what was received.
   */
  write(chunk: SnapshotChunk): Promise<void>;
  /**
   * After the last chunk: verifies the rows on disk against the snapshot's hash, and syncs them, so that
   * `install` can follow, even after a restart. On a mismatch it drops them and rejects (`MALFORMED`).
   */
  finish(): Promise<void>;
  /** Keeps the received chunks, so that the transfer can resume. */
  close(): Promise<void>;
}

/** All chunks of a source, in their order. */
export async function* chunksOf(source: SnapshotSource): AsyncGenerator<SnapshotChunk, void, undefined> {
  for (let number = 0; ; number += 1) {
    const chunk = await source.read(number);
    if (chunk === undefined) return;
    yield chunk;
  }
}
