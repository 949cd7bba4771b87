// The addresses that a push prints.

import { isStarted } from '../../project/detect/origin.ts';
import type { Endpoints } from '../../views/apps/endpoints.ts';
import type { Objects } from '../commands/inspect/observe.ts';
import { replicaUrl } from '../project/replica-url.ts';

/** One line for each route and published port of `app`. If it has none, the addresses of its replicas. */
export function addressLines(app: string, objects: Objects, endpoints: Endpoints): readonly string[] {
  const services = objects.of('Service').filter(({ metadata }) => metadata.owner === app);
  const routes = objects.of('Route').filter(({ metadata }) => metadata.owner === app);
  const urls = new Set([
    ...endpoints.of(...services),
    ...routes.flatMap((one) => endpoints.ofRoute(one) ?? []),
  ]);
  if (urls.size > 0) return [...urls];
  return services.flatMap((service) => {
    if (isStarted(service) && service.spec.ports.length === 0)
      return 'note: no port was found. If it listens, add -o port=8080 to the next push';
    if (service.spec.ports.length === 0) return [];
    const hint = isStarted(service) ? 'add -o port=8080 to the next push' : 'publish a port, or add a route';
    if (service.spec.runtime === 'container' && service.spec.container?.network !== 'host')
      return `note: only the cluster reaches ${service.metadata.name}. To open it, ${hint}`;
    const url = replicaUrl(service, objects);
    if (url === undefined) return [];
    if (service.spec.ports[0]?.port !== undefined) return url;
    return [url, `note: this port changes with each replica. For a fixed address, ${hint}`];
  });
}
