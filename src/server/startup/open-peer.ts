// Builds the Raft peer and its transport. Neither communicates before `peer.start()`.

import { randomUUID } from 'node:crypto';
import { raftDefaults } from '../../../raft/config.ts';
import { asPeerId } from '../../../raft/types.ts';
import { formatAddress } from '../../lib/address.ts';
import { systemClock } from '../../lib/clock.ts';
import { hash128 } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import { supportedLevel } from '../../model/level.ts';
import type { OwnPlace } from '../../platform/discovery/own-place.ts';
import { Peer } from '../peer/peer.ts';
import { compactionDefaults } from '../peer/snapshots/compactor.ts';
import { isStranger } from '../security/peer-keys.ts';
import { createTcpTransport } from '../transport/tcp-transport.ts';
import type { PeerStorage, Site } from './site.ts';

export interface OpenedPeer {
  readonly peer: Peer;
  readonly transport: ReturnType<typeof createTcpTransport>;
}

export async function openPeer(
  site: Site,
  storage: PeerStorage,
  place: OwnPlace,
  onFatal: (error: unknown) => void,
): Promise<OpenedPeer> {
  const { config, listed, peerId, version, seed, random, resolver, ports, log } = site;
  const transport = createTcpTransport({
    listen: formatAddress(place.raftAt),
    peerId,
    clock: systemClock,
    random: () => random.fraction(),
    lookup: resolver.lookup,
    security: ports,
    isStranger: (name, key) => isStranger(peer, name, key),
    log,
  });
  const peer: Peer = await Peer.open({
    clusterName: config.name,
    founders: config.peers.map((one) => {
      const { api, raft } = one === listed ? place : one;
      return { peerId: asPeerId(one.id), api, raft };
    }),
    peerId,
    joins: site.join.length > 0,
    version,
    supportedLevel,
    raftConfig: {
      ...raftDefaults,
      tickMs: limits.tickMs,
      applyingMax: limits.applyPortionEntries,
      priority: listed.priority,
    },
    compaction: compactionDefaults,
    log: storage.log,
    seenRuns: storage.seenRuns,
    savedPlaces: storage.savedPlaces,
    stateStore: storage.state,
    mismatchFlag: storage.mismatchFlag,
    codec: storage.codec,
    transport,
    clock: systemClock,
    seed,
    requestId: () => randomUUID(),
    hash: hash128,
    logger: log,
    onFatal,
  });
  return { peer, transport };
}
