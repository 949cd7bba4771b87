// What is known of a network that a file does not define, such as an external one.

import type { UsedSubnet } from '../../../model/network/lan-schema.ts';
import type { App } from './app.ts';

/** The engine of this machine knows best, then the nodes, and then the services that are on the network. */
export function knownSubnetOf(
  { name }: { readonly name: string },
  { engineSubnets, cluster }: App,
): UsedSubnet | undefined {
  const { nodeLans = [], lans = [] } = cluster?.stacks ?? {};
  const ofServices = lans.map(({ network, driver, mode, parent, subnet, gateway, ipv6 }) => ({
    name: network,
    driver,
    mode,
    parent,
    subnet,
    gateway,
    subnet6: ipv6?.subnet,
    gateway6: ipv6?.gateway,
  }));
  return [...engineSubnets, ...nodeLans.flatMap(({ networks }) => networks), ...ofServices].find(
    (one) => one.name === name,
  );
}
