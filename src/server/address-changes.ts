// Keeps a running peer connected when its address or those of other peers change.
// Connects src/platform/discovery to the API, the transport and the peer.

import { asPeerId } from '../../raft/types.ts';
import { type Address, formatAddress, isLoopback } from '../lib/address.ts';
import { systemClock } from '../lib/clock.ts';
import { messageOf } from '../lib/errors.ts';
import { Discovery } from '../platform/discovery/discovery.ts';
import { followOwnPlace, type OwnPlace, type OwnPlaceOptions } from '../platform/discovery/own-place.ts';
import type { Peer } from './peer/peer.ts';
import type { TcpTransport } from './transport/tcp-transport.ts';

export interface MovingOptions extends Pick<OwnPlaceOptions, 'mayMove' | 'report'> {
  readonly id: string;
  readonly place: OwnPlace;
  /** `discovery` of cluster.toml. */
  readonly discovers: boolean;
  readonly clusterId: () => string | undefined;
  readonly peer: Peer;
  readonly transport: TcpTransport;
  /** Makes the API listen at one more address. */
  readonly listenAlsoAt: (address: Address) => Promise<void>;
  /** Called after this peer's address has changed. */
  readonly onMoved: (place: OwnPlace) => void;
}

/** Runs until the returned function is called; no listener is opened after that has resolved. */
export function keepInReach(options: MovingOptions): () => Promise<void> {
  const { id, peer, transport, report } = options;
  let { place } = options;
  const listen = (listening: Promise<void>): Promise<void> =>
    listening.catch((error: unknown) =>
      report({ error: messageOf(error) }, 'this peer cannot listen at its new address'),
    );
  const stopFollowing = followOwnPlace(place, options, async (moved) => {
    place = moved;
    options.onMoved(moved);
    await listen(options.listenAlsoAt(moved.apiAt));
    await listen(transport.listenAt(formatAddress(moved.raftAt)));
    peer.moveTo(moved);
  });
  const discovery = new Discovery({
    clusterId: options.clusterId,
    interfaces: () => [place.raftAt.host],
    self: () => ({ id, api: place.api, raft: formatAddress(place.raftAt) }),
    isSearching: () => peer.cluster().peers.some(({ version }) => version === null),
    onFound: ({ id: found, raft }) => transport.hint(asPeerId(found), raft),
    clock: systemClock,
    report,
  });
  // A cluster on loopback addresses needs no discovery.
  if (options.discovers && !isLoopback(place.raftAt.host)) discovery.start();
  return async () => {
    discovery.stop();
    await stopFollowing();
  };
}
