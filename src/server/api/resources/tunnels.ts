// `GET /api/services/:name/tunnel`: a WebSocket to a replica, for `orion exec`, `cp` and `forward`
// (src/protocol/agent/tunnel.ts). Agents are connected to the leader, so other peers forward the connection, at most
// once.

import type { FastifyInstance } from 'fastify';
import { type WebSocket, WebSocketServer } from 'ws';
import { OrionError } from '../../../lib/errors.ts';
import { textOf } from '../../../lib/http.ts';
import { limits } from '../../../lib/limits.ts';
import { openWebSocket } from '../../../platform/net/sockets.ts';
import { join } from '../../../platform/tunnels/joining.ts';
import type { TunnelTarget } from '../../../protocol/agent/tunnel.ts';
import { problemSchema } from '../../../protocol/api/problem-schema.ts';
import { protectionOf } from '../../state/authorization.ts';
import { callerHeaders, callerOf, restrictedRoleOf } from '../callers.ts';
import type { ApiContext } from '../context.ts';
import { forwardedHeader } from '../pass-on.ts';
import { count, queryOf } from '../request.ts';
import type { Upgrade } from '../upgrades.ts';
import { absent } from './reading.ts';

/** Connects clients with replicas. */
export interface TunnelSource {
  /** `index` undefined: any replica that is ready. Throws CONFLICT or BUSY. */
  find(service: string, index: number | undefined): TunnelTarget;
  /** `caller`: for the audit. */
  open(client: WebSocket, target: TunnelTarget, caller: string): void;
}

/** For requests that are no WebSocket. */
export function tunnelRoute(app: FastifyInstance): void {
  app.get('/api/services/:name/tunnel', () => {
    throw new OrionError('MALFORMED', 'This is a WebSocket endpoint: send "Upgrade: websocket".');
  });
}

type Request = Parameters<Upgrade>[0];

export function tunnelUpgrade(app: FastifyInstance, context: ApiContext, tunnels: TunnelSource): Upgrade {
  const { controlPlane, clients } = context;
  const server = new WebSocketServer({
    noServer: true,
    maxPayload: limits.tunnelFrameBytesMax,
    perMessageDeflate: false,
  });
  app.addHook('preClose', async () => {
    for (const client of server.clients) client.terminate();
    server.close();
  });
  return async (request, socket, head) => {
    const replica = count(queryOf(request, ['replica']), 'replica', limits.replicasMax, undefined);
    const accept = (take: (client: WebSocket) => void): void => {
      let accepted: WebSocket | undefined;
      clients.openStream({
        socket: request.socket,
        response: request.socket,
        onStop: () => accepted?.terminate(),
      });
      server.handleUpgrade(request, socket, head, (client) => {
        accepted = client;
        take(client);
      });
    };
    if (controlPlane.controlTerm() === undefined) {
      const leader = await openAtLeader(context, request);
      try {
        return accept((client) => {
          join(client, leader);
          leader.resume();
        });
      } finally {
        if (leader.isPaused) leader.terminate(); // the client was refused, or is gone
      }
    }
    await controlPlane.readBarrier();
    const service = nameIn(request);
    const { view } = controlPlane;
    const found = view.services.get(service);
    if (found === undefined) throw absent('services', service);
    const protection = restrictedRoleOf(request) && protectionOf(view, found);
    if (protection !== undefined) throw new OrionError('FORBIDDEN', protection);
    const target = tunnels.find(service, replica);
    const { name } = callerOf(request);
    accept((client) => tunnels.open(client, target, name));
  };
}

/** The service that the path names. */
function nameIn({ url = '' }: Request): string {
  const [, , , name = ''] = url.split('/');
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // No service has that name.
  }
}

/** Rejects with the leader's error, or NO_LEADER. */
async function openAtLeader(
  { controlPlane, securityToPeers }: ApiContext,
  request: Request,
): Promise<WebSocket> {
  const target = controlPlane.leaderApi();
  if (target === undefined || request.headers[forwardedHeader] !== undefined) {
    throw new OrionError('NO_LEADER', 'No leader is available to reach the agents; retry.');
  }
  const leader = openWebSocket({ target, security: securityToPeers?.() }, request.url ?? '', {
    handshakeTimeout: limits.requestMs,
    maxPayload: limits.tunnelFrameBytesMax,
    perMessageDeflate: false,
    headers: { [forwardedHeader]: '1', ...callerHeaders(request) },
  });
  return new Promise((resolve, reject) => {
    leader.once('open', () => {
      leader.pause(); // Until the client is there.
      resolve(leader);
    });
    leader.on('error', (cause) => {
      reject(new OrionError('NO_LEADER', 'The leader did not respond; retry.', { cause }));
    });
    leader.once('unexpected-response', (_request, response) => {
      textOf(response)
        .then((text) => {
          const { code, detail } = problemSchema.parse(JSON.parse(text));
          reject(new OrionError(code, detail));
        })
        .catch(() => undefined) // no peer of ours
        .finally(() => leader.terminate());
    });
  });
}
