// Recognises a user's own proxy or tunnel, and the apps that clients reach only through one. The plan of `orion adopt` and the
// cluster's verdict on survival share these rules.

import { isLoopback } from '../../lib/address.ts';

/**
 * `engine`: finds containers through the engine, by its socket or its DNS server, and so only on its own node. `names`: forwards to the
 * names in its configuration. `tunnel`: the same, for clients that come through a connection that it opens itself.
 */
type ProxyKind = 'engine' | 'names' | 'tunnel';

const kinds: readonly (readonly [ProxyKind, RegExp])[] = [
  ['engine', /^(?:traefik|caddy-docker-proxy|nginx-proxy|nginx-proxy-manager|npmplus|swag|godoxy)$/],
  ['names', /^(?:caddy.*|.*-caddy|traefik-(?:custom|proxy)|haproxy|envoy|zoraxy|bunkerweb|pomerium)$/],
  ['tunnel', /^(?:cloudflared|newt|frpc|ngrok|rathole)$/],
];

/** `image`: its short name. */
export const proxyKindOf = (image: string): ProxyKind | undefined =>
  kinds.find(([, images]) => images.test(image))?.[0];

/** `words`: its command, its arguments and the names of its variables. */
export const isTraefik = (image: string, words: readonly string[]): boolean =>
  /^traefik(?:-custom|-proxy)?$/.test(image) ||
  words.some((word) => /^(?:--providers\.|TRAEFIK_PROVIDERS_)(?:docker|swarm)/i.test(word));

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
const backends = /^(?:postgres.*|postgis|pgvector|mysql|mariadb|mongo|redis|valkey|memcached|.*mosquitto)$/;
const sshPort = 22;

/** Whether an app behind a proxy has a site to which no route and no published port leads. */
export function needsProxy(app: readonly Reachable[]): boolean {
  const isOpen = (one: Reachable): boolean => {
    const { network, ports, hasRoute } = app.find(({ name }) => one.network === `service:${name}`) ?? one;
    const [, sitePort] =
      Object.entries(one.labels).find(([key]) => /^traefik\.http\..*\.server\.port$/i.test(key)) ?? [];
    const isSite = ({ target, protocol }: Reachable['ports'][number]): boolean =>
      protocol !== 'udp' && (sitePort === undefined ? target !== sshPort : target === Number(sitePort));
    return hasRoute || network === 'host' || ports.some((port) => isPublic(port) && isSite(port));
  };
  const sites = app.filter(hasSiteLabels);
  if (sites.length > 0) return !sites.every(isOpen);
  const fronts = app.filter(({ image }) => !backends.test(image) && proxyKindOf(image) !== 'tunnel');
  return fronts.length > 0 && !fronts.some(isOpen);
}
