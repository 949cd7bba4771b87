// Compiles a route: keeps the middleware that it uses, and chains their request hooks in front of `forward`.

import { type RouteSpec, routeTimeoutSeconds } from '../../model/network/route-schema.ts';
import { gatewayLimits } from '../llm/limits.ts';
import { middleware } from './middleware/list.ts';
import type { Handler, Hooks, MiddlewareContext } from './middleware/middleware.ts';
import { refuse } from './pages.ts';
import { parsePath } from './paths.ts';
import { ExternalServer } from './upstreams/external-server.ts';
import type { Upstream } from './upstreams/upstream.ts';

export interface Route {
  /** Undefined for a published port, and for the API's model requests. */
  readonly name: string | undefined;
  readonly path: string;
  readonly service: string | undefined;
  readonly port: string | undefined;
  /** Gets the requests in place of a service. */
  readonly upstream: Upstream | undefined;
  /** How long the server may be silent. */
  readonly timeoutMs: number;
  readonly errorPage: string | undefined;
  /** Without request hooks, this is `forward` itself. */
  readonly handle: Handler;
  readonly responseHooks: readonly NonNullable<Hooks['onResponse']>[];
  readonly switchHooks: readonly NonNullable<Hooks['onSwitch']>[];
}

export interface RouteContext extends MiddlewareContext {
  readonly peers: Upstream;
}

const refuseWithoutService: Handler = (exchange) =>
  refuse(exchange, { status: 404, text: 'This route has no service.' });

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
