// Detects conflicts on the ports that every node listens on: published ports and route ports. Such a port
// cannot be shared by two services, except at different addresses, or used as a replica's fixed port.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { type Listening, portsCollide, sharedPort } from '../../../model/network/port-ranges.ts';
import { listeningOf, publishedAgain, servicePorts } from '../../../model/network/published-ports.ts';
import { canShare } from '../../../model/network/shared-networks.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import type { Outcome } from './outcome.ts';

/** On every node. Agents can serve routes on other ports, which the cluster does not know. */
const routePorts = { plain: 80, tls: 443 } as const;

interface Claim extends Listening {
  readonly kind: 'published' | 'fixed' | 'routes';
  readonly service: string;
  /** Path in the request. Undefined for an existing object. */
  readonly path: string | undefined;
}

/** The port conflicts of the services and routes in a request. */
export function portIssues({ services, routes }: Outcome): readonly Issue[] {
  const singles = new Map<number, Claim[]>();
  const ranges: Claim[] = [];
  const issues: Issue[] = [];
  const claim = (one: Claim): void => {
    const earlier = one.count === undefined ? (singles.get(one.port) ?? []) : [...singles.values()].flat();
    const collides = (other: Claim): boolean => portsCollide(one, other);
    const other = earlier.find(collides) ?? ranges.find(collides);
    if (other === undefined) {
      if (one.count !== undefined) ranges.push(one);
      else if (one.kind !== 'fixed') singles.set(one.port, [...earlier, one]);
      return;
    }
    // Report the later claim of the request, never an existing one.
    if (one.path !== undefined) issues.push({ path: one.path, message: messageFor(one, other) });
    else if (other.path !== undefined) issues.push({ path: other.path, message: messageFor(other, one) });
  };
  for (const one of routeClaims(routes)) claim(one);
  const isExclusive = singles.size > 0 || services.some(({ spec }) => spec.publish !== undefined);
  if (!isExclusive) return [];
  const claims = services.flatMap(serviceClaims);
  for (const one of claims) if (one.kind === 'published') claim(one);
  for (const one of claims) if (one.kind === 'fixed') claim(one);
  return issues.slice(0, limits.issuesMax);
}

function serviceClaims({ name, spec, path }: Outcome['services'][number]): readonly Claim[] {
  return servicePorts(spec).flatMap(({ port, publish, count, protocol, address }, at) => {
    const placeOf = (field: string): string | undefined =>
      path === undefined ? undefined : `${path}${path === '' ? '' : '.'}ports[${at}].${field}`;
    const claims: Claim[] = [];
    const add = (kind: Claim['kind'], field: string, listening: Listening): void => {
      claims.push({ ...listening, protocol, kind, service: name, path: placeOf(field) });
    };
    if (publish !== undefined) add('published', 'publish', { port: publish, count, address });
    if (port !== undefined) add('fixed', 'port', { port });
    return claims;
  });
}

const first = (some: Outcome['routes']): Outcome['routes'][number] | undefined =>
  some.find(({ path }) => path === undefined) ?? some[0];

/** One per port, preferably that of an existing route. */
function routeClaims(routes: Outcome['routes']): readonly Claim[] {
  return [
    { port: routePorts.plain, route: first(routes) },
    { port: routePorts.tls, route: first(routes.filter(({ spec }) => spec.tls !== 'off')) },
  ].flatMap(({ port, route }) =>
    route === undefined ? [] : [{ port, kind: 'routes', service: '', path: route.path }],
  );
}

/** Why `one` cannot have its port. */
function messageFor(one: Claim, other: Claim): string {
  const port = `${sharedPort(one, other)}${one.protocol === 'udp' ? ' (UDP)' : ''}`;
  if (one.kind === 'routes') {
    const verb = other.kind === 'fixed' ? 'has as its fixed port' : 'publishes';
    return `routes are served on port ${port}, which the service "${other.service}" ${verb}: change it there first`;
  }
  const hint = one.kind === 'fixed' ? 'leave port out, and the agent chooses one' : 'publish another one';
  if (other.kind === 'routes') return `every node serves routes on port ${port}: ${hint}`;
  if (other.service === one.service) return `this service publishes port ${port} on every node: ${hint}`;
  const verb = other.kind === 'fixed' ? 'has the fixed port' : 'publishes port';
  return `the service "${other.service}" ${verb} ${port}: ${hint}`;
}

/** The spec `target`, to which `service` returns, with the published ports and the networks that the service has now. */
export function withCurrentNetworking(overlay: Overlay, service: Service, target: ServiceSpec): ServiceSpec {
  const { networks: _networks, reachable: _reachable, ...fields } = target;
  const { networks, reachable } = service.spec;
  const earlier = canShare(target)
    ? {
        ...fields,
        ...(networks !== undefined && { networks }),
        ...(reachable !== undefined && { reachable }),
      }
    : fields;
  const { publish: before, ...rest } = earlier;
  if (before === undefined && service.spec.publish === undefined) return earlier;
  const taken = overlay
    .services()
    .filter(({ metadata }) => metadata.name !== service.metadata.name)
    .flatMap(({ spec }) => listeningOf(servicePorts(spec)));
  const publish = publishedAgain(service.spec, earlier, (port) =>
    taken.some((other) => portsCollide(port, other)),
  );
  return { ...rest, ...(publish !== undefined && { publish }) };
}
