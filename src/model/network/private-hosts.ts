// The routes that serve only private clients. A client chooses the Host header itself, so without this
// rule, a router that forwards the web ports for one public site would also publish the others.

import type { RouteSpec } from './route-schema.ts';

/** Names that no public CA signs (RFC 6761, 6762, 8375, and those that home routers assign). */
export const localNames = ['local', 'lan', 'home.arpa', 'internal', 'test', 'localhost'];

export const localAddresses = [
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '::1/128',
  'fc00::/7',
  'fe80::/10',
];

/** Whether a local CA signs for `host`, and not a public one: an address, a name without a dot, or a local name. */
export const isLocalHost = (host: string): boolean =>
  /^[\d.]+$|:|^[^.]*$/.test(host) || localNames.some((name) => host.endsWith(`.${name}`));

/** The local CA cannot take the further ones, since browsers already trust it for a fixed list. */
const privateDomains = [...localNames, 'home', 'corp', 'intranet', 'private', 'localdomain', 'fritz.box'];

/** An entry of `allow` in the row of a route, which each proxy resolves (src/proxy/http/own-networks.ts). Older ones skip it. */
export const ownNetworks = 'own-networks';

export const privateClients = [...localAddresses, ownNetworks];

const privateIpv4 =
  /^(?:10\.\d+|127\.\d+|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7])|169\.254|172\.(?:1[6-9]|2\d|3[01])|192\.168)\.\d+\.\d+$/;

/** Whether `host`, which may be a wildcard or an IPv4 address, has no meaning on the internet. */
export function isPrivateHost(host: string): boolean {
  const name = host.toLowerCase();
  if (!name.includes('.') || privateIpv4.test(name)) return true;
  return privateDomains.some((domain) => `.${name}`.endsWith(`.${domain}`));
}

/** Whether its clients are limited to {@link privateClients}. */
export const isPrivateRoute = ({ host, allow }: RouteSpec): boolean =>
  host !== undefined && allow === undefined && isPrivateHost(host);
