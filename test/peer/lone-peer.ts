// A peer that founds a cluster of one, with parts in memory.

import { raftDefaults } from '../../raft/config.ts';
import { asPeerId } from '../../raft/types.ts';
import { supportedLevel } from '../../src/model/level.ts';
import type { PeerOptions } from '../../src/server/peer/peer-options.ts';
import { Peer } from '../../src/server/peer/peer.ts';
import type { Transport } from '../../src/server/peer/ports.ts';
import { compactionDefaults } from '../../src/server/peer/snapshots/compactor.ts';
import { createCommandCodec } from '../../src/server/storage/codec.ts';
import { MemoryStateStore } from '../storage/memory-state-store.ts';
import { MemorySeenRuns } from './memory-seen-runs.ts';
import { noPlaces } from './no-places.ts';

export const peerId = asPeerId('p1');

/** Fails loudly unless `options` has an `onFatal` of its own. */
export function openPeer(
  options: Pick<PeerOptions, 'log' | 'clock' | 'transport'> & Partial<PeerOptions>,
): Promise<Peer> {
  return Peer.open({
    clusterName: 'home',
    founders: [{ peerId, api: 'http://127.0.0.1:1', raft: '127.0.0.1:2' }],
    peerId,
    joins: false,
    version: '0',
    supportedLevel,
    raftConfig: raftDefaults,
    compaction: compactionDefaults,
    seenRuns: new MemorySeenRuns(),
    savedPlaces: noPlaces,
    mismatchFlag: { isSet: false, set: () => Promise.resolve() },
    stateStore: new MemoryStateStore(),
    codec: createCommandCodec(),
    seed: 1,
    requestId: () => 'id',
    hash: () => 'c1',
    logger: () => undefined,
    onFatal: (error) => {
      throw error;
    },
    ...options,
  });
}

/** Reaches nobody. Its end takes as long as a test likes. */
export class LoneTransport implements Transport {
  started: Parameters<Transport['start']>[0] | undefined;
  stops = 0;
  end: Promise<void> = Promise.resolve();

  async start(options: Parameters<Transport['start']>[0]): Promise<void> {
    this.started = options;
  }

  setPeers(): void {}

  send(): boolean {
    return false;
  }

  reconnect(): void {}

  stop(): Promise<void> {
    this.stops += 1;
    return this.end;
  }
}
