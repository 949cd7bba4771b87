// The public addresses that count as private for a route (src/model/network/private-hosts.ts).
//
// O1. The addresses of the nodes count, but not their public subnets, which a hosting provider shares among its customers.
// O2. The clients in a home have public IPv6 addresses. So the /64 of an interface counts if that has IPv4 addresses, and only private
//     ones. A rented server, whose /64 may be shared, has a public one.

import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { localAddresses } from '../../model/network/private-hosts.ts';
import type { NetworkTable } from '../table.ts';
import { addressMatcher } from './address-ranges.ts';

type Interfaces = NodeJS.Dict<readonly Pick<NetworkInterfaceInfo, 'address' | 'family'>[]>;

/** Providers change the prefix of a home without notice. */
const freshMs = 5_000;

export function ownRangesOf(interfaces: Interfaces, nodeAddresses: readonly string[]): readonly string[] {
  const isLocal = addressMatcher(localAddresses);
  const ofInterfaces = Object.values(interfaces).flatMap((all = []) => {
    const ipv4 = all.filter(({ family }) => family === 'IPv4');
    const isHome = ipv4.length > 0 && ipv4.every(({ address }) => isLocal(address));
    return all.map(({ address, family }) =>
      isHome && family === 'IPv6' && !isLocal(address) ? `${address}/64` : address,
    );
  });
  return [...nodeAddresses, ...ofInterfaces];
}

/** It reads the interfaces only when it is asked. Without `table`, other nodes do not count. */
export function ownNetworksMatcher(table?: NetworkTable): (address: string) => boolean {
  let isOwn = addressMatcher([]);
  let staleAtMs = -Infinity;
  return (address) => {
    if (performance.now() >= staleAtMs) {
      const nodes = table?.entries('node').map(([, node]) => node.address) ?? [];
      isOwn = addressMatcher(ownRangesOf(networkInterfaces(), nodes));
      staleAtMs = performance.now() + freshMs;
    }
    return isOwn(address);
  };
}
