// `forwardAuth`: asks an authentication server about each request, as Traefik and Caddy do. The server gets a GET with the client's
// headers, and the original request in X-Forwarded-*.
//
// F1. Only a complete 2xx response admits a request.
// F2. The server is asked about the host and path that were routed. Not even a trusted proxy can name others: many pass on what
//     their clients send.
// F3. The client's values for `copyHeaders` are removed, also if the server sends none.

import type { RouteSpec } from '../../../model/network/route-schema.ts';
import type { Header } from '../exchange.ts';
import { changeHead, headChangesOf } from '../request-head.ts';
import type { Destination } from '../route.ts';
import { ExternalServer } from '../upstreams/external-server.ts';
import { AuthExchange } from './auth-exchange.ts';
import type { Middleware } from './middleware.ts';

/** F2. Servers that also support nginx read these. */
const nginxHeaders = ['X-Original-URL', 'X-Original-URI', 'X-Original-Method'];

export const forwardAuth: Middleware = ({ forwardAuth: auth }, { forward }) => {
  if (auth === undefined) return undefined;
  const { service = '', port, url, copyHeaders = [] } = auth;
  const upstream = url === undefined ? undefined : new ExternalServer('The authentication server', url, auth);
  const target = targetOf(auth);
  const fixed = [...nginxHeaders, ...copyHeaders].map((name): Header => [name, '']);
  if (url !== undefined) fixed.push(['Host', new URL(url).host]);
  return {
    onRequest(exchange, request, next) {
      const route = { ...request.route, port, upstream, responseHooks: [] };
      const to: Destination = { ...request, route, service, target };
      const hostPort = /:\d+$/.exec(exchange.host)?.[0] ?? '';
      changeHead(
        to,
        headChangesOf([
          ...fixed,
          ['X-Forwarded-Method', exchange.method],
          ['X-Forwarded-Host', request.hostName + hostPort],
          ['X-Forwarded-Uri', request.path.target],
        ]),
      );
      const onAdmitted = (headers: readonly string[]): void => {
        changeHead(
          request,
          headChangesOf(copyHeaders.map((name) => [name, valuesOf(headers, name).join(', ')])),
        ); // F3
        request.authCookies = valuesOf(headers, 'set-cookie');
        next(exchange, request);
      };
      forward(new AuthExchange(exchange, onAdmitted), to);
    },
    onResponse(_exchange, { headers }, { authCookies = [] }) {
      for (const cookie of authCookies) headers.push('Set-Cookie', cookie);
    },
  };
};

function targetOf({ url, path }: NonNullable<RouteSpec['forwardAuth']>): string {
  if (path !== undefined || url === undefined) return path ?? '/';
  const { pathname, search } = new URL(url);
  return pathname + search;
}

const valuesOf = (headers: readonly string[], name: string): readonly string[] =>
  headers.filter((_, at) => at % 2 === 1 && headers[at - 1]?.toLowerCase() === name.toLowerCase());
