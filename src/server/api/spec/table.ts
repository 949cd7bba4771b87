// Every route of the HTTP API, in the order in which it is documented.

import type { Access } from '../../../model/security/roles.ts';
import type { Feature } from '../../feature.ts';
import * as features from '../../features.ts';
import { routesOfCluster } from './cluster.ts';
import { routesOfJobs } from './jobs.ts';
import { routesOfObjects } from './objects.ts';
import type { Route } from './route.ts';
import { routesOfSecrets } from './secrets.ts';
import { routesOfSecurity } from './security.ts';
import { routesOfSessions } from './sessions.ts';
import { routesOfTokens } from './tokens.ts';
import { routesOfUsage } from './usage.ts';
import { routesOfWatches } from './watch.ts';

export const routes: readonly Route[] = [
  ...routesOfObjects,
  ...routesOfJobs,
  ...routesOfUsage,
  ...routesOfSecrets,
  ...routesOfTokens,
  ...Object.values<Feature>(features).flatMap((feature) => feature.routes?.spec ?? []),
  ...routesOfSessions,
  ...routesOfWatches,
  ...routesOfCluster,
  ...routesOfSecurity,
];

const serverPath = ({ path }: Route): string => path.replace('{path}', '*').replaceAll(/\{(\w+)\}/g, ':$1');

const byPath = new Map(routes.map((route) => [`${route.method.toUpperCase()} ${serverPath(route)}`, route]));

/** The paths, with `:name`, that have a route with this flag. */
export const pathsWith = (flag: 'anyHost' | 'acceptsGzip'): ReadonlySet<string | undefined> =>
  new Set(routes.filter((route) => route[flag]).map(serverPath));

/** Who may call a route; `path` as the server writes it, with `:name`. Only admins may call a route that is not in the table. */
export const accessTo = (method: string, path: string): Access =>
  byPath.get(`${method} ${path}`)?.access ?? 'admin';

/** Whether each answer of a route is one JSON document, or empty. */
export function returnsJson(method: string, path: string): boolean {
  const responses = byPath.get(`${method} ${path}`)?.responses;
  if (responses === undefined) return false;
  return Object.values(responses).every(
    ({ content }) => content === undefined || content.type === 'application/json',
  );
}
