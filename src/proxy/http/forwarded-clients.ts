// Reads the clients that the headers of a request name, whoever wrote them. A sender that is not trusted can forge them, so they only
// ever restrict access (middleware/allow.ts).

import { isIP } from 'node:net';
import { plainAddress } from './address-ranges.ts';
import type { Exchange } from './exchange.ts';

/** The addresses that are read of one request. */
export const forwardedClientsMax = 32;

/** Stands for a value that is no address. No range includes it. */
const unknown = 'unknown';

/** Each has a list of addresses. Tunnels and CDNs set them. */
const listHeaders: ReadonlySet<string> = new Set([
  'cf-connecting-ip',
  'cf-connecting-ipv6',
  'client-ip',
  'fastly-client-ip',
  'fly-client-ip',
  'forwarded-for',
  'true-client-ip',
  'x-azure-clientip',
  'x-client-ip',
  'x-cluster-client-ip',
  'x-envoy-external-address',
  'x-forwarded-for',
  'x-original-forwarded-for',
  'x-real-ip',
]);

/** Without the trusted proxies that the request has passed. */
export function forwardedClientsOf({ headers, requester }: Exchange): readonly string[] {
  const clients = new Set<string>();
  for (let at = 0; at < headers.length; at += 2) {
    const name = (headers[at] as string).toLowerCase().replaceAll('_', '-');
    if (name !== 'forwarded' && !listHeaders.has(name)) continue;
    const value = headers[at + 1] as string;
    const entries = name === 'forwarded' ? nodesIn(value) : value.split(',');
    if (clients.size + entries.length > forwardedClientsMax) return [unknown];
    for (const entry of entries) clients.add(addressIn(entry));
  }
  for (const proxy of requester.proxies ?? []) clients.delete(proxy);
  return [...clients];
}

/** The values of `for` (RFC 7239). Quotes do not group, or a visitor's open quote would hide the element that a proxy appends. */
const nodesIn = (forwarded: string): readonly string[] =>
  forwarded.split(/[,;]/).flatMap((pair) => {
    const [, name, value = ''] = /^([\w-]+)=(\S+)$/.exec(pair.trim()) ?? [];
    if (name === undefined) return unknown;
    return name.toLowerCase() === 'for' ? value.replace(/^"(.*)"$/, '$1') : [];
  });

/** Some proxies add the client's port, or the zone of its IPv6 address. */
export function addressIn(entry: string): string {
  const address = plainAddress(entry.trim().replace(/^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/, '$1$2'));
  return isIP(address) === 0 ? unknown : address.replace(/%.*/, '');
}
