// Compiles a route: keeps the middleware that it uses, and chains their request hooks in front of `forward`.

import { type RouteSpec, routeTimeoutSeconds } from '../../model/network/route-schema.ts';
import { middleware } from './middleware/list.ts';
import type { Handler, Hooks, MiddlewareContext } from './middleware/middleware.ts';
import { refuse } from './pages.ts';
import { parsePath } from './paths.ts';

export interface Route {
  /** Undefined for a published port. */
  readonly name: string | undefined;
  readonly path: string;
  readonly service: string | undefined;
  readonly port: string | undefined;
  readonly timeoutMs: number;
  readonly errorPage: string | undefined;
  /** Without request hooks, this is `forward` itself. */
  readonly handle: Handler;
  readonly responseHooks: readonly NonNullable<Hooks['onResponse']>[];
  readonly switchHooks: readonly NonNullable<Hooks['onSwitch']>[];
}

export interface RouteContext extends MiddlewareContext {
  readonly forward: Handler;
}

const refuseWithoutService: Handler = (exchange) =>
  refuse(exchange, { status: 404, text: 'This route has no service.' });

export function compileRoute(name: string | undefined, spec: RouteSpec, context: RouteContext): Route {
  const used = middleware.flatMap((compile) => compile(spec, context) ?? []);
  return {
    name,
    path: parsePath(spec.path)?.compared ?? spec.path,
    service: spec.service,
    port: spec.port,
    timeoutMs: (spec.timeoutSeconds ?? routeTimeoutSeconds) * 1_000,
    errorPage: spec.errorPage,
    handle: used
      .flatMap(({ onRequest }) => onRequest ?? [])
      .reduceRight<Handler>(
        (next, onRequest) => (exchange, request) => onRequest(exchange, request, next),
        spec.service === undefined ? refuseWithoutService : context.forward,
      ),
    responseHooks: used.flatMap(({ onResponse }) => onResponse ?? []),
    switchHooks: used.flatMap(({ onSwitch }) => onSwitch ?? []),
  };
}
