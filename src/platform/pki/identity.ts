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

/** The proxy of a node. It has a key of its own, and is a member as long as the node's agent is. */
export interface ProxyIdentity {
  readonly role: 'proxy';
  /** Of the node. */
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

/**
 * The names in a proxy's certificate. The second marks it as such, and has the hash of the agent's key, in two labels because of their
 * maximum length.
 */
export const proxyNamesOf = (node: string, agentKey: string, domain: string): readonly string[] => [
  hostNameOf({ role: 'agent', name: node }, domain),
  `${agentKey.slice(0, 32)}.${agentKey.slice(32)}.proxy.${domain}`,
];

/** The agent's key in the second of {@link proxyNamesOf}; undefined for any other name. */
export function agentKeyIn(hostName: string, domain: string): string | undefined {
  const end = `.proxy.${domain}`;
  return hostName.endsWith(end) ? hostName.slice(0, -end.length).replace('.', '') : undefined;
}
