// Where a machine serves the published ports of services, for its proxy and its kernel alike. A port that it keeps for an app leads
// only there (H1 of hosts.ts).

import { addressesOverlap } from './listening-address.ts';
import type { NetworkRowOf } from './network-rows.ts';

export type KeptPort = NetworkRowOf['kept']['ports'][number];
export type PortRow = NetworkRowOf['service']['ports'][number];

/** A port or a range, at one address or at all. */
export type PortPlace = Pick<KeptPort, 'port' | 'address' | 'count'>;

/** `nodes`: those of one machine. */
export const keptPortsOn = (
  row: NetworkRowOf['kept'] | undefined,
  nodes: readonly (string | undefined)[],
): readonly KeptPort[] => (row?.ports ?? []).filter(({ node }) => nodes.includes(node));

/** Whether a listener would be in the way of one of them. */
export const isKept = (
  kept: readonly KeptPort[],
  { protocol, port, address, count = 1 }: PortPlace & Pick<KeptPort, 'protocol'>,
): boolean =>
  kept.some(
    (one) =>
      one.protocol === protocol &&
      one.port < port + count &&
      port < one.port + (one.count ?? 1) &&
      addressesOverlap(one.address, address),
  );

/** `kept`: by that machine. */
export function placesOf(service: string, row: PortRow, kept: readonly KeptPort[]): readonly PortPlace[] {
  const { name, protocol, publish, only, count } = row;
  const published = only ?? (publish === undefined ? [] : { port: publish });
  return [
    ...[published].flat().filter((one) => !isKept(kept, { protocol, ...one, count })),
    ...kept.filter(({ target }) => target?.service === service && target.port === name),
  ];
}

/** The places of a port at one address of a node. */
export const placesAt = (
  { node, address }: { readonly node: string; readonly address: string },
  service: string,
  row: PortRow,
  kept: NetworkRowOf['kept'] | undefined,
): readonly PortPlace[] =>
  placesOf(service, row, keptPortsOn(kept, [node])).filter((one) => addressesOverlap(one.address, address));

/** How the firewalls of nodes see a published port (restrictions.ts). `home`: the node on which its app was adopted. */
export function destinationOf(
  service: string,
  row: PortRow,
  { home, kept }: { readonly home: string | undefined; readonly kept: NetworkRowOf['kept'] | undefined },
): { protocol: PortRow['protocol']; port: number; target: number; count?: number; homePort?: number } {
  const { protocol, publish, only, count } = row;
  const port = publish ?? only?.port ?? row.port;
  const homePort = placesOf(service, row, keptPortsOn(kept, [home])).at(-1)?.port ?? port;
  return { protocol, port, target: row.target ?? port, ...(count !== undefined && { count }), homePort };
}
