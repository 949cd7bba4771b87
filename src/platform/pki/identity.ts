// Who a certificate of the cluster belongs to. Its name is no address: a box keeps its certificate when its address changes.
//
// Each cluster has a domain of its own, drawn at random, to which the certificates of its authorities are constrained: clusters that trust
// each other cannot name each other's machines.

import { randomHex } from '../../lib/hash.ts';

export interface Identity {
  readonly role: 'peer' | 'agent';
  /** Of the peer, or of the node. */
  readonly name: string;
}

const suffix = '.orion.internal';

/** For a new cluster. */
export const newDomain = (): string => randomHex(8) + suffix;

/** What its certificate names it: `pi-1.peer.DOMAIN`. */
export const hostNameOf = ({ role, name }: Identity, domain: string): string => `${name}.${role}.${domain}`;

/** Whom a name of a certificate stands for; undefined for a name of anything else. */
export function identityOf(hostName: string, domain: string): Identity | undefined {
  if (!hostName.endsWith(`.${domain}`)) return undefined;
  const [name, role, ...more] = hostName.slice(0, -domain.length - 1).split('.');
  if (name === undefined || name === '' || more.length > 0) return undefined;
  return role === 'peer' || role === 'agent' ? { role, name } : undefined;
}
