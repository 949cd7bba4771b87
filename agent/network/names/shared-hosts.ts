// The entries that shared networks add to the hosts file of a container.

import { routedAddressOf } from '../../../src/model/network/service-address.ts';
import type { SharedNetworks } from '../../../src/model/network/shared-network-schema.ts';
import { namesSeenBy } from '../../../src/model/network/shared-networks.ts';
import type { Hosts } from './hosts-file.ts';

export function sharedHosts(shared: SharedNetworks | undefined, service: string | undefined): Hosts {
  const names = shared === undefined || service === undefined ? [] : [...namesSeenBy(shared, service)];
  // `NAME.orion` keeps its meaning.
  const others = names.filter(([name]) => !name.endsWith('.orion'));
  return new Map(others.map(([name, owner]) => [name, routedAddressOf(owner)]));
}
