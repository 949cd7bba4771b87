// Which web pages may call this peer: its own dashboard, and the dashboard of another peer after a failover.
//
// O1. An open cluster has no credentials, so the origin decides. Other ports of the same host are foreign: services listen there.
// O2. In a locked cluster, people call peers by any name, so only scheme and port are known. The ticket of the session decides:
//     the peer never permits cookies across origins.

import type { FastifyReply, FastifyRequest } from 'fastify';
import type { IncomingMessage } from 'node:http';

/** People call a local peer by either name. */
const localNames: ReadonlySet<string> = new Set(['localhost', '127.0.0.1']);

/** Whether a browser sent this for a page of another origin. A page can neither set nor remove these headers. */
export function isCrossOrigin({ headers }: IncomingMessage): boolean {
  const { origin, host, 'sec-fetch-site': site } = headers;
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  return origin !== undefined && origin.replace(/^https?:\/\//, '') !== host;
}

/** WebSocket libraries also send an Origin, often `http://localhost`, which stays allowed. */
const isBrowser = ({ headers }: IncomingMessage): boolean =>
  headers['sec-fetch-site'] !== undefined || headers['user-agent']?.startsWith('Mozilla/') === true;

export class PageOrigins {
  readonly #apis: () => readonly string[];
  readonly #isLocked: () => boolean;

  /** `apis`: the URLs of all peers. */
  constructor(apis: () => readonly string[], isLocked: () => boolean) {
    this.#apis = apis;
    this.#isLocked = isLocked;
  }

  /** The peers, for a Content-Security-Policy. Anyone can read that, so a secure cluster names only their ports (O2). */
  policySources(request: IncomingMessage): readonly string[] {
    return this.#peers(request).map(({ protocol, hostname, port }) => {
      const isNamed = !this.#isLocked() && /^[a-z\d.-]+$/.test(hostname); // A policy cannot name an IPv6 address.
      return `${protocol}//${isNamed ? hostname : '*'}${port === '' ? '' : `:${port}`}`;
    });
  }

  /** With the scheme of `request`: the members of a cluster that was locked later keep their `http:` URLs. */
  #peers({ socket }: IncomingMessage): readonly URL[] {
    const scheme = 'encrypted' in socket || this.#isLocked() ? 'https:' : 'http:';
    const urls = this.#apis().map((api) => api.replace(/^https?:/, scheme));
    return urls.filter((url) => URL.canParse(url)).map((url) => new URL(url));
  }

  /** Whether the page that sent the request may be the dashboard of a peer (O1, O2). */
  isOfPeer(request: IncomingMessage): boolean {
    const { origin } = request.headers;
    if (origin === undefined || !URL.canParse(origin)) return false;
    const page = new URL(origin);
    const isHost = (name: string): boolean =>
      this.#isLocked() || name === page.hostname || (localNames.has(name) && localNames.has(page.hostname));
    return this.#peers(request).some(
      ({ protocol, hostname, port }) => protocol === page.protocol && port === page.port && isHost(hostname),
    );
  }

  /** O1. A request without an Origin is a link that the user follows, or a read whose response the page cannot see. */
  isForeign(request: IncomingMessage): boolean {
    if (request.headers.origin === undefined) return false;
    return isBrowser(request) && isCrossOrigin(request) && !this.isOfPeer(request);
  }

  /** Lets the dashboard of a peer read the response (CORS). Returns true if it has responded to a preflight. */
  share({ raw: request }: FastifyRequest, reply: FastifyReply): boolean {
    const { origin, 'access-control-request-method': method } = request.headers;
    if (origin === undefined || !this.isOfPeer(request)) return false;
    // On the raw response, which streams write to.
    reply.raw.setHeader('access-control-allow-origin', origin).setHeader('vary', 'origin');
    if (request.method !== 'OPTIONS' || method === undefined) return false;
    reply.headers({
      'access-control-allow-methods': 'GET, POST, PUT, DELETE',
      'access-control-allow-headers':
        'authorization, content-type, idempotency-key, if-match, if-none-match, orion-time-zone',
      'access-control-max-age': '7200',
    });
    reply.code(204).send();
    return true;
  }
}
