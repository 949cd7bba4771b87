// The URLs at which clients reach services: their routes and published ports.

import { isWildcard } from '../../lib/address.ts';
import { groupBy } from '../../lib/group-by.ts';
import { schemeOf } from '../../model/network/port-schemes.ts';
import { type ServicePort, servicePorts } from '../../model/network/published-ports.ts';
import type { Node, Route, Service, SharedAddress } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import type { World } from '../model/world.ts';

interface Network {
  readonly routes: Iterable<Route>;
  readonly nodes: Iterable<Node>;
  readonly addresses: Iterable<SharedAddress>;
}

const defaultPorts: Readonly<Record<string, number>> = { http: 80, https: 443 };

export function originOf(scheme: string, host: string, port: number | undefined): string {
  const suffix = port === undefined || port === defaultPorts[scheme] ? '' : `:${port}`;
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}${suffix}`;
}

/** False for other protocols, and for the wildcard host of a route. */
export const isBrowsable = (url: string): boolean => /^https?:\/\/[^*]/.test(url);

export class Endpoints {
  readonly #routes: ReadonlyMap<string | undefined, readonly Route[]>;
  /** The node through which clients enter: the holder of the shared address, or else a ready one. */
  readonly #entry: Node | undefined;
  readonly #host: string | undefined;

  /** `isLocal`: whether an address is that of the user's machine, whose node is preferred. */
  constructor({ routes, nodes, addresses }: Network, isLocal?: (address: string) => boolean) {
    const shared = [...addresses].find(
      ({ spec, status }) => spec.node === undefined && status.state === 'active',
    );
    const ready = workersOf(nodes)
      .filter(({ status }) => status.state === 'ready')
      .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
    this.#routes = groupBy([...routes], ({ spec }) => spec.service);
    this.#entry =
      ready.find(({ metadata }) => metadata.name === shared?.status.holder) ??
      ready.find(({ status }) => isLocal?.(status.address)) ??
      ready.find(({ status }) => status.proxy !== undefined && status.proxy.problems === undefined) ??
      ready[0];
    this.#host = shared?.spec.address ?? this.#entry?.status.address;
  }

  /** The most useful first: those that a browser opens, and among them routes before ports. */
  of(...services: readonly Service[]): readonly string[] {
    const routes = services.flatMap(({ metadata }) => this.#routes.get(metadata.name) ?? []);
    const urls = [
      ...routes.sort(mainFirst).flatMap((route) => this.ofRoute(route) ?? []),
      ...this.#ofModels(services.flatMap(({ spec }) => spec.model?.names ?? [])),
      ...services.flatMap(({ spec }) =>
        servicePorts(spec).flatMap((port, _, all) => this.#ofPort(port, all) ?? []),
      ),
    ];
    return urls.sort((a, b) => Number(isBrowsable(b)) - Number(isBrowsable(a)));
  }

  /** Undefined for a route without a host while no node is ready. */
  ofRoute({ spec: { tls, host = this.#host, path } }: Route): string | undefined {
    const scheme = tls === 'off' ? 'http' : 'https';
    return host && originOf(scheme, host, this.#entry?.status.proxy?.routePorts?.[scheme]) + path;
  }

  /** Undefined unless the port is published, and a node is ready. A range has no URL. */
  #ofPort(port: ServicePort, siblings: readonly ServicePort[]): string | undefined {
    if (port.count !== undefined) return undefined;
    const host = port.address === undefined || isWildcard(port.address) ? this.#host : port.address;
    return port.publish === undefined
      ? undefined
      : host && originOf(schemeOf(port, siblings), host, port.publish);
  }

  /** The base URLs for OpenAI clients. */
  #ofModels(names: readonly string[]): readonly string[] {
    return (this.#routes.get(undefined) ?? [])
      .filter(({ spec: { models } }) => names.some((name) => models === '*' || models?.includes(name)))
      .flatMap((route) => this.ofRoute(route)?.replace(/\/(v1)?$/, '') ?? [])
      .map((url) => `${url}/v1`);
  }
}

const mainFirst = (a: Route, b: Route): number =>
  a.spec.path.length - b.spec.path.length || (a.metadata.name < b.metadata.name ? -1 : 1);

const cache = new WeakMap<World, { readonly version: number; readonly endpoints: Endpoints }>();

/** Computed once for each change of the cluster. */
export function endpointsIn(world: World): Endpoints {
  const { objects, version } = world;
  const cached = cache.get(world);
  if (cached?.version === version) return cached.endpoints;
  const endpoints = new Endpoints({
    routes: objects.Route.values(),
    nodes: objects.Node.values(),
    addresses: objects.Address.values(),
  });
  cache.set(world, { version, endpoints });
  return endpoints;
}
