// Every route of the HTTP API, in the order in which it is documented.

import { routesOfArchives } from './archives.ts';
import { routesOfCluster } from './cluster.ts';
import { routesOfHooks } from './hooks.ts';
import { routesOfObjects } from './objects.ts';
import { routesOfQueues } from './queues.ts';
import type { Access } from '../../protocol/roles.ts';
import { routesOfJobs } from './jobs.ts';
import type { Route } from './route.ts';
import { routesOfSecrets } from './secrets.ts';
import { routesOfSecurity } from './security.ts';
import { routesOfSessions } from './sessions.ts';
import { routesOfUsage } from './usage.ts';
import { routesOfTokens } from './tokens.ts';
import { routesOfWatches } from './watch.ts';

export const routes: readonly Route[] = [
  ...routesOfObjects,
  ...routesOfHooks,
  ...routesOfQueues,
  ...routesOfJobs,
  ...routesOfUsage,
  ...routesOfSecrets,
  ...routesOfTokens,
  ...routesOfSessions,
  ...routesOfWatches,
  ...routesOfArchives,
  ...routesOfCluster,
  ...routesOfSecurity,
];

const accesses = new Map(
  routes.map(({ method, path, access }) => [
    `${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ':$1')}`,
    access,
  ]),
);

/** Who may call a route; `path` as the server writes it, with `:name`. Only admins may call a route that is not in the table. */
export const accessTo = (method: string, path: string): Access =>
  accesses.get(`${method} ${path}`) ?? 'admin';
