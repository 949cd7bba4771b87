// Recognises a user's own proxy or tunnel, and the apps that clients reach only through one. The plan of `orion adopt` and the
// cluster's verdict on survival share these rules.

import { isLoopback } from '../../lib/address.ts';
import type { Service, ServiceSpec } from '../objects.ts';
import { parseImageName } from '../services/image-name.ts';
import { isEngineSocket } from '../services/node-mounts.ts';
import { servicePorts } from './published-ports.ts';

/**
 * `engine`: reads the labels or variables of containers from the engine. `names`: forwards to the names in its configuration. `tunnel`: the
 * same, for clients that come through a connection that it opens itself.
 */
export type ProxyKind = 'engine' | 'names' | 'tunnel';

const kinds: readonly (readonly [ProxyKind, RegExp])[] = [
  ['engine', /^(?:traefik(?:-custom|-proxy)?|caddy-docker-proxy|nginx-proxy|docker-gen|godoxy)$/],
  [
    'names',
    /^(?:caddy.*|.*-caddy|nginx-proxy-manager|npmplus|swag|haproxy|envoy|zoraxy|bunkerweb|pomerium)$/,
  ],
  ['tunnel', /^(?:cloudflared|newt|frpc|ngrok|rathole)$/],
];

/** `image`: its short name. */
export const proxyKindOf = (image: string): ProxyKind | undefined =>
  kinds.find(([, images]) => images.test(image))?.[0];

/** Whether it finds containers only on networks of the engine: by its socket, or by its DNS server. */
export const asksEngine = (image: string): boolean =>
  proxyKindOf(image) === 'engine' || /^(?:nginx-proxy-manager|npmplus|swag)$/.test(image);

/** `words`: its command, its arguments and the names of its variables. */
export const isTraefik = (image: string, words: readonly string[]): boolean =>
  /^traefik(?:-custom|-proxy)?$/.test(image) ||
  words.some((word) => /^(?:--providers\.|TRAEFIK_PROVIDERS_)(?:docker|swarm)/i.test(word));

/** These often serve just their own app. */
const isWebServer = (image: string): boolean => /^(?:nginx(?:-unprivileged)?|openresty|httpd)$/.test(image);

/** Undefined unless it may be the entrance to other apps. One without a port is behind another proxy, and stands for its own app. */
export function proxyKindOfProgram({
  image,
  network,
  ports,
  words,
  isOnLan = false,
}: Pick<Reachable, 'image' | 'network' | 'ports'> & {
  readonly words: readonly string[];
  readonly isOnLan?: boolean;
}): ProxyKind | undefined {
  const isCaddyWithLabels = words.some((word) => /^(?:docker-proxy|CADDY_INGRESS_NETWORKS)$/.test(word));
  const kind = isTraefik(image, words) || isCaddyWithLabels ? 'engine' : proxyKindOf(image);
  if (kind === 'engine' || kind === 'tunnel') return kind;
  const open = ports.filter((one) => isPublic(one) && one.protocol !== 'udp').map(({ publish }) => publish);
  const hasAllPorts = network === 'host' || isOnLan;
  const isOpen =
    kind === 'names'
      ? hasAllPorts || open.length > 0
      : open.includes(443) || (isWebServer(image) && (hasAllPorts || open.includes(80)));
  return isOpen ? 'names' : undefined;
}

export const shortImageOf = ({ image = '' }: ServiceSpec): string =>
  parseImageName(image).name.replace(/.*\//, '');

export const wordsOf = ({ command = [], args, env }: ServiceSpec): readonly string[] => [
  ...command,
  ...args,
  ...Object.keys(env),
];

export const proxyKindOfService = (spec: ServiceSpec): ProxyKind | undefined =>
  spec.runtime === 'container'
    ? proxyKindOfProgram({
        image: shortImageOf(spec),
        network: spec.container?.network,
        ports: servicePorts(spec),
        words: wordsOf(spec),
        isOnLan: spec.container?.lan !== undefined,
      })
    : undefined;

const enginePort = 2_375;

/** Whether it passes on the socket of its node's engine, as docker-socket-proxy does. */
export const isSocketProxy = (spec: ServiceSpec): boolean =>
  spec.mounts?.some(isEngineSocket) === true &&
  (/socket-?proxy|dockerproxy|cetusguard|socat/.test(shortImageOf(spec)) ||
    spec.ports.some(({ target }) => target === enginePort));

/** The services of other apps among `all` through which `proxy` may read labels. */
export function socketProxiesOf({ spec }: Service, all: readonly Service[]): readonly Service[] {
  if (spec.mounts?.some(isEngineSocket) === true || proxyKindOfService(spec) !== 'engine') return [];
  const isReached = (other: ServiceSpec): boolean =>
    spec.container?.network === 'host'
      ? other.publish !== undefined
      : other.networks?.some(({ name }) => spec.networks?.some((own) => own.name === name)) === true;
  const found = all.filter(
    (one) => isSocketProxy(one.spec) && (one.spec.app === spec.app || isReached(one.spec)),
  );
  return found.some((one) => one.spec.app === spec.app) ? [] : found;
}

/** A container, as far as it decides how clients reach it. */
export interface Reachable {
  readonly name: string;
  /** Its short name. */
  readonly image: string;
  readonly labels: Readonly<Record<string, string>>;
  /** `host`, `none` or `service:NAME`. Undefined: it has its own. */
  readonly network: string | undefined;
  readonly ports: readonly {
    readonly target?: number | undefined;
    readonly publish?: number | undefined;
    readonly count?: number | undefined;
    readonly address?: string | undefined;
    readonly protocol?: string | undefined;
  }[];
  readonly hasRoute: boolean;
}

/** Whether its labels ask Traefik or caddy-docker-proxy for a site. */
export const hasSiteLabels = ({ labels }: Pick<Reachable, 'labels'>): boolean =>
  Object.keys(labels).some((key) => /^(?:traefik\.(?:http|tcp|udp)\.routers\.|caddy(?:_\d+)?$)/i.test(key)) &&
  labels['traefik.enable'] !== 'false';

export const isPublic = ({ publish, address }: Reachable['ports'][number]): boolean =>
  publish !== undefined && (address === undefined || !isLoopback(address));

/** Other apps use these on a proxy's network, without the proxy. */
const backends =
  /^(?:postgres.*|postgis|pgvector|mysql|mariadb|mongo|redis|valkey|memcached|.*mosquitto|.*socket-proxy)$/;
const sshPort = 22;

/**
 * How an app on a proxy's network depends on that. `whole`: it has a site to which no route and no published port leads. `partial`: the
 * addresses of its sites are those of the proxy.
 */
export function dependenceOnProxy(app: readonly Reachable[]): 'whole' | 'partial' | undefined {
  const isOpen = (one: Reachable): boolean => {
    const { network, ports, hasRoute } = app.find(({ name }) => one.network === `service:${name}`) ?? one;
    const [, sitePort] =
      Object.entries(one.labels).find(([key]) => /^traefik\.http\..*\.server\.port$/i.test(key)) ?? [];
    const isSite = ({ target, protocol }: Reachable['ports'][number]): boolean =>
      protocol !== 'udp' && (sitePort === undefined ? target !== sshPort : target === Number(sitePort));
    return hasRoute || network === 'host' || ports.some((port) => isPublic(port) && isSite(port));
  };
  const sites = app.filter(hasSiteLabels);
  if (sites.length > 0) return sites.every(isOpen) ? 'partial' : 'whole';
  const isEntrance = (one: Reachable): boolean =>
    proxyKindOf(one.image) === 'tunnel' || (proxyKindOf(one.image) !== undefined && isOpen(one));
  const fronts = app.filter((one) => !backends.test(one.image) && !isEntrance(one));
  if (fronts.length === 0 || fronts.some(({ hasRoute }) => hasRoute)) return undefined;
  return fronts.some(isOpen) ? 'partial' : 'whole';
}
