// Adds the routes that labels and variables ask for.

import { includesPort } from '../../../model/network/port-ranges.ts';
import { publishes } from '../../../model/network/published-ports.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { type App, isOnHost, type Member, payForPortSearch } from './app.ts';
import { serviceOnRoutePorts } from './port-conflicts.ts';
import { portAt } from './ports.ts';
import { isBehindProxy } from './shared-networks.ts';

interface Route {
  readonly host?: string | undefined;
  readonly path: string;
  readonly tls?: string;
  readonly [option: string]: unknown;
}

/** A member that publishes a port on which nodes would serve routes: the app brings its own proxy. */
export const proxyOf = ({ members }: App): Member | undefined =>
  [...members.values()].find(({ ports }) =>
    ports.some((port) => port.protocol === undefined && (publishes(port, 80) || publishes(port, 443))),
  );

/** The member that has the ports of `member`: itself, or the one whose network it joins. Undefined if that has no network. */
export function listenerOf({ members }: App, member: Member): Member | undefined {
  const owner =
    [...members.values()].find(({ draft }) => member.container['network'] === `service:${draft.name}`) ??
    member;
  return owner.container['network'] === undefined || isOnHost(owner) ? owner : undefined;
}

/** Peers of earlier levels refuse a `target` on the network of the node. */
const hostRouteLevel = 6;

/** Why `target` cannot become a fixed port of `member`, which is on the network of its node. */
function obstacleOnHost({ name, cluster, members }: App, member: Member, target: number): string | undefined {
  if (levelIn(cluster?.stacks) < hostRouteLevel)
    return `a route to the network of the host needs feature level ${hostRouteLevel}`;
  if (target === 80 || target === 443)
    return `nodes serve routes on port ${target}: let the program listen on another one`;
  const neighbour = [...members.values()].find(
    (one) =>
      one !== member &&
      one.ports.some(
        (port) => port.protocol === undefined && (publishes(port, target) || port.port === target),
      ),
  );
  // Two apps may have the same fixed port, on different nodes.
  const rival = cluster?.stacks?.ports.find(
    (one) => one.app !== name && one.isFixed !== true && one.protocol === 'tcp' && includesPort(one, target),
  );
  const user = neighbour?.title ?? (rival && `the service ${rival.service}`);
  return user && `${user} has port ${target} of the nodes: give one of the two another port`;
}

/** `target`: the port of `member` that serves it. False if it is left out. */
export function addRoute(
  app: App,
  member: Member,
  target: number,
  { host, path, ...options }: Route,
): boolean {
  const { routes, cluster, findings } = app;
  const place = `${host ?? '*'}${path}`;
  // Many hosts may share the options of one router.
  member.service.spend({ values: 1 + routes.length, chars: place.length + JSON.stringify(options).length });
  payForPortSearch(app);
  const leaveOut = (why: string): false => {
    member.draft.add(
      isBehindProxy(member, app) ? 'check' : 'todo',
      `Left out: the route ${place}, because ${why}.`,
    );
    return false;
  };
  const owner = listenerOf(app, member);
  const proxy = proxyOf(app);
  if (proxy !== undefined) return leaveOut(`${proxy.title} publishes port 80 or 443`);
  const occupant = serviceOnRoutePorts(app, options.tls !== undefined);
  if (occupant !== undefined) {
    return leaveOut(
      `the service ${occupant.service} of the app ${occupant.app} uses port ${occupant.port}. Let that proxy forward to ${member.draft.name}.orion:${target}, with expose: ["${target}"], or free the port with: orion delete service ${occupant.service}`,
    );
  }
  if (owner === undefined) return leaveOut('it is not on the network of the app');
  const obstacle = isOnHost(owner) ? obstacleOnHost(app, owner, target) : undefined;
  if (obstacle !== undefined) return leaveOut(obstacle);
  if (options.tls !== undefined && cluster?.isSecure === false)
    return leaveOut('TLS needs a secure cluster: orion cluster lock');
  if (options['auth'] !== undefined && cluster?.isSecure === false)
    return leaveOut('auth needs a secure cluster: orion cluster lock');
  const service = owner.draft.name;
  const port = portAt(owner, target);
  const other = routes.find((route) => route['host'] === host && (route['path'] ?? '/') === path);
  if (other !== undefined) {
    return (
      (other['service'] === service && other['port'] === port) ||
      leaveOut(`it already leads to ${String(other['service'])}`)
    );
  }
  if (options.tls !== undefined && cluster === undefined) {
    findings.say('"tls: auto" needs a secure cluster; in another one, remove it.', 'spec', 'routes');
  }
  routes.push({
    ...(host !== undefined && { host }),
    ...(path !== '/' && { path }),
    service,
    port,
    ...options,
  });
  return true;
}
