// Keeps the current generation of a copy as thin data, when the owner asks for that before a rollout. Only
// the index is linked, so this takes no time and at first no space.

import { dirname, join } from 'node:path';
import { OrionError } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { surplusOfRollouts } from '../history/retention.ts';
import { keptIdOf, keptIn, type KeptRecord, markExpiring, moveDurably, writeKeptRecord } from '../layout.ts';
import type { Keep } from './channel.ts';
import type { CopyStore } from './copy-store.ts';
import { makeThin, removeEntry } from './thin-data.ts';

/** Replaces an earlier entry of the same rollout, and removes those that retention gives up. */
export async function addRolloutEntry(
  uid: string,
  { rollout, time, isExpiring, ...rule }: Keep,
  store: CopyStore,
): Promise<void> {
  const { directory, kept: keptDirectory } = store.shelves.of(uid);
  const { name = '', whole } = store.records.get(uid) ?? {};
  if (whole === undefined) throw new OrionError('CONFLICT', `its copy of ${name} is damaged`);
  const earlier = keptIn(keptDirectory).filter((one) => one.uid === uid && one.rollout === rollout);
  const copyEpoch = whole.generation.epoch;
  // An entry from another epoch stays: the rollout may have changed the data on a former owner since.
  if (earlier.some((one) => one.copyEpoch !== copyEpoch)) return;
  const record: KeptRecord = {
    name,
    uid,
    reason: 'rollout',
    time,
    rollout,
    isExpiring,
    copyEpoch,
    version: whole.version,
  };
  const entry = join(directory, `.entry.${randomHex(8)}`);
  makeThin(entry, { ...whole, file: store.baseOf(uid).index });
  writeKeptRecord(entry, record);
  moveDurably(entry, join(keptDirectory, keptIdOf(record)));
  const others = keptIn(keptDirectory).filter(({ id }) => earlier.every((one) => one.id !== id));
  const { removed, expiring } = isExpiring
    ? { removed: [], expiring: [] }
    : surplusOfRollouts(others, { uid, ...rule });
  expiring.forEach(markExpiring);
  for (const { path } of [...earlier, ...removed]) await removeEntry(dirname(path), store.shelves.of(uid));
}
