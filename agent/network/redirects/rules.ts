// The nftables rules with which the addresses of a service lead to its ready containers. Each container has its own.
//
// R1. A new connection to an address of a service goes to a ready container of that service, if the address has none. That also holds
//     for the address of a container that was replaced, which a client may have resolved long ago. Open connections stay.
// R2. Without a ready container, those that run take their place, as in Compose.
// R3. The containers of one service reach each other directly. They may have to form a cluster before they are ready.
// R4. The client translates the address. A container that is not ready also forwards TCP connections itself, for clients without rules:
//     hooks, containers that have just started, and those that orion does not run. Its health checks come from the node, and stay.

import type { Lease, NetworkRecord } from '../../runtimes/containers/address-book.ts';

/** From the best target to the worst. */
const conditions = ['ready', 'unready', 'stopping'] as const;
export type Condition = (typeof conditions)[number];

/** The services of a network that have had several addresses. */
export interface Redirection {
  readonly network: NetworkRecord;
  readonly services: readonly {
    readonly leases: readonly Lease[];
    /** The target of each address that has one. */
    readonly targets: ReadonlyMap<string, string>;
  }[];
}

/** `running`: by assignment. */
export function redirectionOf(network: NetworkRecord, running: ReadonlyMap<string, Condition>): Redirection {
  const byService = new Map<string, Lease[]>();
  for (const lease of network.leases) {
    const service = lease.replica?.service;
    if (service !== undefined) byService.set(service, [...(byService.get(service) ?? []), lease]);
  }
  const conditionOf = ({ assignmentId = '' }: Lease): Condition | undefined => running.get(assignmentId);
  const targetsOf = (leases: readonly Lease[]): ReadonlyMap<string, string> => {
    const best = conditions.find((condition) => leases.some((lease) => conditionOf(lease) === condition)); // R2
    const targets = leases.filter((lease) => best !== undefined && conditionOf(lease) === best);
    // On another network, the engine may have given an unused address to any container.
    const others = leases.filter(
      (lease) => !targets.includes(lease) && (network.isOwn || conditionOf(lease) !== undefined),
    );
    return new Map(
      others.flatMap(({ address, replica }, at) => {
        const target =
          targets.find((one) => one.replica?.index === replica?.index) ?? targets[at % targets.length];
        return target === undefined ? [] : [[address, target.address] as const];
      }),
    );
  };
  const several = [...byService.values()].filter((leases) => leases.length > 1);
  return { network, services: several.map((leases) => ({ leases, targets: targetsOf(leases) })) };
}

export interface Rules {
  readonly script: string;
  /** Whether the container also forwards TCP connections itself, for clients without rules (R4). */
  readonly forwards: boolean;
}

/** Undefined if the container needs none: it has none yet, and no service on its networks has had several addresses. */
export function rulesFor(
  assignmentId: string,
  redirections: readonly Redirection[],
  hasRules: boolean,
): Rules | undefined {
  const isOwn = (lease: Lease): boolean => lease.assignmentId === assignmentId;
  const joined = redirections.filter(
    ({ network, services }) => services.length > 0 && network.leases.some(isOwn),
  );
  if (joined.length === 0 && !hasRules) return undefined;
  const outgoing: string[] = [];
  const incoming: string[] = [];
  const forwarded: string[] = [];
  for (const { network, services } of joined) {
    for (const { leases, targets } of services) {
      const own = leases.find(isOwn)?.address;
      if (own === undefined) outgoing.push(...[...targets].map(([from, to]) => `${from} : ${to}`));
      const target = own && targets.get(own);
      if (target === undefined) continue;
      const direct = [network.gateway, ...leases.map(({ address }) => address)].join(', '); // R3, R4
      incoming.push(
        `ip saddr ${network.subnet} ip saddr != { ${direct} } ip daddr ${own} ${isNew} dnat to ${target}`,
      );
      forwarded.push(`ct status dnat ip daddr ${target} masquerade`);
    }
  }
  // The table stays when it is empty: without a NAT rule, the kernel would stop translating the open connections.
  const script = `table ip orion_replicas
delete table ip orion_replicas
table ip orion_replicas {
  map targets { type ipv4_addr : ipv4_addr; ${outgoing.length > 0 ? `elements = { ${outgoing.join(', ')} };` : ''} }
  chain output {
    type nat hook output priority -110
    ${isNew} dnat to ip daddr map @targets
    meta l4proto != tcp dnat to ip daddr map @targets
  }
  chain prerouting {
    type nat hook prerouting priority -110
    ${incoming.join('\n    ')}
  }
  chain postrouting {
    type nat hook postrouting priority 90
    ${forwarded.join('\n    ')}
  }
}
`;
  return { script, forwards: incoming.length > 0 };
}

/** Not `ct state new`, which also matches a connection that was opened before the first rules were loaded. */
const isNew = 'tcp flags & (syn | ack) == syn';
