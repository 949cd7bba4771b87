// Keeps a running peer connected when its address or those of other peers change.
// Connects src/platform/discovery to the API, the transport and the peer.

import { asPeerId } from '../../raft/types.ts';
import { type Address, formatAddress, isLoopback, parseAddress } from '../lib/address.ts';
import { systemClock } from '../lib/clock.ts';
import { messageOf } from '../lib/errors.ts';
import { Discovery } from '../platform/discovery/discovery.ts';
import { followOwnPlace, type OwnPlace, type OwnPlaceOptions } from '../platform/discovery/own-place.ts';
import type { Peer } from './peer/peer.ts';
import type { TcpTransport } from './transport/tcp-transport.ts';

export interface MovingOptions extends Omit<OwnPlaceOptions, 'signal'> {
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
  // A listener outlasts the loss of its address, and works again when that returns.
  const listening = new Set([place.apiAt, place.raftAt].map(formatAddress));
  const listen = async (address: Address, open: (address: Address) => Promise<void>): Promise<void> => {
    try {
      if (!listening.has(formatAddress(address))) await open(address);
      listening.add(formatAddress(address));
    } catch (error) {
      report({ error: messageOf(error) }, 'this peer cannot listen at its new address');
    }
  };
  const peerHosts = (): readonly string[] =>
    peer.cluster().peers.flatMap((one) => (one.id === id ? [] : (parseAddress(one.raft)?.host ?? [])));
  // A cluster on loopback addresses needs no discovery.
  const discovers = options.discovers && !isLoopback(place.raftAt.host);
  const stopFollowing = followOwnPlace(place, { ...options, peerHosts }, async (moved) => {
    place = moved;
    options.onMoved(moved);
    await listen(moved.apiAt, options.listenAlsoAt);
    await listen(moved.raftAt, (address) => transport.listenAt(formatAddress(address)));
    peer.moveTo(moved);
    if (discovers) discovery.start(); // After a long outage, its next search would be a minute away.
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
  if (discovers) discovery.start();
  return async () => {
    await stopFollowing();
    discovery.stop();
  };
}
