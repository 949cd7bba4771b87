// Resolves route hosts in zones that the cluster serves (provider `local` of the setting orion-dns). Every node serves them.

import type { Answer } from 'dns-packet';
import { isIPv4, isIPv6 } from 'node:net';
import type { NetworkTable } from '../table.ts';
import { type Question, rcodes, type Reply } from './messages.ts';

const types = { a: 1, aaaa: 28 } as const;

/** Undefined if no route in such a zone has this host; the query is then forwarded. */
export function resolveHost(
  { name, type }: Question,
  table: Pick<NetworkTable, 'entries'>,
): Reply | undefined {
  const [zone] = table
    .entries('zone')
    .filter(([domain]) => name === domain || name.endsWith(`.${domain}`))
    .toSorted(([a], [b]) => b.length - a.length);
  if (zone === undefined) return undefined;
  const anyBelow = `*.${name.slice(name.indexOf('.') + 1)}`;
  const isServed = table.entries('route').some(([, { host }]) => host === name || host === anyBelow);
  if (!isServed) return undefined;
  const nodes = table.entries('node').map(([, { address }]) => address);
  const addresses = nodes.length === 0 ? ['127.0.0.1'] : nodes; // No node is exposed, so this machine serves the route.
  const [, { ttl }] = zone;
  const answers = [...new Set(addresses)].flatMap((data): readonly Answer[] => {
    if (type === types.a && isIPv4(data)) return [{ type: 'A', name, ttl, data }];
    return type === types.aaaa && isIPv6(data) ? [{ type: 'AAAA', name, ttl, data }] : [];
  });
  return { rcode: rcodes.ok, isAuthoritative: true, answers };
}
