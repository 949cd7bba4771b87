// Selects the route for a request. The proxies and `orion why URL` share these rules.
//
// C1. An exact host wins over a wildcard (`*.`), which wins over routes without a host. A host with its own routes
//     never falls back to others.
// C2. Among those routes, the longest path wins.

import type { Route } from '../objects.ts';

/**
 * The route host names to try for a host, in order; the first that has routes wins. The empty name matches
 * every host.
 */
export function* hostNamesFor(host: string): Iterable<string> {
  yield host;
  for (let dot = host.indexOf('.'); dot >= 0; dot = host.indexOf('.', dot + 1)) yield `*${host.slice(dot)}`;
  yield '';
}

/** Whether `path` is `prefix` or below it. */
export function isBelow(path: string, prefix: string): boolean {
  if (prefix === '/') return true;
  if (!path.startsWith(prefix)) return false;
  if (path.length === prefix.length || prefix.endsWith('/')) return true;
  const next = path.charCodeAt(prefix.length);
  return next === 47 || next === 59; // `/`, and `;`, which begins parameters of a segment
}

/** Undefined if no route matches. `host` must be lower case. */
export function routeFor(host: string, path: string, routes: readonly Route[]): Route | undefined {
  for (const name of hostNamesFor(host)) {
    const ofHost = routes.filter(({ spec }) => (spec.host?.toLowerCase() ?? '') === name);
    if (ofHost.length === 0) continue;
    const fitting = ofHost.filter(({ spec }) => isBelow(path, spec.path));
    return fitting.toSorted((a, b) => b.spec.path.length - a.spec.path.length)[0];
  }
  return undefined;
}
