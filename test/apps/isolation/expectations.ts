// Who reaches whom: under Compose, and under strict isolation. It uses no code of orion, and real Compose confirms the first part.

import { isDocker } from '../engine-name.ts';
import { containerNameOf, isInternal, type Layout, type Member, serviceOf, sharedBy } from './layout.ts';

/** The servers outside of containers: on another machine, and on each node. */
export const machines = { outside: 'outside', node: 'node' } as const;

/** All other ways are the names of Compose. */
export const ways = {
  address: 'an address',
  linkLocal: 'a link-local address',
  serviceName: 'NAME.orion',
  serviceAddress: 'the address of the service',
  nodePort: 'a port of orion on a node',
} as const;

export interface Contact {
  readonly client: string;
  readonly server: string;
  readonly way: string;
  readonly protocol: string;
}

export interface Expectation {
  readonly required: readonly Contact[];
  readonly permits: (contact: Contact) => boolean;
}

export const textOf = ({ client, server, way, protocol }: Contact): string =>
  `${client} reaches ${server} by ${way} over ${protocol}`;

/** Docker turns IPv6 off on a network without `enable_ipv6`. */
const directWays = isDocker ? [ways.address] : [ways.address, ways.linkLocal];

/** The names of `server` on its networks among `networks`. */
export const namesOf = (server: Member, networks = server.networks): readonly string[] =>
  networks.flatMap((network) => [
    server.title,
    containerNameOf(server),
    ...(server.alias !== undefined && network === server.networks[0] ? [server.alias] : []),
  ]);

const meet = (a: Member, b: Member): boolean => sharedBy(a, b).length > 0;

/**
 * The reference is weaker than its files in two ways, which orion must not be: an internal network reaches its node, and Podman 4.3
 * routes between all bridges.
 */
export const underCompose = (layout: Layout): Expectation =>
  expectationOf(layout, {
    waysTo: (client, server) =>
      meet(client, server) ? [...namesOf(server, sharedBy(client, server)), ...directWays] : [],
    tolerates: ({ server, way }) => server === machines.node || (!isDocker && way === ways.address),
  });

/** It differs from Compose in `NAME.orion`, and in that apps find each other only by name, since they may be on different nodes. */
export function underOrion(layout: Layout): Expectation {
  const isOpenTo = (client: Member, server: Member): boolean => server.isOpen === true && !isInternal(client);
  return expectationOf(layout, {
    waysTo(client, server) {
      const byService = server.lacksExpose ? [] : [ways.serviceName, ways.serviceAddress];
      if (!meet(client, server)) return isOpenTo(client, server) ? byService : [];
      const direct = client.project === server.project ? directWays : [];
      return [...namesOf(server, sharedBy(client, server)), ...byService, ...direct];
    },
    tolerates: () => false,
  });
}

interface Rules {
  /** Those that must work. */
  readonly waysTo: (client: Member, server: Member) => readonly string[];
  readonly tolerates: (contact: Contact) => boolean;
}

/** Containers that share a network may reach each other in any way. */
function expectationOf(layout: Layout, { waysTo, tolerates }: Rules): Expectation {
  const contactsOf = (client: Member, server: string, all: readonly string[]): Contact[] =>
    [...new Set(all)].flatMap((way) =>
      ['tcp', 'udp'].map((protocol) => ({ client: serviceOf(client), server, way, protocol })),
    );
  const required = layout.flatMap((client) => [
    ...layout.flatMap((server) =>
      server === client ? [] : contactsOf(client, serviceOf(server), waysTo(client, server)),
    ),
    ...Object.values(machines).flatMap((server) =>
      contactsOf(client, server, isInternal(client) ? [] : [ways.address]),
    ),
  ]);
  const pairs = layout.flatMap((client) =>
    layout
      .flatMap((server) => (meet(client, server) ? serviceOf(server) : []))
      .concat(isInternal(client) ? [] : Object.values(machines))
      .map((server) => `${serviceOf(client)} ${server}`),
  );
  const permitted = new Set([...pairs, ...required.map(textOf)]);
  return {
    required,
    permits: (contact) =>
      permitted.has(`${contact.client} ${contact.server}`) ||
      permitted.has(textOf(contact)) ||
      tolerates(contact),
  };
}
