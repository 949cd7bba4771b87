// Applies the whole log of a stopped peer to its state, as if all of it were committed.

import { asIndex, type Entry } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import { Applier, type ApplierStore } from '../peer/applier.ts';
import { emptyStateHash } from '../state/state-hash.ts';
import { State } from '../state/state.ts';
import type { View } from '../state/view.ts';
import type { Storage } from '../storage/open.ts';

export interface Replayed {
  readonly view: View;
  /** Of the last entry. */
  readonly time: number;
}

/**
 * Flushes the state as of the last entry, and returns that entry's time. Throws `DISK_FAILED`, or
 * `FORMAT_TOO_NEW` for the log of a newer build.
 */
export async function replay(storage: Storage): Promise<number> {
  return (await applyAll(storage, storage.state)).time;
}

/** Like {@link replay}, but writes nothing: a peer that starts again must not find entries applied that were never committed. */
export function replayInMemory(storage: Storage): Promise<Replayed> {
  const { state } = storage;
  return applyAll(storage, {
    snapshot: state.snapshot,
    flush: () => Promise.resolve(),
    install: () => Promise.reject(new Error('a replay installs no snapshot')),
  });
}

async function applyAll({ log, state, codec }: Storage, store: ApplierStore): Promise<Replayed> {
  const { lastIndex, base, genesis } = log.restored;
  const { snapshot, rows } = await state.load();
  const applied = snapshot?.index ?? 0;
  const hash = snapshot?.hash ?? emptyStateHash;
  const clusterId = applied === 0 ? '' : present(genesis, 'a state belongs to a cluster').clusterId;
  const failures: unknown[] = [];
  const applier = new Applier({
    state: new State({ applied, clusterId, rows, hash }),
    store,
    codec,
    clock: systemClock,
    events: {
      onApplied: () => undefined,
      onChanges: () => undefined,
      onFlushed: () => undefined,
      onUnreadable: (error) => failures.push(error),
      onFatal: (error) => failures.push(error),
    },
  });
  let time = snapshot?.time ?? base.time;
  for (let next = applied + 1; next <= lastIndex && failures.length === 0;) {
    const entries: readonly Entry[] = await log.read({
      from: asIndex(next),
      to: asIndex(lastIndex + 1),
      bytesMax: limits.logTailBytesMax,
    });
    for (const entry of entries) applier.apply(entry);
    const last = present(entries.at(-1), 'what the log holds can be read');
    next = last.index + 1;
    time = last.time;
  }
  await applier.stop();
  for (const failure of failures) throw failure;
  return { view: applier.state, time };
}
