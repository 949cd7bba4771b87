// The addresses and CAs that a hub gives a member.

import { addressOfUrl, formatAddress } from '../../lib/address.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { federationLimits } from './limits.ts';
import type { Cluster, Contact } from './schema.ts';

/** The same on every peer, so that an election on the hub causes no write on its members. */
export function contactFor(hub: Pick<ControlPlane, 'view' | 'peerApis'>, spec: Cluster['spec']): Contact {
  const peers = hub.peerApis().map((url) => formatAddress(addressOfUrl(url)));
  return {
    addresses: spec.addresses ?? peers.toSorted().slice(0, federationLimits.addressesMax),
    authorities: hub.view.security.cluster?.authorities.map(({ certificate }) => certificate) ?? [],
  };
}
