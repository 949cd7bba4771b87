// The identity in a cluster certificate. It is not an address, so a machine keeps its certificate when its address changes.
//
// Each cluster has a random domain to which its CAs are constrained, so clusters that trust each other cannot impersonate each
// other's machines.

import { randomHex } from '../../lib/hash.ts';

export interface Identity {
  readonly role: 'peer' | 'agent';
  /** Of the peer, or of the node. */
  readonly name: string;
}

const suffix = '.orion.internal';

/** For a new cluster. */
export const newDomain = (): string => randomHex(8) + suffix;

/** The name in its certificate: `pi-1.peer.DOMAIN`. */
export const hostNameOf = ({ role, name }: Identity, domain: string): string => `${name}.${role}.${domain}`;

/** The inverse of {@link hostNameOf}; undefined for any other name. */
export function identityOf(hostName: string, domain: string): Identity | undefined {
  if (!hostName.endsWith(`.${domain}`)) return undefined;
  const [name, role, ...more] = hostName.slice(0, -domain.length - 1).split('.');
  if (name === undefined || name === '' || more.length > 0) return undefined;
  return role === 'peer' || role === 'agent' ? { role, name } : undefined;
}
