// Traefik's labels as routes.
//
// T1. A router with a guard (traefik-middlewares.ts) is left out, and with it every route of the service that could serve the same requests.
// T2. If the app brings its own Traefik, or a proxy at port 80 or 443, it gets no routes, and its containers keep their labels.
// T3. A container on a shared network keeps its labels, too, for a Traefik in another stack. It also gets routes if their
//     entry points are known (traefik-entry-points.ts), and no service of orion uses ports 80 and 443.
// T4. While the cluster has a Traefik, or behind a proxy that the setting `orion-hosts` lists, a container keeps its labels on any
//     network, and gets no routes.
// T5. Whatever may close a part of a site counts as a guard.
// T6. A route matches whole segments, so `/login.php` can escape a protected `/login`. That is a guard, too.

import { isLoopback } from '../../../lib/address.ts';
import { validOrUndefined } from '../../../model/documents/yaml-setting.ts';
import { hostProblem, serverUrlProblem } from '../../../model/manifest/route-rules.ts';
import { parseMiddlewares } from '../../../model/network/middlewares.ts';
import { isTraefik } from '../../../model/network/own-proxies.ts';
import { isPrivateHost, localAddresses } from '../../../model/network/private-hosts.ts';
import { isBelow } from '../../../model/network/route-choice.ts';
import { nameOfRoute } from '../../../model/network/route-names.ts';
import { middlewaresSetting } from '../../../model/network/setting-names.ts';
import { protections } from '../../../model/network/stack-facts.ts';
import { costOfSearch } from '../load/budget.ts';
import { type App, imageNameOf, type Member } from './app.ts';
import { serviceOnRoutePorts } from './port-conflicts.ts';
import { listedTargetsOf, portAt } from './ports.ts';
import { addRoute, proxyOf } from './routes.ts';
import { isBehindProxy, ownProxiesOf, proxyNetworksOf, sharedNetworksOf } from './shared-networks.ts';
import { type Entry, entryOf, type Front, frontOf } from './traefik-entry-points.ts';
import { type Groups, groupsBelow, isWeb, type Labels, listIn } from './traefik-labels.ts';
import { addMiddlewares, type Definitions, type Effects } from './traefik-middlewares.ts';
import { type Match, matchesOf } from './traefik-rule.ts';

interface Router extends Effects {
  readonly name: string;
  readonly matches: readonly Match[] | undefined;
  /** It listens for plain HTTP only. */
  readonly isPlain: boolean;
  readonly priority: number;
  /** Absent if its entry point is known, or its routes exist. */
  readonly unknown?: Exclude<Entry, { kind: 'known' }>;
}

/** What applies to every router of a container. */
interface Entrance {
  readonly middlewares: Definitions;
  readonly front: Front;
}

const isOfTraefik = (name: string): boolean => /^traefik\./i.test(name);

const runsTraefik = (member: Member): boolean =>
  isTraefik(imageNameOf(member), [
    ...['command', 'args'].flatMap(
      (field) => (member.draft.get(field) as string[] | string | undefined) ?? [],
    ),
    ...member.env.keys(),
  ]);

/** Adds routes for Traefik's labels, and removes the labels that no Traefik can use. */
export function addTraefikRoutes(app: App, labelsByMember: ReadonlyMap<Member, Map<string, string>>): void {
  const own = new Map<Member, Labels>();
  const onWebPorts = proxyOf(app);
  const proxy = onWebPorts ?? [...app.members.values()].find(runsTraefik);
  for (const [member, labels] of labelsByMember) {
    const ofSwarm = member.service.get('deploy')?.get('labels')?.entries() ?? [];
    const found = [...labels].filter(([name]) => isOfTraefik(name));
    if (proxy === undefined) {
      const isKept = found.length > 0 && keepLabels(member, labels, app);
      if (!isKept) for (const [name] of found) labels.delete(name);
      if (isKept && isServed(member, app)) continue; // T4
      const occupant = isKept ? serviceOnRoutePorts(app) : undefined;
      if (occupant !== undefined) {
        app.findings.say(
          `Traefik's labels become no routes, because ${occupant.service} uses port ${occupant.port}. For orion's routes instead, delete that service and start again.`,
        );
        continue;
      }
      for (const [name, field] of ofSwarm) if (isOfTraefik(name)) found.push([name, field.text()]);
      own.set(
        member,
        new Map(found.map(([name, value]) => [name.toLowerCase().slice('traefik.'.length), value])),
      );
    } else if (found.length > 0) {
      const ofProxy = new Set(sharedNetworksOf(proxy, app).map(({ name }) => name));
      nameNetwork(
        labels,
        sharedNetworksOf(member, app).find(({ name }) => ofProxy.has(name)),
      );
      app.findings.info(
        `Traefik's labels stay on the containers, because ${proxy.title} ${proxy === onWebPorts ? 'publishes port 80 or 443' : 'serves them'}. For orion's routes instead, remove that service and import again.`,
      );
    }
  }
  const middlewares = groupsBelow(
    new Map([...own.values()].flatMap((labels) => Array.from(labels))),
    'http.middlewares.',
  );
  const text = app.cluster?.stacks?.middlewares;
  const given = text === undefined ? undefined : validOrUndefined(parseMiddlewares, text);
  const shared = new Map(Object.entries(given ?? {}).map(([name, options]) => [name.toLowerCase(), options]));
  for (const [member, labels] of own) {
    if (labels.size === 0) continue;
    if (isOn(labels.get('enable') ?? 'true')) {
      addRoutesOf(app, member, labels, {
        middlewares: { provider: 'docker', own: middlewares, shared },
        front: frontOf(networkOwnerOf(member, app), app),
      });
    } else member.draft.note("Left out: Traefik's labels, which are disabled.");
  }
}

/** T4. An app that has routes keeps them beside a Traefik on other ports. */
function isServed(member: Member, app: App): boolean {
  const { traefiks = [], routes = [] } = app.cluster?.stacks ?? {};
  const hasTraefik = traefiks.length > 0 && routes.every((one) => one.app !== app.name);
  return hasTraefik || ownProxiesOf(networkOwnerOf(member, app), app).length > 0;
}

/** Traefik ignores a container whose `enable` is no boolean. */
const isOn = (flag: string): boolean => /^(?:true|t|1)$/i.test(flag);

/** T3, T4. False if no Traefik can reach it. */
function keepLabels(member: Member, labels: Map<string, string>, app: App): boolean {
  const owner = networkOwnerOf(member, app);
  const isListed = isServed(member, app);
  if (isListed && app.cluster?.stacks?.isAdmin === false)
    member.draft.say("Traefik does not serve a developer's containers: let an admin start this project.");
  const [network] = [...proxyNetworksOf(owner, app), ...sharedNetworksOf(isListed ? owner : member, app)];
  if (network === undefined) return isListed;
  member.draft.note(`Traefik's labels stay on the container, for a Traefik on the network ${network.name}.`);
  nameNetwork(labels, network);
  return true;
}

/** Traefik could pick the network of the app, which it cannot reach. */
function nameNetwork(labels: Map<string, string>, network: { readonly name: string } | undefined): void {
  if (
    network !== undefined &&
    ![...labels.keys()].some((name) => name.toLowerCase() === 'traefik.docker.network')
  )
    labels.set('traefik.docker.network', network.name);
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
  const listed = [...all].map(([name, own]) => routerOf(app, name, own, entrance));
  // A router for HTTPS stands for its twin for HTTP, whose entry point then need not be known.
  const ruleOf = ({ name }: Router): string | undefined => all.get(name)?.get('rule');
  const secureRules = new Set(listed.filter((one) => !one.isPlain && 'tls' in one.options).map(ruleOf));
  const routers = listed.filter((one) => !(one.isPlain && one.unknown && secureRules.has(ruleOf(one))));
  // A Traefik that orion has not read may serve only containers that ask for it.
  const isUnasked = entrance.front.kind === 'unread' && !labels.has('enable');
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
    if (name !== undefined) router.guards.push(`its protection of longer names (${name})`); // T6
    const superior = superiorOf(member, router, routers);
    if (superior !== undefined) router.guards.push(`the priority of the router ${superior.name}`);
  }
  const closed = routers.filter(({ guards, unknown }) => guards.length > 0 || unknown?.kind === 'closed');
  // Of two routers for one place, such as for HTTP and HTTPS, the stricter one counts.
  for (const router of routers.toSorted((a, b) => strictness(b) - strictness(a))) {
    const { name } = router;
    const closedMatches = closed.reduce((sum, { matches = [] }) => sum + 1 + matches.length, 0);
    member.service.spend(costOfSearch(closedMatches * (router.matches?.length ?? 1) + member.ports.length));
    const target =
      problemOf(router, closed) ??
      (isUnasked && !hasRoutes(app, router)
        ? 'Traefik may ignore it: add the label traefik.enable=true.'
        : undefined) ??
      targetOf(member, services, all.get(name)?.get('service'));
    if (typeof target === 'string') {
      draft.add(
        isBehindProxy(member, app) ? 'check' : 'todo',
        `Left out: Traefik's router ${name} (${ruleOf(router) ?? 'no rule'}), because ${target}`,
      );
    }
    const isAdded = typeof target === 'number' && addRouter(app, member, router, target);
    if (protectionsOf(router) === 0) continue;
    // T5. A route with a host wins over one without, whatever their paths.
    const mayLose = router.matches?.some(({ host }) => host === undefined);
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

/** A protected router that Traefik prefers for the requests of `router`, whose longer path would win among routes. */
function superiorOf({ service }: Member, router: Router, all: readonly Router[]): Router | undefined {
  const { matches = [], options, priority } = router;
  return all.find((other) => {
    service.spend(costOfSearch(1));
    const isStricter = protections.some((key) => key in other.options && !(key in options));
    if (other.priority < priority || !isStricter || (other.isPlain && 'tls' in options)) return false;
    service.spend(costOfSearch(matches.length * (other.matches?.length ?? 0)));
    return other.matches?.some(({ host, path = '/' }) =>
      matches.some(
        (own) => own.host === host && (own.path ?? '/') !== path && isBelow(own.path ?? '/', path),
      ),
    );
  });
}

/** Why `router` cannot become routes. `closed`: the protected routers that do not. */
function problemOf(
  { matches, guards, options, isPlain, unknown }: Router,
  closed: readonly Router[],
): string | undefined {
  if (guards.length > 0)
    return `without ${guards.join(' and ')} it could be open to everyone. Add a route with auth or allow${guards.some((one) => /^the middleware \S+$/.test(one)) ? `, or define it in the setting ${middlewaresSetting}` : ''}.`;
  if (unknown?.kind === 'closed')
    return `it could be more open than ${unknown.doubt}. If that serves everyone, ${unknown.hint}. Otherwise put its allow or auth between the braces.`;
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
  { name, matches = [], options, prefixes, dropped, unknown }: Router,
  target: number,
): boolean {
  member.service.spend(costOfSearch(2 * prefixes.length * matches.length));
  const unused = prefixes.filter((prefix) => !matches.some(({ path }) => path === prefix));
  const lost = [...dropped, ...unused.map((prefix) => `stripprefix ${prefix}`)];
  if (lost.length > 0)
    member.draft.say(`Left out of the route for Traefik's router ${name}: ${lost.join(', ')}.`);
  const isLimited = (host = '.'): boolean =>
    unknown !== undefined && !('allow' in options) && !isPrivateHost(host);
  const limited = matches.filter(({ host }) => isLimited(host)).map(({ host = '*' }) => host);
  if (limited.length > 0)
    member.draft.say(
      `Only private addresses reach ${[...new Set(limited)].join(', ')}, because orion does not know ${unknown?.doubt}. To serve everyone, ${unknown?.hint}, and start again.`,
    );
  const added = matches.map(({ host, path = '/' }) =>
    addRoute(app, member, target, {
      host,
      path,
      ...(isLimited(host) && { allow: localAddresses }),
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
function targetOf(member: Member, services: Groups, service: string | undefined): number | string {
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
  const port = Number(settings?.get('loadbalancer.server.port') ?? lowest);
  return Number.isInteger(port) && port > 0 ? port : 'the file does not name its port: add it to expose.';
}

function routerOf(app: App, name: string, labels: Labels, { middlewares, front }: Entrance): Router {
  const { model } = app.project;
  const entryPoints = listIn(labels.get('entrypoints'));
  const entry = entryOf(entryPoints, front, middlewares.shared);
  const isPlain = entryPoints.length > 0 && entryPoints.every(isWeb);
  const router: Router = {
    name,
    isPlain,
    priority: Number(labels.get('priority')) || (labels.get('rule') ?? '').length,
    matches: matchesOf(labels.get('rule') ?? '', (values) => model.spend({ values, chars: 0 })),
    options: {},
    prefixes: [],
    guards: [],
    dropped: [],
  };

  const hasTls = labels.get('tls') !== 'false' && [...labels.keys()].some((key) => key.startsWith('tls'));
  if (hasTls || entry.isSecure) router.options['tls'] = 'auto';
  // A parent's middlewares come first, and TLS options may ask for client certificates.
  if (labels.has('parentrefs')) router.guards.push(`the parent router ${labels.get('parentrefs')}`);
  if (labels.has('tls.options')) router.guards.push(`the TLS options ${labels.get('tls.options')}`);
  // T5. Such as noop@internal, which answers every request with an error.
  const service = labels.get('service') ?? '';
  if (/@(?!docker$|swarm$)/.test(service)) router.guards.push(`the service ${service}`);
  router.dropped.push(
    ...[...labels.keys()].filter(
      (key) => !/^(?:rule|entrypoints|service|middlewares|tls|tls\.certresolver)$/.test(key),
    ),
  );
  addMiddlewares(
    router,
    [
      ...(entry.kind === 'known' && entry.key !== undefined ? [entry.key] : []),
      ...listIn(labels.get('middlewares')),
    ],
    {
      ...middlewares,
      spend: (cost) => model.spend(cost),
      forwardAuthOf: (settings) => forwardAuthOf(app, settings),
    },
  );
  const isKnown = entry.kind === 'known' || (entry.mayStay && hasRoutes(app, router));
  return { ...router, guards: [...new Set(router.guards)], ...(!isKnown && { unknown: entry }) };
}

/** Whether the app has the routes of a router already, with no protection that it lacks (E4 of traefik-entry-points.ts). */
function hasRoutes({ name, cluster, project }: App, { matches = [], options }: Router): boolean {
  const routes = cluster?.stacks?.routes ?? [];
  project.model.spend(costOfSearch(routes.length * matches.length));
  return matches.every(({ host, path = '/' }) => {
    const wanted = nameOfRoute({ ...(host !== undefined && { host }), path });
    const found = routes.find((one) => one.app === name && one.name === wanted);
    return (
      found !== undefined &&
      [...(found.protections ?? []), ...(found.hasTls ? ['tls'] : [])].every((key) => key in options)
    );
  });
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
