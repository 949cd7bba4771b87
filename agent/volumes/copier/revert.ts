// Restores thin kept data at the cost of its differences: the copy that is its base is turned back, and then becomes the volume.
//
// That is a transfer like any other, from this node. So it is atomic, and keeps the generation that it replaces. The result is no
// generation of the volume's present epoch, so it is never listed as a copy.

import { OrionError } from '../../../src/lib/errors.ts';
import { type Change, diskBytesFor } from './changes.ts';
import type { CopyStore } from './copy-store.ts';
import { Incoming } from './incoming.ts';
import type { KeptGenerationReader } from './kept-generation-reader.ts';
import type { KeyedIndex } from './records.ts';
import { sendThin } from './thin-data.ts';
import { findDamage } from './verify.ts';

/** Reads the copy and what a revert would write, and describes their damage. Throws DISK_FULL. */
export async function tryRevert(
  reader: KeptGenerationReader,
  data: string,
  index: KeyedIndex,
): Promise<string | undefined> {
  let bytes = 0;
  const damage = await sendThin(reader, {
    base: index.file,
    takesMoves: true,
    send: (change) => void (bytes += diskBytesFor(change)),
  });
  // Once in the journal, and once in the copy or with the data that it replaces.
  reader.options.work.requireSpace(2 * bytes);
  return damage ?? findDamage(data, index, reader.options.work);
}

/** Can be repeated. Returns the index of the copy. */
export async function revert(
  uid: string,
  reader: KeptGenerationReader,
  store: CopyStore,
): Promise<KeyedIndex> {
  const { generation, work } = reader.options;
  const { key, digest } = generation;
  const [record, journal] = [store.records.get(uid), store.newJournal()];
  if (record === undefined) throw new OrionError('NOT_FOUND', 'this node has lost its copy of the volume');
  const { name, epoch } = record;
  const volume = new Incoming({ name, uid, epoch, key }, record, {
    directory: store.directoryOf(uid),
    journal,
    work,
  });
  try {
    await volume.prepare();
    const { before, after } = volume;
    if (before === undefined) throw new OrionError('NOT_FOUND', 'this node has lost its copy of the volume');
    if (volume.digest !== digest) {
      await volume.receivePass(async (send: (change: Change) => Promise<void>) => {
        const damage = await sendThin(reader, { base: after.file, takesMoves: true, send });
        if (damage !== undefined) throw new OrionError('CONFLICT', `the kept data is damaged: ${damage}`);
        return digest;
      });
    }
    journal.create(uid);
    const { passes, touched, spaceBytes } = volume;
    const time = store.generationOf(uid)?.time ?? new Date().toISOString();
    const current = { ...before, time, version: volume.whole?.version };
    const step = { name, uid, current, next: volume.after, touched, spaceBytes, exclude: [] };
    const followUp =
      passes === 0
        ? undefined
        : await store.keeper.prepare(
            { ...step, cause: 'superseded', isOnlyBase: record.reused !== undefined },
            journal,
            work,
          );
    const commit = [{ record: { name, uid, epoch, reused: { key, digest } }, passes }];
    await journal.sync(commit);
    store.commit(journal, commit);
    await store.settle([uid]);
    await followUp?.();
  } finally {
    if (!store.owns(journal)) await journal.remove();
  }
  if (store.records.get(uid)?.reused === undefined)
    throw new OrionError('BUSY', 'the copy was damaged, and is repaired');
  return { file: store.baseOf(uid).index, key, digest };
}
