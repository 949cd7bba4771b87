// What the proxy on a replica's machine must know about the client of a connection (loopback.ts).

import { isLoopback } from '../lib/address.ts';
import { addressOfService, routedAddressOf } from '../model/network/service-address.ts';
import type { Ends } from '../platform/net/proxy-protocol.ts';
import { plainAddress } from './http/address-ranges.ts';

export interface Flow {
  /** `requests`: HTTP exchanges that end by themselves. `stream`: a WebSocket or an event stream. `opaque`: other TCP, or UDP. */
  readonly kind: 'requests' | 'stream' | 'opaque';
  /**
   * `cluster`: the client used the service's own address. It counts as local on every node, so that a move of either side changes
   * nothing. `machine`: it used a route or a published port over this machine's loopback.
   */
  readonly origin: 'cluster' | 'machine' | 'outside';
  readonly ends: Ends;
}

/** `service` is undefined on the ports of routes. */
export function flowOf(kind: Flow['kind'], service: string | undefined, client: Ends): Flow {
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = client;
  const ends = { remoteAddress, remotePort, localAddress, localPort };
  if (service !== undefined && isHopTo(service, ends)) return { kind, origin: 'cluster', ends };
  return { kind, origin: isLoopback(plainAddress(remoteAddress)) ? 'machine' : 'outside', ends };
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
  const { kind, origin, ends } = (sent ?? {}) as Partial<Flow>;
  return {
    kind: kind === 'requests' || kind === 'stream' ? kind : 'opaque',
    origin: origin === 'cluster' ? origin : 'outside',
    ends: ends ?? {},
  };
}
