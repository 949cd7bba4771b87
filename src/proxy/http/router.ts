// Compiles the routes, and finds that of a request by the rules of src/model/network/route-choice.ts.

import { hostNamesFor, isBelow } from '../../model/network/route-choice.ts';
import { type RouteSpec, routeTimeoutSeconds } from '../../model/network/route-schema.ts';
import { gatewayLimits } from '../llm/limits.ts';
import type { NetworkTable } from '../table.ts';
import type { PublishedTarget } from './client-connection.ts';
import type { Exchange } from './exchange.ts';
import { httpLimits } from './limits.ts';
import { middleware } from './middleware/list.ts';
import type { MiddlewareContext } from './middleware/middleware.ts';
import { refuse } from './pages.ts';
import { parsePath } from './paths.ts';
import type { Destination, Handler, Route } from './route.ts';
import { ExternalServer } from './upstreams/external-server.ts';
import type { Upstream } from './upstreams/upstream.ts';

/** The routes of one Host header. */
export interface Host {
  /** In lower case, without port. */
  readonly name: string;
  /** The longest path first. */
  readonly routes: readonly Route[];
}

export class Router {
  readonly #table: NetworkTable;
  readonly #context: RouteContext;
  readonly #published = new Map<string, Route>();
  /** By host name, `*.` included; every other host is the empty name. */
  #routes: ReadonlyMap<string, readonly Route[]> = new Map();
  /** A cache by raw Host header, cleared on each change. */
  #hosts = new Map<string, Host | undefined>();
  #answers: ReadonlyMap<string, string> = new Map();

  constructor(table: NetworkTable, context: RouteContext) {
    this.#context = context;
    this.#table = table;
    this.update();
    table.onChange(() => this.#published.clear());
  }

  /** The rows have changed. */
  update(): void {
    const routes = new Map<string, Route[]>();
    for (const [name, row] of this.#table.entries('route')) {
      const spec = row.level3 ?? row;
      const host = spec.host?.toLowerCase() ?? '';
      const route = compileRoute(name, spec, this.#context);
      const before = routes.get(host);
      if (before === undefined) routes.set(host, [route]);
      else before.push(route);
    }
    for (const list of routes.values()) list.sort((a, b) => b.path.length - a.path.length);
    this.#routes = routes;
    this.#hosts = new Map();
    this.#answers = new Map(
      this.#table
        .entries('certificate')
        .flatMap(([, { challenges = [] }]) =>
          challenges.flatMap((one) => (one.type === 'http-01' ? [[one.token, one.answer] as const] : [])),
        ),
    );
  }

  /** Undefined if the Host header is invalid. */
  host(written: string): Host | undefined {
    if (this.#hosts.has(written)) return this.#hosts.get(written);
    const name = hostName(written);
    const host = name === undefined ? undefined : { name, routes: this.#routesOf(name) };
    if (this.#hosts.size >= httpLimits.hostsMax) this.#hosts.clear(); // clients control the keys
    this.#hosts.set(written, host);
    return host;
  }

  route(host: Host, path: string): Route | undefined {
    for (const route of host.routes) if (isBelow(path, route.path)) return route;
    return undefined;
  }

  /** The route of a published port, which has no options. */
  published({ service, port }: PublishedTarget): Route {
    const key = `${service}/${port}`;
    let route = this.#published.get(key);
    if (route === undefined) {
      route = compileRoute(undefined, { path: '/', tls: 'off', service, port }, this.#context);
      this.#published.set(key, route);
    }
    return route;
  }

  /** The route of the API's model requests. */
  get ofApi(): Route {
    return compileRoute(undefined, { path: '/', tls: 'off', models: '*' }, this.#context);
  }

  /** The response to an ACME HTTP-01 challenge at `path`. */
  challengeAnswer(path: string): string | undefined {
    if (this.#answers.size === 0 || !path.startsWith(challengePath)) return undefined;
    return this.#answers.get(path.slice(challengePath.length));
  }

  #routesOf(name: string): readonly Route[] {
    for (const host of hostNamesFor(name)) {
      const routes = this.#routes.get(host);
      if (routes !== undefined) return routes;
    }
    return [];
  }
}

const challengePath = '/.well-known/acme-challenge/';

/** In lower case, without port and without a dot at the end. */
function hostName(written: string): string | undefined {
  const parts = /^(\[[\da-f:.]+\]|[\w.~%!$&'()*+,=-]*)(?::\d*)?$/i.exec(written);
  return parts?.[1]?.toLowerCase().replace(/\.$/, '');
}

/** Finds the destination of a request and passes it to its route's middleware. */
export function routeRequest(
  exchange: Exchange,
  router: Router,
  forward: (exchange: Exchange, to: Destination) => void,
): void {
  const { published } = exchange.client;
  if (published !== undefined) {
    const route = router.published(published);
    return forward(exchange, { route, service: published.service, target: exchange.target });
  }
  const host = router.host(exchange.host);
  const path = parsePath(exchange.target);
  if (host === undefined || path === undefined)
    return refuse(exchange, { status: 400, text: 'The host or the path of this request is invalid.' });
  const challenge = router.challengeAnswer(path.compared);
  if (challenge !== undefined) return exchange.reply(200, ['Content-Type', 'text/plain'], challenge);
  const route = router.route(host, path.compared === '*' ? '/' : path.compared);
  if (route === undefined) {
    const text = `No route matches ${host.name}${path.compared}. List routes with \`orion get routes\`.`;
    return refuse(exchange, { status: 404, text });
  }
  exchange.route = route.name;
  exchange.service = route.service;
  const service = route.service ?? ''; // unused for a redirect or an upstream
  return route.handle(exchange, { route, service, target: path.target, hostName: host.name, path });
}

export interface RouteContext extends MiddlewareContext {
  readonly peers: Upstream;
}

const refuseWithoutService: Handler = (exchange) =>
  refuse(exchange, { status: 404, text: 'This route has no service.' });

/** Keeps the middleware that the route uses, and chains their request hooks in front of `forward`. */
export function compileRoute(name: string | undefined, spec: RouteSpec, context: RouteContext): Route {
  const used = middleware.flatMap((compile) => compile(spec, context) ?? []);
  const upstream = upstreamOf(spec, context);
  // A published port stands in for the service's own, and peers have health checks.
  const mayBeSilent = (name === undefined && spec.models === undefined) || spec.dashboard === true;
  const defaultSeconds = spec.models === undefined ? routeTimeoutSeconds : gatewayLimits.timeoutSeconds;
  return {
    name,
    path: parsePath(spec.path)?.compared ?? spec.path,
    service: spec.service,
    port: spec.port,
    upstream,
    timeoutMs: mayBeSilent ? Infinity : (spec.timeoutSeconds ?? defaultSeconds) * 1_000,
    errorPage: spec.errorPage,
    handle: used
      .flatMap(({ onRequest }) => onRequest ?? [])
      .reduceRight<Handler>(
        (next, onRequest) => (exchange, request) => onRequest(exchange, request, next),
        (spec.service ?? upstream) === undefined ? refuseWithoutService : context.forward,
      ),
    responseHooks: used.flatMap(({ onResponse }) => onResponse ?? []),
    switchHooks: used.flatMap(({ onSwitch }) => onSwitch ?? []),
  };
}

function upstreamOf(spec: RouteSpec, { peers }: RouteContext): Upstream | undefined {
  if (spec.url !== undefined) return new ExternalServer('The server of this route', spec.url, spec);
  return spec.dashboard === true ? peers : undefined;
}
