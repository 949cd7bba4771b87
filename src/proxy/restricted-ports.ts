// Keeps the proxy from being a way around the firewall of a node (src/model/network/restrictions.ts). Its connections to a container
// pass none of the rules for published ports, so it refuses every client that these might refuse.

import { isIPv4 } from 'node:net';
import { includesAddress } from '../model/network/address-spans.ts';
import { destinationOf } from '../model/network/port-places.ts';
import { restrictionsOf } from '../model/network/restrictions.ts';
import type { Ends } from '../platform/net/proxy-protocol.ts';
import { flowOf } from './flow.ts';
import { plainAddress } from './http/address-ranges.ts';
import type { Target } from './published-ports.ts';
import type { NetworkTable } from './table.ts';

export function admits(table: NetworkTable, { service, port }: Target, client: Ends): boolean {
  const facts = table.get('ports', 'all')?.nodes ?? {};
  const filtering = Object.keys(facts).filter((node) => facts[node]?.firewall !== undefined);
  const row = filtering.length === 0 ? undefined : table.get('service', service);
  const published = row?.ports.find(({ name }) => name === port);
  if (row === undefined || published === undefined) return true;
  const { isSingle, home, replicas, unready } = row;
  const running = [...replicas, unready ?? []].flat().map(({ node }) => node);
  // A client that waits for the container may get it on any node.
  const nodes = isSingle !== true ? [] : running.length > 0 ? running : filtering;
  const destination = destinationOf(service, published, { home, kept: table.get('kept', 'ports') });
  const restrictions = restrictionsOf((node) => facts[node], { service, home, nodes }, destination);
  if (restrictions.length === 0 || flowOf('opaque', service, client).origin !== 'outside') return true;
  const address = plainAddress(client.remoteAddress ?? '');
  return (
    isIPv4(address) &&
    restrictions.every(
      ({ denied, unknownRule }) => unknownRule === undefined && !includesAddress(denied, address),
    )
  );
}
