// `orion cluster recover`: rebuilds a cluster from one surviving peer after most disks are permanently lost.
// Y1. Without `apply` nothing is changed: the command only shows what exists and what may be lost.
// Y2. The epoch is raised first, so no peer of the old cluster can take part in the new one.
// Y3. The whole log counts as committed: it contains every acknowledged write that reached this disk, and
//     possibly unacknowledged ones.
// Y4. A crash leaves a peer of either the old or the new cluster; running the same command again resumes.

import { membersOf, removedMax } from '../../../raft/membership.ts';
import { asPeerId, type Genesis, type StoreId } from '../../../raft/types.ts';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { loadCluster } from '../../platform/config/cluster.ts';
import type { RecoverOptions, Recovery } from '../../protocol/recovery.ts';
import { namesOf } from '../peer/membership/member-note.ts';
import type { RestoredLog } from '../peer/ports.ts';
import { chunksOf } from '../peer/snapshots/ports.ts';
import { type Storage, withStorage } from '../storage/open.ts';
import { bootstrapFrom } from './begin.ts';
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
  if (!options.apply) return { found, begun: undefined }; // Y1
  const open: OpenStorage = (work) => withStorage({ directory: options.dataDir, peerId }, work);
  const facts = { ...options, epoch: found.epoch + 1, self: listed, listed: config.peers };
  return { found, begun: await recoverStorage(open, facts) };
}

type OpenStorage = <Result>(work: (storage: Storage) => Promise<Result>) => Promise<Result>;

interface RecoveryFacts extends Pick<RecoverOptions, 'dataDir' | 'lost'> {
  readonly epoch: number;
  readonly self: ListedPeer;
  readonly listed: readonly ListedPeer[];
}

type ListedPeer = Readonly<Record<'id' | 'api' | 'raft', string>>;

/** The changes of {@link recover}, on any disk. */
export async function recoverStorage(open: OpenStorage, facts: RecoveryFacts): Promise<Recovery['begun']> {
  const { dataDir, lost, epoch, self, listed } = facts;
  const peerId = asPeerId(self.id);
  await open(async (storage) => {
    await storage.log.raiseEpoch(epoch); // Y2
    if (lost === undefined) return;
    await recordTakeover(storage, { dataDir, api: self.api, listed, lost });
  });
  return open(async (storage) => {
    const { identity, restored } = storage.log;
    const genesis = present(restored.genesis, 'who has a cluster has its genesis');
    const time = await replay(storage); // Y3
    if (storage.state.snapshot === undefined) await flushNothing(storage, genesis);
    const source = await storage.state.openSnapshot();
    try {
      const { index } = await bootstrapFrom(storage, {
        genesis,
        voter: { storeId: identity.storeId, peerId, api: self.api, raft: self.raft },
        removed: removedBy(restored, genesis, identity.storeId),
        found: { index: restored.lastIndex, term: restored.hardState.term, time },
        inherited: { hash: source.snapshot.hash, chunks: () => chunksOf(source) },
        audit: {
          path: lost === undefined ? 'orion cluster recover' : 'orion cluster takeover',
          message: `${peerId} began anew behind index ${restored.lastIndex}, in epoch ${epoch}.`,
          members: {
            before: namesOf(newestConfiguration(restored, genesis)),
            after: { learners: [], voters: [peerId] },
          },
        },
      });
      return { index, epoch };
    } finally {
      await source.close();
    }
  });
}

/** A state that never held an object was never flushed; this writes an empty one. */
function flushNothing({ log, state }: Storage, genesis: Genesis): Promise<void> {
  const { lastIndex: index, termRuns } = log.restored;
  const configuration = newestConfiguration(log.restored, genesis);
  const { term } = present(termRuns.at(-1), 'a log that holds genesis has a term');
  return state.flush({ snapshot: { index, term, time: 0, configuration }, rows: new Map() });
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
