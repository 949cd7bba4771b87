// The rows that a restored or recovered cluster keeps: objects and their history, but not the window of
// changes, whose positions are meaningless after the version jump. A marker row replaces the window, and a
// final operation records who restarted the cluster.
//
// Operations are kept, even in another cluster, because a write's effect and its record belong together. A
// write retried across a restore gets its stored result if it is in the backup, and is applied if it is not.

import { OrionError } from '../../lib/errors.ts';
import type { OperationRow } from '../../model/records.ts';
import type { BackupChunk } from '../../protocol/backup.ts';
import { operationBundle } from '../state/operation-codec.ts';
import { decodeRow, encodeRow } from '../state/row-codec.ts';
import { keyOf, type Row, type RowKey } from '../state/row.ts';
import { addDigests, hashOf, rowDigest } from '../state/state-hash.ts';
import { timestamp } from '../state/timestamp.ts';
import { windowBegins } from '../state/window.ts';
import { storageLimits } from '../storage/limits.ts';
import { ChunkBuilder, type EncodedRow, readChunk } from '../storage/snapshot-chunk.ts';

export interface Inherited {
  /** State hash of the rows in `chunks`. */
  readonly hash: string;
  /** Yields the same chunks on each call. */
  readonly chunks: () => AsyncIterable<BackupChunk>;
  /** Keeps the rows of releases and of backups of the cluster, since their files are still there. */
  readonly hasFiles?: boolean;
}

/** Rows that were made in memory. */
export function inheritRows(rows: ReadonlyMap<RowKey, Row>): Inherited {
  const encoded = [...rows.values()].map(encode);
  async function* chunks(): AsyncGenerator<BackupChunk, void, undefined> {
    let builder = new ChunkBuilder(storageLimits.snapshotChunkBytes);
    let number = 0;
    for (const row of encoded) {
      builder.add(row);
      if (!builder.isFull) continue;
      yield builder.build(number++);
      builder = new ChunkBuilder(storageLimits.snapshotChunkBytes);
    }
    yield builder.build(number);
  }
  return { hash: hashOf(encoded.map(digestOf).reduce(addDigests, 0n)), chunks };
}

/** Decodes the rows that a new cluster keeps. Throws MALFORMED if the rows do not match their hash. */
export async function readInherited(inherited: Inherited): Promise<ReadonlyMap<RowKey, Row>> {
  const rows = new Map<RowKey, Row>();
  await forEachKept(inherited, ({ key, text }) => rows.set(key, decodeRow(text.toString())));
  return rows;
}

/**
 * `at`: where the new log starts; `by`: the operation that did it, at the same index. Throws MALFORMED if the
 * rows do not match `hash`.
 */
export async function carryOver(
  inherited: Inherited,
  at: { readonly index: number; readonly time: number; readonly by: OperationRow },
): Promise<{ readonly hash: string; readonly chunks: AsyncIterable<BackupChunk> }> {
  const added = [windowBegins({ index: at.index, time: timestamp(at.time) }), operationBundle(at.by)].map(
    encode,
  );
  let sum = added.map(digestOf).reduce(addDigests);
  await forEachKept(inherited, (_row, digest) => (sum = addDigests(sum, digest)));
  return { hash: hashOf(sum), chunks: rewritten(inherited, added) };
}

async function forEachKept(
  inherited: Inherited,
  take: (row: EncodedRow, digest: bigint) => void,
): Promise<void> {
  let sum = 0n;
  for await (const chunk of inherited.chunks()) {
    for (const row of readChunk(chunk)) {
      const digest = digestOf(row);
      sum = addDigests(sum, digest);
      if (isKept(row, inherited)) take(row, digest);
    }
  }
  if (hashOf(sum) !== inherited.hash) {
    throw new OrionError('MALFORMED', 'The rows do not match the hash of the state: take another backup.');
  }
}

async function* rewritten(
  inherited: Inherited,
  added: readonly EncodedRow[],
): AsyncGenerator<BackupChunk, void, undefined> {
  yield chunkOf(0, added);
  for await (const chunk of inherited.chunks()) {
    const kept = readChunk(chunk).filter((row) => isKept(row, inherited));
    yield chunkOf(chunk.number + 1, kept);
  }
}

function chunkOf(number: number, rows: readonly EncodedRow[]): BackupChunk {
  const builder = new ChunkBuilder(0);
  for (const row of rows) builder.add(row);
  return builder.build(number);
}

const digestOf = ({ key, text }: EncodedRow): bigint => rowDigest(key, text.toString());
const encode = (row: Row): EncodedRow => ({ key: keyOf(row), text: Buffer.from(encodeRow(row)) });

/** Drops the window, the one-record rows of backups of format 2, an upgrade, and the rows of files that are gone. */
const isKept = ({ key }: EncodedRow, { hasFiles = false }: Inherited): boolean =>
  !/^(changes|change|operation|upgrade)\//.test(key) && (hasFiles || !/^(release|backup)\//.test(key));
