// Finds the peer of an installed machine after DHCP has changed its address. Files and contexts keep the address of the setup.

import { isIPv4 } from 'node:net';
import { apiAddress, isLoopback } from '../../lib/address.ts';
import { attachments, isNeighbour, isOnLan } from '../../platform/discovery/machine-addresses.ts';

/** Puts the current URL first if the machine has lost the address of `own`. Only with TLS, which proves that it is the same cluster. */
export function withMovedPeer(peers: readonly string[], own = ''): readonly string[] {
  const { host = '', port } = apiAddress(own) ?? {};
  if (!own.startsWith('https:') || !peers.includes(own) || !isIPv4(host) || isLoopback(host)) return peers;
  const all = attachments().filter(({ address }) => isIPv4(address));
  if (all.some(({ address }) => address === host)) return peers;
  const current = all.find((one) => isOnLan(one) && isNeighbour(one, host)) ?? all.find(isOnLan);
  return current === undefined ? peers : [...new Set([`https://${current.address}:${port}`, ...peers])];
}
