// Traefik's labels as routes.
//
// T1. A router with a guard (traefik-middlewares.ts) is left out, and with it every route of the service that could serve the same requests.
// T2. If the app brings its own proxy, it gets no routes, and its containers keep their labels.
// T3. A container on a shared network keeps its labels, too, for a Traefik in another stack. It also gets routes, which take over
//     once that Traefik frees ports 80 and 443. It gets none while a service of orion uses these ports.
// T4. Behind a proxy that the setting `orion-hosts` lists, a container keeps its labels on any network, and gets routes only as
//     that setting says.
// T5. There, whatever may close a part of a site counts as a guard. Elsewhere, that would refuse files that earlier releases accept.
// T6. A route matches whole segments, so `/login.php` can escape a protected `/login`. That is a guard there and in an adopted app.

import { isLoopback } from '../../../lib/address.ts';
import { validOrUndefined } from '../../../model/documents/yaml-setting.ts';
import { hostProblem, serverUrlProblem } from '../../../model/manifest/route-rules.ts';
import { parseMiddlewares } from '../../../model/network/middlewares.ts';
import { isBelow } from '../../../model/network/route-choice.ts';
import { middlewaresSetting } from '../../../model/network/setting-names.ts';
import { costOfSearch } from '../load/budget.ts';
import type { App, Member } from './app.ts';
import { serviceOnRoutePorts } from './port-conflicts.ts';
import { listedTargetsOf, portAt } from './ports.ts';
import { addRoute, proxyOf } from './routes.ts';
import { isBehindProxy, ownProxiesOf, proxyNetworksOf, sharedNetworksOf } from './shared-networks.ts';
import { type Groups, groupsBelow, isSecure, isWeb, type Labels, listIn } from './traefik-labels.ts';
import { addMiddlewares, type Definitions, type Effects, protections } from './traefik-middlewares.ts';
import { type Match, matchesOf } from './traefik-rule.ts';

interface Router extends Effects {
  readonly name: string;
  readonly matches: readonly Match[] | undefined;
  /** It listens for plain HTTP only. */
  readonly isPlain: boolean;
}

/** What applies to every router of a container. */
interface Entrance {
  readonly middlewares: Definitions;
  /** Those of the entry points. */
  readonly first: readonly string[];
  readonly tls: boolean;
  /** The lowest that its container exposes. */
  readonly port: number | undefined;
}

const isTraefik = (name: string): boolean => /^traefik\./i.test(name);

/** Adds routes for Traefik's labels, and removes the labels that no Traefik can use. */
export function addTraefikRoutes(app: App, labelsByMember: ReadonlyMap<Member, Map<string, string>>): void {
  const own = new Map<Member, Labels>();
  const proxy = proxyOf(app);
  for (const [member, labels] of labelsByMember) {
    const ofSwarm = member.service.get('deploy')?.get('labels')?.entries() ?? [];
    const found = [...labels].filter(([name]) => isTraefik(name));
    if (proxy === undefined) {
      const isKept = found.length > 0 && keepLabels(member, labels, app);
      if (!isKept) for (const [name] of found) labels.delete(name);
      const occupant = isKept ? serviceOnRoutePorts(app) : undefined;
      if (occupant !== undefined) {
        app.findings.say(
          `Traefik's labels become no routes, because ${occupant.service} uses port ${occupant.port}. For orion's routes instead, delete that service and start again.`,
        );
        continue;
      }
      for (const [name, field] of ofSwarm) if (isTraefik(name)) found.push([name, field.text()]);
      own.set(
        member,
        new Map(found.map(([name, value]) => [name.toLowerCase().slice('traefik.'.length), value])),
      );
    } else if (found.length > 0) {
      app.findings.say(
        `Traefik's labels stay on the containers, because ${proxy.title} publishes port 80 or 443. For orion's routes instead, remove that service and import again.`,
      );
    }
  }
  const middlewares = groupsBelow(
    new Map([...own.values()].flatMap((labels) => Array.from(labels))),
    'http.middlewares.',
  );
  const text = app.cluster?.stacks?.middlewares;
  const given = text === undefined ? undefined : validOrUndefined(parseMiddlewares, text);
  for (const [member, labels] of own) {
    if (labels.size === 0) continue;
    const proxies = ownProxiesOf(networkOwnerOf(member, app), app);
    // T4. A later app cannot tell which of several Traefiks is its own.
    const [routes, other] = proxies.flatMap((one) => one.routes ?? []);
    if (proxies.length > 0 && (routes === undefined || other !== undefined)) {
      const names = proxies.map((one) => one.app).join(' or ');
      member.draft.say(`Traefik's labels become no routes, which could be less restricted than ${names}.`);
    } else if (
      /^(?:false|0)$/i.test(
        labels.get('enable') ?? String(routes === undefined || routes.exposedByDefault === true),
      )
    ) {
      member.draft.note("Left out: Traefik's labels, which are disabled.");
    } else {
      const shared = new Map(
        [routes?.middlewares, given]
          .flatMap((all) => Object.entries(all ?? {}))
          .map(([name, options]) => [name.toLowerCase(), options]),
      );
      addRoutesOf(app, member, labels, {
        middlewares: { provider: 'docker', own: middlewares, shared, isStrict: routes !== undefined },
        first: routes?.first ?? [],
        tls: routes?.tls === true,
        port: routes?.ports?.[`${app.name}/${member.title}`],
      });
    }
  }
}

/** T3, T4. False if no Traefik can reach it. */
function keepLabels(member: Member, labels: Map<string, string>, app: App): boolean {
  const owner = networkOwnerOf(member, app);
  const isListed = ownProxiesOf(owner, app).length > 0;
  const [network] = [...proxyNetworksOf(owner, app), ...sharedNetworksOf(isListed ? owner : member, app)];
  if (network === undefined) return isListed;
  member.draft.note(`Traefik's labels stay on the container, for a Traefik on the network ${network.name}.`);
  // Traefik could pick the network of the app, which it cannot reach.
  if (![...labels.keys()].some((name) => name.toLowerCase() === 'traefik.docker.network'))
    labels.set('traefik.docker.network', network.name);
  return true;
}

/** Such as the VPN in whose network it runs. */
const networkOwnerOf = (member: Member, { members }: App): Member =>
  member.container['network'] === undefined
    ? member
    : ([...members.values()].find(({ draft }) => member.container['network'] === `service:${draft.name}`) ??
      member);

const protectionsOf = ({ options }: Router): number => protections.filter((key) => key in options).length;
const strictness = (router: Router): number => protectionsOf(router) * 2 + Number('tls' in router.options);

function addRoutesOf(app: App, member: Member, labels: Labels, entrance: Entrance): void {
  const { draft } = member;
  const all = groupsBelow(labels, 'http.routers.');
  const services = groupsBelow(labels, 'http.services.');
  const routers = [...all].map(([name, own]) => routerOf(app, name, own, entrance));
  const known =
    /^(?:enable$|(?:docker|swarm)\.network$|http\.(?:routers\.|middlewares\.|services\.[^.]+\.loadbalancer\.server\.(?:port|scheme)$))/;
  const others = [...labels.keys()].filter((name) => !known.test(name));
  if (others.length > 0)
    draft.say(`Left out: the labels ${others.map((name) => `traefik.${name}`).join(', ')}.`);
  if (routers.length === 0)
    return draft.say("Traefik's labels have no HTTP router, so it gets no route: add one to spec.routes.");
  draft.note("Traefik's labels become spec.routes.");
  for (const router of routers) {
    const name = escapingName(member, router, routers);
    if (name === undefined) continue;
    if (entrance.middlewares.isStrict || app.adapts || app.storage.adoptedOn !== undefined)
      router.guards.push(`its protection of longer names (${name})`); // T6
    else
      draft.say(
        `The route for Traefik's router ${router.name} protects its path and what is below, but not a longer name such as ${name}.`,
      );
  }
  const closed = routers.filter(({ guards }) => guards.length > 0);
  // Of two routers for one place, such as for HTTP and HTTPS, the stricter one counts.

  for (const router of routers.toSorted((a, b) => strictness(b) - strictness(a))) {
    const { name } = router;
    const closedMatches = closed.reduce((sum, { matches = [] }) => sum + 1 + matches.length, 0);
    member.service.spend(costOfSearch(closedMatches * (router.matches?.length ?? 1) + member.ports.length));
    const target =
      problemOf(router, closed) ?? targetOf(member, services, all.get(name)?.get('service'), entrance);
    if (typeof target === 'string') {
      draft.add(
        isBehindProxy(member, app) ? 'check' : 'todo',
        `Left out: Traefik's router ${name} (${all.get(name)?.get('rule') ?? 'no rule'}), because ${target}`,
      );
    }
    const isAdded = typeof target === 'number' && addRouter(app, member, router, target);
    if (protectionsOf(router) === 0) continue;
    // T5. A route with a host wins over one without, whatever their paths.
    const mayLose = entrance.middlewares.isStrict && router.matches?.some(({ host }) => host === undefined);
    if (!isAdded || mayLose === true) closed.push(router);
  }
}

const longer = ({ prefix }: Match): string => `${prefix}.php`;

/** T6. A path that `router` protects in Traefik, and that the route of another router would serve without that protection. */
function escapingName({ service }: Member, router: Router, all: readonly Router[]): string | undefined {
  const { matches = [], options, guards } = router;
  const partial = matches.filter(({ prefix = '/' }) => !prefix.endsWith('/'));
  if (partial.length === 0 || guards.length > 0) return undefined;
  const own = protections
    .filter((key) => key in options)
    .map((key) => [key, JSON.stringify(options[key])] as const);
  service.spend(costOfSearch(all.length * own.length));
  const weaker = all
    .filter((other) => own.some(([key, value]) => JSON.stringify(other.options[key]) !== value))
    .flatMap((other) => other.matches ?? []);
  service.spend(costOfSearch(weaker.length * partial.length));
  const escaping = partial.find((match) =>
    weaker.some((other) => mayOverlap([other], [match]) && isBelow(longer(match), other.path ?? '/')),
  );
  return escaping && longer(escaping);
}

/** Why `router` cannot become routes. `closed`: the protected routers that do not. */
function problemOf(
  { matches, guards, options, isPlain }: Router,
  closed: readonly Router[],
): string | undefined {
  if (guards.length > 0)
    return `without ${guards.join(' and ')} it could be open to everyone. Add a route with auth or allow${guards.some((one) => /^the middleware \S+$/.test(one)) ? `, or define it in the setting ${middlewaresSetting}` : ''}.`;
  if (
    matches === undefined ||
    matches.some(({ host }) => host !== undefined && hostProblem(host) !== undefined)
  ) {
    return 'a route matches only a host and the beginning of a path.';
  }
  const hasTls = 'tls' in options;
  if (hasTls && matches.some(({ host }) => host === undefined)) return 'a certificate needs a host.';
  // A router for plain HTTP, which usually only redirects, never saw the requests of one for HTTPS.
  const other = closed.find(
    (one) => mayOverlap(one.matches, matches) && !(one.isPlain && hasTls && !isPlain),
  );
  return other && `it would also serve the requests of the protected router ${other.name}.`;
}

/** False if a route is left out. */
function addRouter(
  app: App,
  member: Member,
  { name, matches = [], options, prefixes, dropped }: Router,
  target: number,
): boolean {
  member.service.spend(costOfSearch(2 * prefixes.length * matches.length));
  const unused = prefixes.filter((prefix) => !matches.some(({ path }) => path === prefix));
  const lost = [...dropped, ...unused.map((prefix) => `stripprefix ${prefix}`)];
  if (lost.length > 0)
    member.draft.say(`Left out of the route for Traefik's router ${name}: ${lost.join(', ')}.`);
  const added = matches.map(({ host, path = '/' }) =>
    addRoute(app, member, target, {
      host,
      path,
      ...options,
      ...(prefixes.includes(path) && { strip: true }),
    }),
  );
  return added.every(Boolean);
}

const mayOverlap = (some: Router['matches'], others: Router['matches']): boolean =>
  some === undefined ||
  others === undefined ||
  some.some(({ host }) => host === undefined || others.some((other) => (other.host ?? host) === host));

/** The port of the container, or why there is none. */
function targetOf(
  member: Member,
  services: Groups,
  service: string | undefined,
  entrance: Entrance,
): number | string {
  const [only, second] = services.keys();
  const name = service?.toLowerCase().replace(/@(?:docker|swarm)$/, '') ?? only;
  if (service === undefined && second !== undefined)
    return 'it does not say which of several services it uses.';
  if (service !== undefined && !services.has(name ?? '') && (only !== undefined || name?.includes('@'))) {
    return `it leads to ${service}, which this container does not define.`;
  }
  const settings = services.get(name ?? '');
  const scheme = settings?.get('loadbalancer.server.scheme') ?? 'http';
  if (scheme !== 'http') return `routes reach services by http, not ${scheme}.`;
  const lowest = Math.min(...listedTargetsOf(member));
  const port = Number(settings?.get('loadbalancer.server.port') ?? entrance.port ?? lowest);
  return Number.isInteger(port) && port > 0 ? port : 'the file does not name its port: add it to expose.';
}

function routerOf(app: App, name: string, labels: Labels, { middlewares, first, tls }: Entrance): Router {
  const { model } = app.project;
  const entryPoints = listIn(labels.get('entrypoints'));

  const isPlain = entryPoints.length > 0 && entryPoints.every(isWeb);
  const router: Router = {
    name,
    isPlain,
    matches: matchesOf(labels.get('rule') ?? '', (values) => model.spend({ values, chars: 0 })),
    options: {},
    prefixes: [],
    guards: [],
    dropped: [],
  };

  const hasTls = labels.get('tls') !== 'false' && [...labels.keys()].some((key) => key.startsWith('tls'));
  if (hasTls || (tls && !isPlain) || (entryPoints.length > 0 && entryPoints.every(isSecure)))
    router.options['tls'] = 'auto';
  // Another entry point may listen on a private address, and TLS options may ask for client certificates.
  if (entryPoints.length > 0 && !entryPoints.some((one) => isSecure(one) || isWeb(one))) {
    router.guards.push(`the entry point ${entryPoints.join(', ')}`);
  }
  if (labels.has('tls.options')) router.guards.push(`the TLS options ${labels.get('tls.options')}`);
  // T5. Such as noop@internal, which answers every request with an error.
  const service = labels.get('service') ?? '';
  if (middlewares.isStrict && /@(?!docker$|swarm$)/.test(service))
    router.guards.push(`the service ${service}`);
  router.dropped.push(
    ...[...labels.keys()].filter(
      (key) => !/^(?:rule|entrypoints|service|middlewares|tls|tls\.certresolver)$/.test(key),
    ),
  );
  addMiddlewares(router, [...first, ...listIn(labels.get('middlewares'))], {
    ...middlewares,
    spend: (cost) => model.spend(cost),
    forwardAuthOf: (settings) => forwardAuthOf(app, settings),
  });
  return { ...router, guards: [...new Set(router.guards)] };
}

/** The setting `orion-proxy` replaces `trustforwardheader`, and responses are streamed. */
const known = /^forwardauth\.(?:address|authresponseheaders|trustforwardheader|maxresponsebodysize)$/;

/** Translates the `settings` of one middleware `forwardauth`. Undefined unless it has an exact equivalent. */
function forwardAuthOf({ project, members }: App, settings: ReadonlyMap<string, string>): object | undefined {
  const address = settings.get('forwardauth.address') ?? '';
  if (serverUrlProblem(address) !== undefined || [...settings.keys()].some((key) => !known.test(key)))
    return undefined;
  const copyHeaders = settings.get('forwardauth.authresponseheaders')?.match(/[^\s,]+/g);
  const copied = copyHeaders && { copyHeaders };
  const { protocol, hostname, port, pathname, search } = new URL(address);
  project.model.spend(costOfSearch(members.size));
  const member = [...members.values()].find(({ title, service }) =>
    [title, service.get('container_name')?.text()].includes(hostname),
  );
  if (member === undefined) {
    // A name without a dot is a container of another project, and loopback was Traefik's own.
    return hostname.includes('.') && !isLoopback(hostname) ? { url: address, ...copied } : undefined;
  }
  if (protocol !== 'http:' || member.container['network'] !== undefined) return undefined;
  return {
    service: member.draft.name,
    port: portAt(member, Number(port || 80)),
    path: pathname + search,
    ...copied,
  };
}
