// Stores an entry of kept data that another node sends (entry-sender.ts), as thin data.
//
// Next to a copy with the same key, it takes only the blocks that the copy lacks. Otherwise it is detached, and takes all of them. It is
// built under a temporary name, which the next start removes, and appears with one rename once it is durable.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { type KeptEntry, keptIdOf, keptIn, moveDurably, writeKeptRecord } from '../layout.ts';
import { isShared, markDetached } from '../thin.ts';
import { hashAt, Hasher } from './blocks.ts';
import { Catalog } from './catalog.ts';
import { assertValidEntry } from './changes.ts';
import type { Channel } from './channel.ts';
import type { EntryOffer } from './entry-sender.ts';
import { decodeEntry, type Entry, hasSameContent, noBytes, quotePath } from './entry.ts';
import { readFrames, writeAll } from './frames.ts';
import { IndexReader, writeIndex } from './index-file.ts';
import { type Base, blocksOf, type KeptGenerationReader } from './kept-generation-reader.ts';
import { copierLimits } from './limits.ts';
import { removeAll } from './removal.ts';
import { busyMarkOf } from './salvage.ts';
import type { Shelf } from './shelves.ts';
import { requireSpaceForFullCopy } from './sizes.ts';
import { makeThin, removeEntry, withThinReader } from './thin-data.ts';
import type { Work } from './work.ts';

export interface EntryContext {
  readonly channel: Channel;
  readonly shelf: Shelf;
  /** The node's copy or volume. With an index, the entry depends on it, and it must not change meanwhile. */
  readonly base: Base;
  /** The incomplete versions of the entry that this node has. */
  readonly replaced: readonly KeptEntry[];
  readonly work: Work;
}

/** Whether `entry` is the offered data, possibly under another id. */
export const isOffered = (entry: KeptEntry, { id, record }: EntryOffer): boolean =>
  entry.id === id ||
  (entry.uid === record.uid && record.rollout !== undefined && entry.rollout === record.rollout);

/** Throws DISK_FULL. */
export async function storeEntry(offer: EntryOffer, context: EntryContext): Promise<void> {
  const { channel, shelf, base, replaced, work } = context;
  fs.mkdirSync(shelf.directory, { recursive: true, mode: 0o700 });
  work.writeTo(shelf.directory);
  work.requireSpace(0);
  if (base.index === undefined) requireSpaceForFullCopy(offer.sizeBytes, shelf.directory);
  const entry = join(shelf.directory, `.entry.${randomHex(8)}`);
  try {
    fs.mkdirSync(entry, 0o700);
    await channel.send({ kind: 'ready' });
    await receiveIndex(entry, offer, context);
    const local = { data: base.data, index: undefined };
    await withThinReader(entry, [local], work, (reader) => receiveBlocks(entry, reader, context));
    await syncFileSystem(entry, work.signal);
    if (base.index === undefined) markDetached(entry);
    writeKeptRecord(entry, offer.record);
    work.throwIfEnded();
    // The incomplete version may have the same id, and must not go first.
    moveDurably(entry, join(shelf.kept, replaced.length === 0 ? offer.id : keptIdOf(offer.record)));
    for (const { path } of replaced) await removeEntry(dirname(path), shelf);
  } finally {
    await removeAll(entry);
  }
}

/** Removes the incomplete entries that a crash has left next to their complete version. A restore might choose them. */
export async function removeReplaced(shelf: Shelf): Promise<void> {
  const entries = keptIn(shelf.kept).filter(({ rollout }) => rollout !== undefined);
  const complete = entries.filter((one) => !isShared(one));
  const isReplaced = ({ uid, rollout, time }: KeptEntry): boolean =>
    complete.some((one) => one.uid === uid && one.rollout === rollout && one.time === time);
  for (const { path } of entries.filter((one) => isShared(one) && isReplaced(one))) {
    syncDirectory(shelf.kept);
    await removeEntry(dirname(path), shelf);
  }
}

async function receiveIndex(
  entry: string,
  offer: EntryOffer,
  { channel, work }: EntryContext,
): Promise<void> {
  const file = join(entry, 'index');
  let last: string | undefined;
  const { digest, sizeBytes } = await writeIndex(file, work, async (add) => {
    await channel.receiveData((body) => {
      const next = decodeEntry(body);
      assertValidEntry(next);
      if (last !== undefined && next.path <= last)
        throw new OrionError('MALFORMED', 'the index of the kept data is out of order');
      last = next.path;
      add(next);
    });
  });
  if (digest !== offer.digest || sizeBytes !== offer.sizeBytes)
    throw new OrionError('CONFLICT', 'the index of the kept data is damaged');
  makeThin(entry, { file, key: offer.key, digest });
}

/** Saves each block that the base lacks, at its path and in a file with the same content (V1 of salvage.ts). */
async function receiveBlocks(
  entry: string,
  reader: KeptGenerationReader,
  { channel, base, work }: EntryContext,
): Promise<void> {
  const byPath = new IndexReader(base.index);
  const byContent =
    base.index === undefined ? undefined : await new Catalog(base.index, 'content').load(work);
  try {
    for (const body of readFrames(reader.options.generation.file)) {
      const file = decodeEntry(body);
      await work.yield();
      if (file.size === 0 || byContent?.find(file, (one) => hasSameContent(one, file))[0] !== undefined)
        continue;
      const known = await byPath.seek(file.path, work);
      const lacking = blocksOf(file).filter(
        (block) => !hashAt(known?.hashes ?? noBytes, block).equals(hashAt(file.hashes, block)),
      );
      if (known?.kind === 'file') fs.writeFileSync(busyMarkOf(entry, file), '');
      const missing = await reader.save(file, lacking);
      while (missing.length > 0)
        await fetchBlocks(file, missing.splice(0, copierLimits.wantedBlocksMax), reader, channel);
    }
  } finally {
    byPath.close();
    byContent?.close();
  }
}

async function fetchBlocks(
  file: Entry,
  blocks: readonly number[],
  reader: KeptGenerationReader,
  channel: Channel,
): Promise<void> {
  const { generation, work } = reader.options;
  const hasher = new Hasher(generation.key);
  const damaged = (): Error => new OrionError('CONFLICT', `${quotePath(file.path)} has arrived damaged`);
  const saved = fs.openSync(reader.placeOf(file), 'r+');
  let received = 0;
  try {
    await channel.send({ kind: 'want', path: file.path, blocks: [...blocks] });
    await channel.receiveData((data) => {
      const block = blocks[received++];
      const isIntact =
        block !== undefined &&
        data.length <= copierLimits.blockBytes &&
        hasher.hash(data).equals(hashAt(file.hashes, block));
      if (!isIntact) throw damaged();
      work.claim(data.length);
      writeAll(saved, data, block * copierLimits.blockBytes);
    });
    if (received < blocks.length) throw damaged();
  } finally {
    fs.closeSync(saved);
  }
}
