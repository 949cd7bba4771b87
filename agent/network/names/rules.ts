// The nftables rules that lead the ports of `NAME.orion` to the proxy.
//
// R1. The proxy cannot listen on a service's own number, such as 5432: a program of the node that listens there on all addresses would
//     exclude it, or be excluded. So the kernel translates that number to the one on which the proxy listens.
// R2. Other ports are refused. They would reach the programs of the node, or the ports that an engine publishes.
// R3. Only packets from this machine, the bridges of its containers and its ambassadors are accepted. They then get their destination
//     as their source, and the proxy accepts no other. So the addresses are closed while these rules are missing.

import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import {
  addressOfService,
  containerBridges,
  routedAddressOf,
  routedRange,
} from '../../../src/model/network/service-address.ts';
import { isFromAmbassador } from '../published/marks.ts';

/** By service. */
export type ServicePorts = ReadonlyMap<string, NetworkRowOf['service']['ports']>;

/** R2. Nothing listens on this TCP port. */
const closedPort = 1;

/** The body of a table. Engines translate addresses at priority -100, and the first translation wins. */
export function rulesOf(services: ServicePorts, bridges: readonly string[] = []): string {
  const hooks = ['prerouting', 'output'].map(
    (hook) => `
chain translate_${hook} { type nat hook ${hook} priority -120; jump translate; }
chain refuse_${hook} { type nat hook ${hook} priority -110; ip daddr ${routedRange} jump refuse; }`,
  );
  return `
${mapOf(services, 'tcp')}
${mapOf(services, 'udp')}
chain translate {
  meta l4proto tcp dnat to ip daddr : ip daddr . tcp dport map @tcp_ports
  meta l4proto udp dnat to ip daddr : ip daddr . udp dport map @udp_ports
}
chain refuse {
  meta l4proto tcp dnat to :${closedPort}
  meta l4proto udp drop
}
${hooks.join('')}
chain guard {
  type filter hook prerouting priority -300
  ip daddr != ${routedRange} return
  ${isFromAmbassador} return
  ${['lo', ...containerBridges, ...bridges].map((name) => `iifname "${name}" return`).join('\n  ')}
  drop
}
chain source { type nat hook input priority 90; ip daddr ${routedRange} snat to ip daddr; }
`;
}

/** R1. It includes the loopback address of each service, which is what the node's DNS server returns. */
function mapOf(services: ServicePorts, protocol: 'tcp' | 'udp'): string {
  const elements = new Map<string, number>();
  for (const [service, all] of services) {
    const ports = all.filter((port) => port.protocol === protocol);
    // A number on which the proxy listens keeps its meaning: `ORION_URL_*` has it.
    const numbers = [
      ...ports.map(({ port }) => [port, port] as const),
      ...ports.flatMap(({ port, aliases = [] }) => aliases.map((alias) => [alias, port] as const)),
    ];
    for (const address of [routedAddressOf(service), addressOfService(service)]) {
      for (const [from, to] of numbers) {
        const key = `${address} . ${from}`;
        if (!elements.has(key)) elements.set(key, to);
      }
    }
  }
  const list = [...elements].map(([key, to]) => `${key} : ${to}`).join(',\n');
  return `map ${protocol}_ports { type ipv4_addr . inet_service : inet_service; ${list && `elements = { ${list} };`} }`;
}
