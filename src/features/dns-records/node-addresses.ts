// Selects the addresses for the hosts of routes: those of the nodes that serve them.

import { BlockList, isIP } from 'node:net';
import type { DnsZone } from '../../model/network/dns-zones.ts';
import type { Node } from '../../model/objects.ts';

export interface Addresses {
  readonly A: readonly string[];
  readonly AAAA: readonly string[];
}

type Choice = Extract<DnsZone, { readonly options: object }>['options']['addresses'];

/** A proxy serves routes to other machines only if it has a port. */
type ServingNode = { readonly status: Pick<Node['status'], 'state' | 'leaving' | 'address' | 'proxy'> };

const listOf = (networks: readonly (readonly [string, number, 'ipv4' | 'ipv6'])[]): BlockList => {
  const list = new BlockList();
  for (const [network, prefix, family] of networks) list.addSubnet(network, prefix, family);
  return list;
};

/** Addresses that other machines cannot use. */
const own = listOf([
  ['0.0.0.0', 8, 'ipv4'],
  ['127.0.0.0', 8, 'ipv4'],
  ['169.254.0.0', 16, 'ipv4'],
  ['::', 127, 'ipv6'],
  ['fe80::', 10, 'ipv6'],
]);

const reserved = listOf([
  ['10.0.0.0', 8, 'ipv4'],
  ['100.64.0.0', 10, 'ipv4'],
  ['172.16.0.0', 12, 'ipv4'],
  ['192.168.0.0', 16, 'ipv4'],
  ['fc00::', 7, 'ipv6'],
]);

const isIn = (list: BlockList, address: string): boolean =>
  list.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4');

/** Undefined if no serving node has such an address; the records are then left unchanged. */
export function addressesFor(choice: Choice, nodes: Iterable<ServingNode>): Addresses | undefined {
  if (Array.isArray(choice)) return byType(choice);
  const usable = [...nodes].flatMap(({ status: { state, leaving, proxy, address } }) =>
    state !== 'down' && leaving !== true && proxy?.port !== undefined && isIP(address) !== 0 ? [address] : [],
  );
  const reachable = usable.filter((address) => !isIn(own, address));
  const privateOnes = reachable.filter((address) => isIn(reserved, address));
  const publicOnes = reachable.filter((address) => !isIn(reserved, address));
  const chosen =
    choice === 'private' || (choice === undefined && publicOnes.length === 0) ? privateOnes : publicOnes;
  return chosen.length === 0 ? undefined : byType(chosen);
}

/** Without duplicates, in a stable order. */
function byType(addresses: readonly string[]): Addresses {
  const sorted = [...new Set(addresses)].toSorted();
  return {
    A: sorted.filter((address) => isIP(address) === 4),
    AAAA: sorted.filter((address) => isIP(address) === 6),
  };
}
