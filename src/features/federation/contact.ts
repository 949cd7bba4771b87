// The addresses and CAs that a hub gives a member.

import { X509Certificate } from 'node:crypto';
import { addressOfUrl, formatAddress } from '../../lib/address.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import type { View } from '../../server/state/view.ts';
import { federationLimits } from './limits.ts';
import { type Cluster, type Contact, contactSchema } from './schema.ts';

/** A member stores a contact, and parses its CAs at every dial. */
export const receivedContactSchema = contactSchema.refine(({ authorities }) => authorities.every(isCa));

function isCa(pem: string): boolean {
  try {
    return /^[\n -~]+$/.test(pem) && new X509Certificate(pem).ca;
  } catch {
    return false;
  }
}

/** The same on every peer, so that an election on the hub causes no write on its members. */
export function contactFor(hub: Pick<ControlPlane, 'peerApis'>, view: View, spec: Cluster['spec']): Contact {
  const peers = hub.peerApis().map((url) => formatAddress(addressOfUrl(url)));
  return {
    addresses: spec.addresses ?? peers.toSorted().slice(0, federationLimits.addressesMax),
    authorities: view.security.cluster?.authorities.map(({ certificate }) => certificate) ?? [],
  };
}
