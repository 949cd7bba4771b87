// The facts that an import needs about the other apps of a cluster: the ports that they use, and the networks of the nodes' engines.

import { z } from 'zod';
import { appNameOf } from '../apps.ts';
import { oldestLevel, supportedLevel } from '../level.ts';
import type { Node, Route, Service, Setting } from '../objects.ts';
import { lanSchema, nodeLansSchema } from './lan-schema.ts';
import { lansOf } from './lan.ts';
import { isTraefik, proxyKindOfService, shortImageOf, wordsOf } from './own-proxies.ts';
import { servicePorts } from './published-ports.ts';
import { isolationSetting, isStrictAt } from './segments.ts';
import { hostsSetting, middlewaresSetting } from './setting-names.ts';
import { networkKeyOf, networkNamesOf } from './shared-networks.ts';

/** The options of a route that restrict access. A route has one of each. */
export const protections = ['allow', 'auth', 'forwardAuth'] as const;

export const stackFactsSchema = z.object({
  /** The caller may join the networks of engines. */
  isAdmin: z.boolean(),
  /** The active feature level. Absent: that of release 0.5.0. */
  level: z.int().optional(),
  /** Those that services publish, or have as their fixed port. */
  ports: z.array(
    z.object({
      port: z.int(),
      /** The number of ports in a range that begins at `port`. */
      count: z.int().optional(),
      protocol: z.enum(['tcp', 'udp']),
      address: z.string().optional(),
      /** Only the node of a replica has it. */
      isFixed: z.literal(true).optional(),
      service: z.string(),
      app: z.string(),
    }),
  ),
  routes: z.array(
    z.object({
      name: z.string(),
      app: z.string(),
      hasTls: z.boolean(),
      /** Those of {@link protections} that it has. */
      protections: z.array(z.string()).optional(),
    }),
  ),
  /** The services that run Traefik. */
  traefiks: z.array(z.string()).optional(),
  /** The TCP ports of peers. */
  peerPorts: z.array(z.int()),
  /** The ports that proxies leave to a service that publishes them. */
  proxyPorts: z.array(z.int()),
  /** Those that a node's proxy has found in use by another program. */
  held: z.array(z.object({ port: z.int(), protocol: z.string(), node: z.string(), holder: z.string() })),
  networks: z.array(z.object({ name: z.string(), node: z.string() })),
  /** The networks of engines that services join. */
  engineJoins: z
    .array(z.object({ network: z.string(), app: z.string(), isProxy: z.boolean().optional() }))
    .optional(),
  /** The ports 80 and 443 on which containers on the network of their node listen. */
  webListeners: z.array(z.object({ port: z.int(), service: z.string(), app: z.string() })).optional(),
  /** The addresses that services have in LANs, and the LANs of the nodes. */
  lans: z.array(z.object({ ...lanSchema.shape, service: z.string() })).optional(),
  nodeLans: z.array(nodeLansSchema.unwrap()).optional(),
  /** The texts of the settings `orion-hosts` and `orion-middlewares`. */
  hosts: z.string().optional(),
  middlewares: z.string().optional(),
  /** Isolation is strict (segments.ts). */
  isStrict: z.literal(true).optional(),
  /** The services on each network that one of them has as internal, in the order in which they have joined it. */
  joins: z
    .array(
      z.object({ network: z.string(), app: z.string(), isInternal: z.boolean(), byDeveloper: z.boolean() }),
    )
    .optional(),
});

export type StackFacts = z.infer<typeof stackFactsSchema>;

export interface StackSource {
  readonly isAdmin: boolean;
  readonly routes: readonly Route[];
  /** Default: the highest that this build supports. */
  readonly level?: number | undefined;
  /** Default: those of an installed machine. */
  readonly peers?: readonly { readonly api: string; readonly raft: string }[] | undefined;
}

const installedPeer = { api: ':6060', raft: ':7060' };

export function stackFactsOf(
  { isAdmin, routes, level = supportedLevel, peers = [installedPeer] }: StackSource,
  services: readonly Service[],
  nodes: readonly Node[],
  settings: readonly Setting[] = [],
): StackFacts {
  const live = nodes.filter(({ status }) => status.state !== 'down');
  const textOf = (name: string): string | undefined =>
    settings.find(({ metadata }) => metadata.name === name)?.spec.data;
  return {
    isAdmin,
    level,
    hosts: textOf(hostsSetting),
    middlewares: textOf(middlewaresSetting),
    ...(isStrictAt(level, textOf(isolationSetting)) && { isStrict: true }),
    joins: joinsOf(services),
    engineJoins: services.flatMap((service) =>
      (service.spec.networks ?? []).flatMap(({ name, engine }) =>
        engine
          ? {
              network: name,
              app: appNameOf(service),
              isProxy: proxyKindOfService(service.spec) !== undefined,
            }
          : [],
      ),
    ),
    webListeners: nodes
      .flatMap(({ status }) => status.proxy?.listening ?? [])
      .filter(({ protocol, port }) => protocol === 'tcp' && (port === 80 || port === 443))
      .flatMap(({ port, service }) =>
        services.flatMap((one) =>
          one.metadata.name === service ? { port, service, app: appNameOf(one) } : [],
        ),
      ),
    lans: services.flatMap(({ metadata, spec }) =>
      lansOf(spec).map((one) => Object.assign({ service: metadata.name }, one)),
    ),
    nodeLans: nodes.flatMap(({ status }) => status.lans ?? []),
    ports: services.flatMap(portsOf),
    routes: routes.map((one) => ({
      name: one.metadata.name,
      app: appNameOf(one),
      hasTls: one.spec.tls !== 'off',
      protections: protections.filter((key) => one.spec[key] !== undefined),
    })),
    traefiks: services.filter(runsTraefik).map(({ metadata }) => metadata.name),
    peerPorts: [
      ...new Set(peers.flatMap(({ api, raft }) => [api, raft].flatMap((one) => portIn(one) ?? []))),
    ],
    proxyPorts: live.flatMap(({ status: { proxy } }) =>
      [proxy?.port ?? [], proxy?.dns === undefined ? [] : (portIn(proxy.dns) ?? 53)].flat(),
    ),
    held: live.flatMap(({ metadata, status }) =>
      (status.proxy?.held ?? []).map(({ port, protocol, holder }) => ({
        port,
        protocol,
        holder,
        node: metadata.name,
      })),
    ),
    networks: live.flatMap(({ metadata, status }) =>
      (status.engineNetworks ?? []).map((name) => ({ name, node: metadata.name })),
    ),
  };
}

/** The level that an import may use. Without facts, it writes for a current cluster. */
export const levelIn = (facts: StackFacts | undefined): number =>
  facts === undefined ? supportedLevel : (facts.level ?? oldestLevel);

const runsTraefik = ({ spec }: Service): boolean => isTraefik(shortImageOf(spec), wordsOf(spec));

function joinsOf(services: readonly Service[]): StackFacts['joins'] {
  const joins = services.flatMap((service) =>
    (service.spec.networks ?? []).map(({ name, internal }) => {
      const network = networkKeyOf(name);
      const { since = 0, byDeveloper = false } =
        networkNamesOf(service).find((one) => one.network === network) ?? {};
      return { network, app: appNameOf(service), isInternal: internal === true, byDeveloper, since };
    }),
  );
  const internal = new Set(joins.filter((one) => one.isInternal).map(({ network }) => network));
  return joins
    .filter(({ network }) => internal.has(network))
    .sort((a, b) => a.since - b.since)
    .map(({ since: _since, ...join }) => join);
}

function portsOf(service: Service): StackFacts['ports'] {
  const ports: StackFacts['ports'] = [];
  for (const { publish, count, port, protocol, address } of servicePorts(service.spec)) {
    const user = { protocol, service: service.metadata.name, app: appNameOf(service) };
    if (publish !== undefined)
      ports.push({ ...user, port: publish, ...(count && { count }), ...(address && { address }) });
    if (port !== undefined) ports.push({ ...user, port, isFixed: true });
  }
  return ports;
}

function portIn(address: string): number | undefined {
  const port = /:(\d+)\/?$/.exec(address)?.[1];
  return port === undefined ? undefined : Number(port);
}
