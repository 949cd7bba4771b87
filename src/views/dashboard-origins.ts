// Where a browser finds the dashboard.

import { addressOfUrl, isLoopback, isWildcard } from '../lib/address.ts';
import type { ObjectOf } from '../model/objects.ts';

/** The origins of the routes with `dashboard: true` whose host has a certificate. */
export function routeOrigins(
  routes: Iterable<ObjectOf['Route']>,
  certificates: Iterable<ObjectOf['Certificate']>,
): readonly string[] {
  const certified = new Set(
    [...certificates].flatMap(({ spec, status }) => (status.chain === undefined ? [] : spec.hosts)),
  );
  return [...routes]
    .flatMap(({ spec }) => (spec.dashboard === true ? (spec.host ?? []) : []))
    .filter((host) => !host.includes('*'))
    .filter((host) => certified.has(host) || certified.has(host.replace(/^[^.]+/, '*')))
    .map((host) => `https://${host}`);
}

/** The distinct origins of a secure cluster's `urls`, without those that would lead another device to itself. */
export function remoteOrigins(urls: readonly string[]): readonly string[] {
  const remote = urls.filter((url) => {
    const { host } = addressOfUrl(url);
    return !isLoopback(host) && !isWildcard(host) && !host.endsWith('.localhost');
  });
  // The members of a cluster that was locked later keep their `http:` URLs.
  return [...new Set(remote.map((url) => new URL(url.replace(/^http:/, 'https:')).origin))];
}
