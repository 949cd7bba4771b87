// Registers the handlers of routes with Fastify. Each Fastify route carries its entry, from which the guards read the access.

import type { FastifyInstance } from 'fastify';
import { assert } from '../../lib/assert.ts';
import type { ApiContext } from './context.ts';
import type { Handler, RequestHandler } from './handle.ts';
import { alwaysContinue } from './request.ts';
import type { Route } from './spec/route.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Absent for a request that matches no route. */
    readonly route?: Route;
  }
}

/** Throws unless the handlers and the entries of `context.routeTable` match one to one (T1 of spec/route.ts). */
export function registerRoutes(
  app: FastifyInstance,
  context: ApiContext,
  handlers: readonly Handler[],
): void {
  const unhandled = new Set(context.routeTable);
  for (const handler of handlers) {
    if (handler.kind !== 'request') continue;
    const { route, parsers } = handler;
    assert(
      unhandled.delete(route),
      `${route.method} ${route.path} has an entry in the table, and one handler`,
    );
    if (parsers === undefined) register(app, context, handler);
    else {
      app.register(async (scope) => {
        parsers(scope);
        alwaysContinue(scope);
        register(scope, context, handler);
      });
    }
  }
  const [missing] = unhandled;
  assert(missing === undefined, `${missing?.method} ${missing?.path} has a handler`);
}

function register(scope: FastifyInstance, context: ApiContext, { route, serve }: RequestHandler): void {
  scope.route({
    method: route.method,
    url: route.path.replace('{path}', '*').replaceAll(/\{(\w+)\}/g, ':$1'),
    config: { route },
    handler: (request, reply) => serve(context, request, reply),
  });
}
