// Sends an entry of kept data to another node, which asks for the blocks that it lacks (entry-receiver.ts).
//
//   sender                        receiver
//   entry                   ─▶
//                           ◀─    ready; or done if it has the entry, or later if it cannot take one yet
//   the index, end          ─▶
//                           ◀─    want (any number, in the order of the index)
//   those blocks, end       ─▶
//                           ◀─    done, or at any time refused

import { dirname } from 'node:path';
import type { Duplex } from 'node:stream';
import { OrionError } from '../../../src/lib/errors.ts';
import { type KeptEntry, keptRecordSchema } from '../layout.ts';
import type { VersionStore } from '../versions/store.ts';
import { blockCountOf } from './blocks.ts';
import { Channel, type MessageOf } from './channel.ts';
import { type Entry, quotePath } from './entry.ts';
import { readFrames } from './frames.ts';
import { IndexReader, summarize } from './index-file.ts';
import type { KeptGenerationReader } from './kept-generation-reader.ts';
import { readSeal } from './seals.ts';
import { rateLimit, Work } from './work.ts';

export type EntryOffer = MessageOf<'entry'>;

export interface EntrySource {
  /** Lends a reader of the entry. It is called only if the receiver takes it, so that a refusal wakes no disk. */
  readonly read: (use: (reader: KeptGenerationReader) => Promise<void>) => Promise<void>;
  readonly bytesPerSecond: number;
}

/** Throws if the entry has no intact index. */
export async function buildEntryOffer(
  entry: KeptEntry,
  versions?: Pick<VersionStore, 'read'>,
): Promise<EntryOffer> {
  const directory = dirname(entry.path);
  const seal = readSeal(directory);
  const summary = seal && (await summarize(seal.file, new Work(directory, {})));
  if (seal === undefined || summary?.digest !== seal.digest)
    throw new OrionError('CONFLICT', 'its checksums are damaged');
  const { digest, sizeBytes } = summary;
  return {
    kind: 'entry',
    id: entry.id,
    record: keptRecordSchema.parse(entry),
    key: seal.key,
    digest,
    sizeBytes,
    versionText: versions?.read(entry.version),
  };
}

/** Closes `stream`. True once the receiver has the entry durably, and false if it cannot take one yet. */
export async function sendEntry(stream: Duplex, offer: EntryOffer, source: EntrySource): Promise<boolean> {
  const channel = new Channel(stream);
  try {
    await channel.send(offer);
    const { kind } = await channel.receive('ready', 'later', 'done');
    if (kind === 'ready') await source.read((reader) => serve(channel, reader, source.bytesPerSecond));
    return kind !== 'later';
  } finally {
    channel.close();
  }
}

async function serve(channel: Channel, reader: KeptGenerationReader, bytesPerSecond: number): Promise<void> {
  const { generation, work } = reader.options;
  const limit = rateLimit(bytesPerSecond, work.signal);
  const end = { kind: 'end', digest: generation.digest } as const;
  const index = new IndexReader(generation.file);
  const abort = (): void => channel.close(new OrionError('CONFLICT', 'the transfer was ended'));
  work.signal?.addEventListener('abort', abort);
  try {
    work.throwIfEnded();
    await reader.load();
    for (const body of readFrames(generation.file)) await channel.sendData(body);
    await channel.send(end);
    for (let file: Entry | undefined; ;) {
      const message = await channel.receive('want', 'done');
      if (message.kind === 'done') return;
      if (file?.path !== message.path) file = await index.seek(message.path, work);
      for (const block of message.blocks) {
        if (file === undefined || block >= blockCountOf(file.size))
          throw new OrionError('MALFORMED', 'a block was asked for that the entry does not have');
        const { data, isIntact } = await reader.read(file, block);
        if (!isIntact) throw new OrionError('CONFLICT', `${quotePath(file.path)} is damaged in it`);
        await channel.sendData(data);
        await limit(data.length);
      }
      await channel.send(end);
    }
  } finally {
    work.signal?.removeEventListener('abort', abort);
    index.close();
  }
}
