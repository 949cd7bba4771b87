// `orion cluster recover`: rebuilds a cluster from one surviving peer after most disks are permanently lost.
// Y1. Without `apply` nothing is changed: the command only shows what exists and what may be lost.
// Y2. The epoch is raised first, so no peer of the old cluster can take part in the new one.
// Y3. The whole log counts as committed: it contains every acknowledged write that reached this disk, and
//     possibly unacknowledged ones.
// Y4. A crash leaves a peer of either the old or the new cluster; running the same command again resumes.
// Y5. Data below `oldestLevel` is migrated on the way (migrate.ts). The state on disk stays as it is until the new one replaces it
//     in one step, and a copy of the old directory is kept.

import { membersOf, removedMax } from '../../../raft/membership.ts';
import { asIndex, asPeerId, type Genesis, type StoreId } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { oldestLevel, supportedLevel } from '../../model/level.ts';
import { loadCluster } from '../../platform/config/cluster.ts';
import type { RecoverOptions, Recovery } from '../../protocol/recovery.ts';
import { toApplicable } from '../peer/applicable.ts';
import { namesOf } from '../peer/membership/member-note.ts';
import type { RestoredLog } from '../peer/ports.ts';
import { chunksOf } from '../peer/snapshots/ports.ts';
import { levelKey, type Row, type RowKey } from '../state/row.ts';
import type { Applicable } from '../state/state.ts';
import { peekAtLevel } from '../storage/older-data.ts';
import { type Storage, withStorage } from '../storage/open.ts';
import { bootstrapFrom } from './begin.ts';
import { type Inherited, inheritRows } from './carry-over.ts';
import { findKeptDirectory, keepDirectory } from './keep-directory.ts';
import { migrate, type Migrated } from './migrate.ts';
import { keepingOwner } from './owner.ts';
import { replay } from './replay.ts';
import { inspectSurvivor, newestConfiguration } from './survivor.ts';
import { recordTakeover } from './takeover-record.ts';

/**
 * Inspects the directory of a stopped peer and, with `apply`, makes it the only voter of its cluster. Throws
 * DIRECTORY_LOCKED while the peer runs, CONFIG_INVALID, NOT_FOUND for a directory without a cluster, or the
 * errors of opening it.
 */
export const recover = (options: RecoverOptions): Promise<Recovery> =>
  keepingOwner(options.dataDir, () => recoverDirectory(options));

async function recoverDirectory(options: RecoverOptions): Promise<Recovery> {
  const config = loadCluster(options.configFile, { joins: true, isEncrypted: true });
  const listed = config.peers.find(({ id }) => id === options.id);
  if (listed === undefined) {
    throw new OrionError('CONFIG_INVALID', `${options.configFile} has no [[peer]] "${options.id}"`);
  }
  const peerId = asPeerId(listed.id);
  const found = await inspectSurvivor(options.dataDir, listed.id);
  const { dataDir: directory } = options;
  const level = await peekAtLevel(directory);
  const isMigration = typeof level === 'number' && level < oldestLevel && options.lost === undefined;
  if (!options.apply) return { found, begun: undefined, ...(isMigration && { migration: {} }) }; // Y1
  const open: OpenStorage = (work) => withStorage({ directory, peerId, isMigration }, work);
  const facts = { ...options, epoch: found.epoch + 1, self: listed, listed: config.peers };
  if (!isMigration) {
    const kept = options.lost === undefined ? await findKeptDirectory(directory, found.lastIndex) : undefined;
    const begun = await recoverStorage(open, { ...facts, hasFiles: kept !== undefined });
    return { found, begun, ...(kept !== undefined && { migration: { kept } }) }; // Y4
  }
  const kept = await keepDirectory(directory, found.lastIndex);
  return open(async (storage) => {
    const { rows, stopped, time } = await migrateStorage(storage);
    await storage.log.raiseEpoch(facts.epoch); // Y2
    const inherited = { ...inheritRows(rows), hasFiles: true };
    const begun = await beginAlone(storage, facts, { inherited, time, stopped });
    return { found, begun, migration: { kept, stopped } };
  });
}

type OpenStorage = <Result>(work: (storage: Storage) => Promise<Result>) => Promise<Result>;

interface RecoveryFacts extends Pick<RecoverOptions, 'dataDir' | 'lost'> {
  readonly epoch: number;
  readonly self: ListedPeer;
  readonly listed: readonly ListedPeer[];
  /** See {@link Inherited}. */
  readonly hasFiles?: boolean;
}

type ListedPeer = Readonly<Record<'id' | 'api' | 'raft', string>>;

/** The changes of {@link recover} to current data, on any disk. */
export async function recoverStorage(open: OpenStorage, facts: RecoveryFacts): Promise<Recovery['begun']> {
  const { dataDir, lost, epoch, self, listed, hasFiles = false } = facts;
  await open(async (storage) => {
    await storage.log.raiseEpoch(epoch); // Y2
    if (lost === undefined) return;
    await recordTakeover(storage, { dataDir, api: self.api, listed, lost });
  });
  return open(async (storage) => {
    const time = await replay(storage); // Y3
    if (storage.state.snapshot === undefined) await flushNothing(storage);
    const source = await storage.state.openSnapshot();
    try {
      const inherited = { hash: source.snapshot.hash, chunks: () => chunksOf(source), hasFiles };
      return await beginAlone(storage, facts, { inherited, time, stopped: [] });
    } finally {
      await source.close();
    }
  });
}

/** Reads the state and the rest of the log, and migrates them in memory (Y3, Y5). `time`: of the last entry. */
async function migrateStorage({ log, state, codec }: Storage): Promise<Migrated & { readonly time: number }> {
  const { snapshot, rows } = await state.load();
  if (snapshot === undefined)
    throw new OrionError('LOG_CORRUPT', 'The state of this peer is damaged: recover from another one.');
  const { lastIndex, genesis } = log.restored;
  const [from, to] = [asIndex(snapshot.index + 1), asIndex(lastIndex + 1)];
  const tail: Applicable[] = [];
  let { configuration } = snapshot;
  for (const entry of from < to ? await log.read({ from, to, bytesMax: Infinity }) : []) {
    tail.push(toApplicable(entry, configuration, codec));
    if (entry.payload.kind === 'configuration')
      configuration = { ...entry.payload.membership, index: entry.index };
  }
  const { clusterId } = present(genesis, 'a state belongs to a cluster');
  return { ...migrate({ ...snapshot, clusterId, rows }, tail), time: (tail.at(-1) ?? snapshot).time };
}

/** `stopped`: the services that a migration has stopped. The audit record names them, in case the command's output is lost. */
async function beginAlone(
  storage: Storage,
  { lost, epoch, self }: RecoveryFacts,
  {
    inherited,
    time,
    stopped,
  }: { readonly inherited: Inherited; readonly time: number; readonly stopped: readonly string[] },
): Promise<Recovery['begun']> {
  const peerId = asPeerId(self.id);
  const { identity, restored } = storage.log;
  const genesis = present(restored.genesis, 'a survivor has a genesis');
  const stops = stopped.length === 0 ? '' : ` The migration stopped ${stopped.join(', ')}.`;
  const { index } = await bootstrapFrom(storage, {
    genesis,
    voter: { storeId: identity.storeId, peerId, api: self.api, raft: self.raft },
    removed: removedBy(restored, genesis, identity.storeId),
    found: { index: restored.lastIndex, term: restored.hardState.term, time },
    inherited,
    audit: {
      path: lost === undefined ? 'orion cluster recover' : 'orion cluster takeover',
      message: `${peerId} began anew behind index ${restored.lastIndex}, in epoch ${epoch}.${stops}`,
      members: {
        before: namesOf(newestConfiguration(restored, genesis)),
        after: { learners: [], voters: [peerId] },
      },
    },
  });
  return { index, epoch };
}

/** A peer that has lost its state, and has only a genesis without a level, begins with an empty state. */
function flushNothing({ log, state }: Storage): Promise<void> {
  const { lastIndex: index, termRuns, genesis } = log.restored;
  const configuration = newestConfiguration(log.restored, present(genesis, 'a survivor has a genesis'));
  const { term } = present(termRuns.at(-1), 'a log that holds genesis has a term');
  const rows = new Map<RowKey, Row>([[levelKey, { kind: 'Level', level: supportedLevel }]]);
  return state.flush({ snapshot: { index, term, time: 0, configuration }, rows });
}

/** Every store that was ever a member, except this one. */
function removedBy(restored: RestoredLog, genesis: Genesis, self: StoreId): readonly StoreId[] {
  const configuration = newestConfiguration(restored, genesis);
  const members = membersOf(configuration).map(({ storeId }) => storeId);
  const founders = genesis.founders.map(({ storeId }) => storeId);
  const all = new Set([...founders, ...configuration.removed, ...members]);
  all.delete(self);
  return [...all].slice(-removedMax);
}
