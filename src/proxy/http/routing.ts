// Finds the destination of a request and passes it to its route's middleware.

import type { Exchange } from './exchange.ts';
import { refuse } from './pages.ts';
import { parsePath } from './paths.ts';
import type { Destination } from './route.ts';
import type { Router } from './router.ts';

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
