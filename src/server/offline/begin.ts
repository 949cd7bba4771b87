// Bootstraps a single-voter cluster from a state, for both restore and recover. Other peers join through
// `orion cluster add`, as learners that install a snapshot.
// O1. Each step is repeatable: a crash leaves the old log and state, or an install that the next open
//     completes (storage, R10).
// O2. Versions resume far above every index ever returned (`versionJump`), so none is reused for something
//     else.

import type { Entry, Genesis, Member, Snapshot, StoreId, Term } from '../../../raft/types.ts';
import { asIndex, asOperation, asTerm } from '../../../raft/types.ts';
import { assert } from '../../lib/assert.ts';
import { randomId } from '../../lib/hash.ts';
import { type CommandBody, commandSchemaVersion } from '../../model/command.ts';
import type { OperationRow } from '../../model/records.ts';
import { version } from '../../model/version.ts';
import { timestamp } from '../state/timestamp.ts';
import type { Storage } from '../storage/open.ts';
import { carryOver, type Inherited } from './carry-over.ts';

/** The gap between the highest index found and the first index of the new log. */
export const versionJump = 2 ** 32;

export interface Beginning {
  readonly genesis: Genesis;
  /** The one voter: this disk. */
  readonly voter: Member;
  /** Stores that will never belong to the cluster again. */
  readonly removed: readonly StoreId[];
  /** The highest index and term found, and the time of the last entry. */
  readonly found: { readonly index: number; readonly term: number; readonly time: number };
  readonly inherited: Inherited;
  /** The audit record: the command, and what it did. */
  readonly audit: Required<Pick<OperationRow, 'path' | 'message'>> & Pick<OperationRow, 'members'>;
}

/**
 * Installs the inherited rows as the state of `storage`, and restarts its log after them. Returns that
 * snapshot. Throws MALFORMED, with nothing switched, if the rows do not match their hash.
 */
export async function bootstrapFrom(storage: Storage, beginning: Beginning): Promise<Snapshot> {
  const { log, state } = storage;
  const { found, voter, removed } = beginning;
  assert(voter.storeId === log.identity.storeId, 'the voter is this disk');
  const index = asIndex(found.index + versionJump);
  const term = asTerm(found.term + 1);
  const { hash, chunks } = await carryOver(beginning.inherited, {
    index,
    time: found.time,
    by: operationOf(beginning, index),
  });
  const snapshot: Snapshot = {
    index,
    term,
    time: found.time,
    configuration: { index, voters: [voter], outgoing: [], learners: [], removed },
    hash,
  };
  const sink = await state.stage(snapshot);
  try {
    for await (const chunk of chunks) if (chunk.number >= sink.received) await sink.write(chunk);
    await sink.finish();
  } finally {
    await sink.close();
  }
  if (log.restored.lastIndex === 0) await writeGenesis(storage, beginning.genesis, term);
  await state.install(snapshot);
  await log.persist({
    operation: asOperation(2),
    hardState: { term, vote: undefined },
    truncateFrom: undefined,
    entries: [],
    install: snapshot,
    mended: true,
  });
  await storage.mismatchFlag.set(false); // Last, because the flag refers to the old state. No other peer is left to differ from.
  return snapshot;
}

/** Appends commands to a log that ends with `base`. After {@link bootstrapFrom}, the peer applies them before it serves a client or an agent. */
export function appendCommands(
  { log, codec }: Storage,
  base: Pick<Snapshot, 'index' | 'term' | 'time'>,
  bodies: readonly CommandBody[],
): Promise<void> {
  const { term } = base;
  const time = Math.max(base.time, Date.now());
  const entries = bodies.map((body, at): Entry => {
    const data = codec.encode({ ...body, requestId: randomId(), schema: commandSchemaVersion });
    return { index: asIndex(base.index + 1 + at), term, time, payload: { kind: 'command', data } };
  });
  return log.persist({
    operation: asOperation(3),
    hardState: { term, vote: undefined },
    truncateFrom: undefined,
    entries,
    install: undefined,
    mended: false,
  });
}

/** The audit record, in the form of a user's write that was requested locally. */
function operationOf({ audit, found }: Beginning, index: number): OperationRow {
  return {
    actor: 'anonymous',
    agent: `orion/${version}`,
    code: 'OK',
    from: '127.0.0.1',
    id: randomId(),
    index,
    kind: 'Operation',
    method: 'OFFLINE',
    status: 200,
    time: timestamp(Math.max(found.time, Date.now())),
    ...audit,
  };
}

/** Genesis comes before any other entry, and is then kept with the base. */
async function writeGenesis({ log }: Storage, genesis: Genesis, term: Term): Promise<void> {
  await log.joinCluster(genesis.clusterId);
  await log.persist({
    operation: asOperation(1),
    hardState: { term, vote: undefined },
    truncateFrom: undefined,
    entries: [{ index: asIndex(1), term: asTerm(1), time: 0, payload: { kind: 'genesis', genesis } }],
    install: undefined,
    mended: false,
  });
}
