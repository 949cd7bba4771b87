// Keeps the proxy from being a way around the firewall of a node (src/model/network/restrictions.ts). Its connections to a container
// pass none of the rules for published ports, so it refuses every client that these might refuse.

import { isIPv4 } from 'node:net';
import { includesAddress } from '../model/network/address-spans.ts';
import type { Restriction } from '../model/network/firewall-rules.ts';
import { destinationOf } from '../model/network/port-places.ts';
import { restrictionsOf } from '../model/network/restrictions.ts';
import type { Ends } from '../platform/net/proxy-protocol.ts';
import { flowOf } from './flow.ts';
import { plainAddress } from './http/address-ranges.ts';
import type { Target } from './published-ports.ts';
import type { NetworkTable } from './table.ts';

/** `own`: the nodes of this machine. */
export function admits(table: NetworkTable, own: readonly string[], target: Target, client: Ends): boolean {
  // A client of a kept address has called the node to which that belongs.
  const called = (table.get('addresses', 'kept')?.kept ?? [])
    .filter(({ alias }) => alias === plainAddress(client.localAddress ?? ''))
    .map(({ node }) => node);
  const restrictions = restrictionsFor(table, { own, called }, target);
  if (restrictions.length === 0 || flowOf('opaque', target.service, client).origin !== 'outside') return true;
  const address = plainAddress(client.remoteAddress ?? '');
  return (
    isIPv4(address) &&
    restrictions.every(
      ({ denied, unknownRules }) => unknownRules.length === 0 && !includesAddress(denied, address),
    )
  );
}

function restrictionsFor(
  table: NetworkTable,
  { own, called }: Readonly<Record<'own' | 'called', readonly string[]>>,
  { service, port }: Target,
): readonly Pick<Restriction, 'denied' | 'unknownRules'>[] {
  const facts = table.get('ports', 'all')?.nodes ?? {};
  const filtering = Object.keys(facts).filter((node) => facts[node]?.firewall !== undefined);
  const row = filtering.length === 0 ? undefined : table.get('service', service);
  const published = row?.ports.find(({ name }) => name === port);
  if (row === undefined || published === undefined) return [];
  const { isSingle = false, home, replicas, unready } = row;
  const running = [...replicas, unready ?? []].flat().map(({ node }) => node);
  const isContainer = isSingle || published.target !== undefined;
  // A client that waits for a container may get it on any node.
  const nodes = !isContainer ? [] : running.length > 0 ? [...own, ...called, ...running] : filtering;
  const destination = destinationOf(service, published, { home, kept: table.get('kept', 'ports') });
  return restrictionsOf((node) => facts[node], { service, home, nodes }, destination).flatMap((one) => {
    if (own.includes(one.node) && facts[one.node]?.firewall?.chain === 'INPUT') return []; // The client has passed it.
    if (isSingle || one.node === home) return one;
    const denied = one.deniedAsStrangers; // W5
    return denied.length > 0 ? { denied, unknownRules: [] } : [];
  });
}
