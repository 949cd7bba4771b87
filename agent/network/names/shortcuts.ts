// Lets a user's proxy reach the programs of its own node from its address on their shared network, as under Compose, because they may
// trust that address. Its hosts file and its default route would lead it elsewhere. At `host.docker.internal`, it also
// reaches the containers on the network of another node. Pure.

import { isIPv4 } from 'node:net';
import { groupBy } from '../../../src/lib/group-by.ts';
import { routedAddressOf } from '../../../src/model/network/service-address.ts';
import { labelNames } from '../../runtimes/containers/container-body.ts';
import type { Listed } from '../../runtimes/containers/container-list.ts';
import type { KnownRows } from '../known-rows.ts';
import { innerPortOf } from './ambassador-plan.ts';
import { networksIn } from './container-rules.ts';

export const serviceOf = ({ Labels }: Pick<Listed, 'Labels'>): string => Labels[labelNames.service] ?? '';

/**
 * The body of a table for a proxy on `networks`. It covers the `replicas` of this node that are the only one of their service, and
 * ready. The numbers that stand for another port of a container keep their way.
 */
export function shortcutRules(
  networks: readonly string[],
  replicas: readonly Pick<Listed, 'Labels' | 'NetworkSettings'>[],
  { node, rows }: { readonly node: string; readonly rows: Pick<KnownRows, 'service' | 'ports'> },
  hostGateway: string | undefined,
): string {
  const rules = [...groupBy(replicas, serviceOf)].flatMap(([service, [only, second]]) => {
    const { ports = [], replicas: [ready, more] = [] } = rows.service(service) ?? {};
    const address = networks.map((name) => only && networksIn(only)[name]?.IPAddress).find(Boolean);
    if (!address || ready?.node !== node || (second ?? more ?? ready.proxyProtocol) !== undefined) return [];
    const inner = new Set(ports.map(innerPortOf));
    const others = ports
      .flatMap(({ port, aliases = [] }) => aliases.concat(port))
      .filter((one) => !inner.has(one));
    const except = others.length === 0 ? '' : `th dport != { ${[...new Set(others)].join(', ')} }`;
    return `ip daddr ${routedAddressOf(service)} meta l4proto { tcp, udp } ${except} dnat to ${address}`;
  });
  const { addresses = {}, nodes = {} } = (hostGateway && rows.ports) || {};
  // The first rule for a port counts.
  const listeners = [node, ...Object.keys(addresses)].flatMap((name) =>
    (isIPv4(addresses[name] ?? '') ? (nodes[name]?.listening ?? []) : []).map(
      ({ protocol, port }) =>
        `ip daddr ${hostGateway} ${protocol} dport ${port} ${name === node ? 'accept' : `dnat to ${addresses[name]}`}`,
    ),
  );
  return `
chain translate { type nat hook output priority -110
  ${[...rules.toSorted(), ...new Set(listeners)].join('\n  ')}
}
chain source { type nat hook postrouting priority 90; ct status dnat ip daddr != 127.0.0.0/8 masquerade; }`;
}

const routingTable = 247;

/**
 * Commands of ip(8) for the connections that a proxy opens to `hosts`, the addresses of its node, such as to Home Assistant on the node's
 * network. Its responses to clients there keep their way. Of several networks, Docker takes the first by name that leads outside.
 */
export function hostRoutes(
  networks: readonly string[],
  proxy: Pick<Listed, 'NetworkSettings'>,
  hosts: readonly string[],
): readonly string[] {
  const { IPAddress, Gateway } =
    networks
      .toSorted()
      .map((name) => networksIn(proxy)[name])
      .find((one) => one?.Gateway && one.IPAddress) ?? {};
  if (IPAddress === undefined) return [];
  return [
    `route replace default via ${Gateway} table ${routingTable}`,
    ...hosts.flatMap((host) =>
      ['0.0.0.0', IPAddress].map(
        (from) => `rule add pref ${routingTable} from ${from}/32 to ${host} lookup ${routingTable}`,
      ),
    ),
  ];
}
