// What the proxy on a replica's machine must know about the client of a connection (loopback.ts).

import { isLoopback } from '../lib/address.ts';
import { localAddresses } from '../model/network/private-hosts.ts';
import { addressOfService, routedAddressOf } from '../model/network/service-address.ts';
import { isStandIn, standInFor } from '../model/network/stand-ins.ts';
import type { Ends } from '../platform/net/proxy-protocol.ts';
import { addressMatcher, plainAddress } from './http/address-ranges.ts';
import { ownNetworksMatcher } from './http/own-networks.ts';

export interface Flow {
  /** `requests`: HTTP exchanges that end by themselves. `stream`: a WebSocket or an event stream. `opaque`: other TCP, or UDP. */
  readonly kind: 'requests' | 'stream' | 'opaque';
  /**
   * `cluster`: the client used the service's own address. It counts as local on every node, so that a move of either side changes
   * nothing. `machine`: it used a route or a published port over this machine's loopback.
   */
  readonly origin: 'cluster' | 'machine' | 'outside';
  /** The source address for a client from the internet at a published port (K4 of loopback.ts). Routes name it in a header. */
  readonly standIn?: string | undefined;
  readonly ends: Ends;
}

const isLocal = addressMatcher(localAddresses);
const isInOwnNetworks = ownNetworksMatcher();

/** `service` is undefined on the ports of routes. */
export function flowOf(kind: Flow['kind'], service: string | undefined, client: Ends): Flow {
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = client;
  const ends = { remoteAddress, remotePort, localAddress, localPort };
  if (service !== undefined && isHopTo(service, ends)) return { kind, origin: 'cluster', ends };
  const address = plainAddress(remoteAddress);
  if (isLoopback(address)) return { kind, origin: 'machine', ends };
  if (service === undefined || isLocal(address) || isInOwnNetworks(address))
    return { kind, origin: 'outside', ends };
  return { kind, origin: 'outside', standIn: standInFor(address), ends };
}

/**
 * Whether a connection comes from within the cluster (T3 of http/trusted-proxies.ts). The routed address accepts only local
 * clients (P6 of ports.ts).
 */
function isHopTo(service: string, { localAddress = '', remoteAddress = '' }: Ends): boolean {
  const destination = plainAddress(localAddress);
  if (destination === routedAddressOf(service)) return true;
  return destination === addressOfService(service) && isLoopback(plainAddress(remoteAddress));
}

/** Reads the flow that another machine's proxy has sent. */
export function relayedFlow(sent: unknown): Flow {
  const { kind, origin, standIn, ends } = (sent ?? {}) as Partial<Flow>;
  return {
    kind: kind === 'requests' || kind === 'stream' ? kind : 'opaque',
    origin: origin === 'cluster' ? origin : 'outside',
    ...(isStandIn(standIn) && { standIn }),
    ends: ends ?? {},
  };
}
