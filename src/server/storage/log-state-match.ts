// Checks whether the log continues the state on the same disk, and decides how to reset it if not.
// Z1. The last applied entry must be in the log; later entries are applied again. The only exception is a
//     snapshot whose installation was interrupted (R10): then the state is ahead of the log.
// Z2. If they do not match, this disk lost entries, and the log restarts after the state. Without a state it
//     starts with only genesis, and the other peers send the rest.

import { asIndex, asTerm, type Entry, type Genesis, type LogBase, noBase } from '../../../raft/types.ts';
import type { EntryIndex } from './entry-index.ts';

/** The position of the stored state in the log. */
export interface StatePosition {
  /** The last entry that was applied; undefined for an empty state. */
  readonly snapshot: LogBase | undefined;
  /** The state is an installed snapshot to which nothing was applied since. */
  readonly installed: boolean;
}

/** The contents of a log after a reset. */
export interface LogStart {
  readonly base: LogBase;
  readonly entries: readonly Entry[];
  /** Entries that may have been acknowledged were lost. */
  readonly isLoss: boolean;
}

/** Undefined if they match. `state` is undefined if the caller has none to compare with. */
export function matchLogToState(index: EntryIndex, state: StatePosition | undefined): LogStart | undefined {
  const applied = state?.snapshot;
  const { base, genesis, lastIndex } = index;
  const isEmpty = lastIndex === 0 && genesis !== undefined; // of a store that has joined: it held genesis
  if (applied !== undefined) {
    if (!isEmpty && index.termAt(applied.index) === applied.term) return undefined;
    const isLoss = isEmpty || !(state?.installed === true && applied.index > base.index);
    return { base: applied, entries: [], isLoss };
  }
  const isBehind = state !== undefined && base.index > 0;
  if (genesis === undefined || !(isEmpty || isBehind)) return undefined;
  return { base: noBase, entries: [genesisEntry(genesis)], isLoss: true };
}

function genesisEntry(genesis: Genesis): Entry {
  return { index: asIndex(1), term: asTerm(1), time: 0, payload: { kind: 'genesis', genesis } };
}
