// What happens with a request before a service sees it: its route, and what the route says of the client.

import type { Certificates } from './certificates.ts';
import { chooseByCookies } from './client-cookies.ts';
import type { Exchange } from './exchange.ts';
import { refuse } from './pages.ts';
import type { Destination } from './passage.ts';
import type { Passwords } from './passwords.ts';
import { parsePath, stripped } from './paths.ts';
import { isAllowed, publishedRoute, type Route } from './route.ts';
import type { Host, Router } from './router.ts';

export interface GateOptions {
  readonly router: Router;
  readonly certificates: Certificates;
  readonly passwords: Passwords;
  /** At which port routes are served with TLS; undefined: at none. */
  readonly httpsPort: () => number | undefined;
  readonly forward: (exchange: Exchange, to: Destination) => void;
}

const none: readonly string[] = [];

export class Gate {
  readonly #options: GateOptions;
  readonly #published = new Map<string, Route>();

  constructor(options: GateOptions) {
    this.#options = options;
  }

  /** The rows have changed. */
  update(): void {
    this.#published.clear();
  }

  pass(exchange: Exchange): void {
    const { published } = exchange.client;
    if (published !== undefined) {
      const { service, port } = published;
      const route = this.#publishedRoute(service, port);
      return this.#options.forward(exchange, { route, service, target: exchange.target, cookies: none });
    }
    const { router } = this.#options;
    const host = router.host(exchange.host);
    const path = parsePath(exchange.target);
    if (host === undefined || path === undefined)
      return refuse(exchange, { status: 400, text: 'The host or the path of this request is invalid.' });
    const challenge = router.challengeAnswer(path.compared);
    if (challenge !== undefined) return exchange.reply(200, ['Content-Type', 'text/plain'], challenge);
    const route = router.route(host, path.compared === '*' ? '/' : path.compared);
    if (route === undefined) {
      const text = `No route leads from ${host.name}${path.compared} to a service. \`orion get routes\` shows all.`;
      return refuse(exchange, { status: 404, text });
    }
    exchange.route = route.name;
    exchange.service = route.service;
    if (this.#redirects(exchange, route, host) || !this.#admits(exchange, route)) return undefined;
    const target = route.spec.strip === true ? stripped(path, route.path) : path.target;
    return this.#forward(exchange, route, target);
  }

  #forward(exchange: Exchange, route: Route, target: string): void {
    const { spec, service } = route;
    if (service === undefined) return refuse(exchange, { status: 404, text: 'This route has no service.' });
    const { forward } = this.#options;
    if (spec.sticky !== true && spec.canary === undefined)
      return forward(exchange, { route, service, target, cookies: none });
    return forward(exchange, { route, target, ...chooseByCookies(exchange, route, service) });
  }

  #redirects(exchange: Exchange, route: Route, host: Host): boolean {
    const { redirect, tls } = route.spec;
    const port = this.#options.httpsPort();
    const { isSecure } = exchange.client;
    if (!isSecure && port !== undefined && tls !== 'off' && this.#options.certificates.has(host.name)) {
      sendTo(exchange, `https://${host.name}${port === 443 ? '' : `:${port}`}${exchange.target}`);
      return true;
    }
    if (redirect === undefined || !this.#admits(exchange, route)) return redirect !== undefined;
    // A URL without a path keeps that of the request.
    sendTo(exchange, /^\w+:\/\/[^/?#]+$/.test(redirect) ? redirect + exchange.target : redirect);
    return true;
  }

  /** Whether the client may use the route. If not, it is told why. */
  #admits(exchange: Exchange, { spec, allowed }: Route): boolean {
    const { auth, bodyMax, maintenance, errorPage } = spec;
    if (allowed !== undefined && !isAllowed(allowed, exchange.client.address)) {
      refuse(exchange, { status: 403, text: `${exchange.client.address} may not use this route.` });
      return false;
    }
    if (auth !== undefined) {
      const isKnown = this.#options.passwords.allows(auth, exchange.header('authorization'));
      if (isKnown === undefined) {
        const text = `The passwords of this route are missing: the secret ${auth}. \`orion secret set ${auth} -f FILE\` sets it.`;
        refuse(exchange, { status: 503, text });
      } else if (!isKnown) {
        const headers = ['WWW-Authenticate', 'Basic realm="orion", charset="UTF-8"'];
        refuse(exchange, { status: 401, text: 'This page needs a user name and a password.', headers });
      }
      if (isKnown !== true) return false;
    }
    if (maintenance === true) {
      refuse(exchange, {
        status: 503,
        text: 'This service is being maintained.',
        headers: ['Retry-After', '60'],
        errorPage,
      });
      return false;
    }
    if (bodyMax !== undefined && (exchange.bodyLength ?? 0) > bodyMax) {
      refuse(exchange, { status: 413, text: `This route takes ${bodyMax} bytes at most.` });
      return false;
    }
    return true;
  }

  #publishedRoute(service: string, port: string): Route {
    const key = `${service}/${port}`;
    let route = this.#published.get(key);
    if (route === undefined) this.#published.set(key, (route = publishedRoute(service, port)));
    return route;
  }
}

/** Browsers may remember it for an hour: a route can change. */
const sendTo = (exchange: Exchange, url: string): void =>
  exchange.reply(308, ['Location', url, 'Cache-Control', 'max-age=3600'], '');
