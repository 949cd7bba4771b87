// Routes WebSocket upgrades, which bypass Fastify's router.
//
// G1. A rejected client gets an HTTP error, and its socket is released whether or not it closes its side.
// G2. Only WebSocket version 13 is accepted. A client that offers an upgrade to HTTP/2 gets an error that asks it not
//     to.

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { Callers } from './callers.ts';
import { asOrionError } from './errors.ts';
import { admitLinked } from './linked.ts';
import { endWith } from './serving.ts';
import type { Guard } from './spec/route.ts';

/** Takes over a connection. Its errors are sent to the client. */
export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => void | Promise<void>;

export interface GuardedUpgrade extends Guard {
  readonly upgrade: Upgrade;
}

/** Throws MALFORMED unless the request asks for a WebSocket of version 13 (G2). */
function assertWebSocket({ method, headers }: IncomingMessage): void {
  const protocol = headers.upgrade ?? '';
  if (protocol.toLowerCase() !== 'websocket') {
    throw new OrionError(
      'MALFORMED',
      `This speaks HTTP/1.1, and WebSocket: leave "Upgrade: ${protocol}" out.`,
    );
  }
  if (method !== 'GET') throw new OrionError('MALFORMED', 'A WebSocket upgrade must use GET.');
  if (headers['sec-websocket-version'] !== '13') {
    throw new OrionError('MALFORMED', 'Sec-WebSocket-Version is 13.');
  }
  if (!/^[+/0-9A-Za-z]{22}==$/.test(headers['sec-websocket-key'] ?? '')) {
    throw new OrionError('MALFORMED', 'Sec-WebSocket-Key must be 16 bytes in base64.');
  }
}

/** In the path of a route, `{name}` stands for one part and a final `{path}` for the rest. */
function findRoute(
  routes: Readonly<Record<string, GuardedUpgrade>>,
  url: string | undefined,
): GuardedUpgrade | undefined {
  const parts = (url ?? '').split('?', 1)[0]?.split('/') ?? [];
  const isRoute = (pattern: string): boolean => {
    const wanted = pattern.split('/');
    const fits = wanted.at(-1) === '{path}' ? wanted.length <= parts.length : wanted.length === parts.length;
    return fits && wanted.every((part, i) => part.startsWith('{') || part === parts[i]);
  };
  return Object.entries(routes).find(([pattern]) => isRoute(pattern))?.[1];
}

export function routeUpgrades(
  server: { on(event: 'upgrade', listener: Upgrade): unknown },
  options: {
    /** The keys are paths. */
    readonly routes: Readonly<Record<string, GuardedUpgrade>>;
    /** Throws if the request is not admitted. */
    readonly admit: (request: IncomingMessage) => void;
    readonly callers: Pick<Callers, 'isLocked' | 'admit'>;
    readonly log: Log;
  },
): void {
  const { routes, admit, callers, log } = options;
  const refuse = (socket: Duplex, error: unknown): void => {
    const refusal = asOrionError(error);
    if (refusal === undefined) log({ error: messageOf(error) }, 'request failed');
    endWith(socket, refusal ?? new OrionError('INTERNAL', 'This peer has a bug; its log says more.')); // G1
  };
  const serve: Upgrade = async (request, socket, head) => {
    admit(request);
    assertWebSocket(request); // G2
    const route = findRoute(routes, request.url);
    if (route === undefined)
      throw new OrionError('NOT_FOUND', 'There is no WebSocket endpoint at this path.');
    if (!admitLinked(request, route) && callers.isLocked) await callers.admit(request, route);
    if (!socket.destroyed) await route.upgrade(request, socket, head);
  };
  server.on('upgrade', (request, socket, head) => {
    const onError = (): void => void socket.destroy();
    socket.on('error', onError); // There may be no other listener yet.
    Promise.resolve(serve(request, socket, head))
      .catch((error: unknown) => refuse(socket, error))
      .finally(() => socket.off('error', onError));
  });
}
