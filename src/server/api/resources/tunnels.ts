// Tunnels: WebSockets to a replica, for `orion exec`, `cp` and `forward` (src/protocol/agent/tunnel.ts), or to a node, such as the one that
// takes a named file. Agents are connected to the leader, so other peers forward the connection, at most once.

import type { IncomingMessage } from 'node:http';
import type { WebSocket } from 'ws';
import { OrionError } from '../../../lib/errors.ts';
import { textOf } from '../../../lib/http.ts';
import { limits } from '../../../lib/limits.ts';
import { openWebSocket } from '../../../platform/net/peer-sockets.ts';
import { join } from '../../../platform/tunnels/joining.ts';
import { problemSchema } from '../../../protocol/api/problem-schema.ts';
import { protectionOf } from '../../state/authorization.ts';
import { callerHeaders, callerOf } from '../callers.ts';
import type { ApiContext } from '../context.ts';
import { type Handler, handleUnchecked, handleUpgrade, type UpgradeHandler } from '../handle.ts';
import { findLeader, forwardedHeader } from '../pass-on.ts';
import { count, queryOf } from '../request.ts';
import { tunnelSpec } from '../spec/objects.ts';
import type { NamedRoute } from '../spec/route.ts';
import { findObject } from './reading.ts';

/** Validates a request on the leader, and returns what takes its connection. `name` is the parameter of the path. */
type Admit = (context: ApiContext, request: IncomingMessage, name: string) => (client: WebSocket) => void;

export const tunnelRoutes: readonly Handler[] = [
  ...handleTunnel(tunnelSpec.replica, ({ unredactedView: view, tunnels, roleChecks }, request, service) => {
    const replica = count(queryOf(request, ['replica']), 'replica', limits.replicasMax, undefined);
    findObject(view, 'Service', service);
    roleChecks.enforce(request, request.socket, () => protectionOf(view, view.services.get(service)));
    const target = tunnels.find(service, replica);
    return (client) => tunnels.open(client, target, callerOf(request).name);
  }),
];

/** Serves a route that takes only WebSockets. */
export function handleTunnel(route: NamedRoute, admit: Admit): readonly Handler[] {
  return [
    handleUnchecked(route, () => {
      throw new OrionError('MALFORMED', 'This is a WebSocket endpoint: send "Upgrade: websocket".');
    }),
    handleUpgrade(route, upgradeOnLeader(admit)),
  ];
}

function upgradeOnLeader(admit: Admit): UpgradeHandler['upgrade'] {
  return async (request, socket, head, context) => {
    const { controlPlane, clients, tunnelServer } = context;
    const accept = (take: (client: WebSocket) => void): void => {
      let accepted: WebSocket | undefined;
      clients.openStream({
        socket: request.socket,
        response: request.socket,
        onStop: () => accepted?.terminate(),
      });
      tunnelServer.handleUpgrade(request, socket, head, (client) => {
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
    accept(admit(context, request, nameIn(request)));
  };
}

/** The object that the path names. */
function nameIn({ url = '' }: IncomingMessage): string {
  const [, , , name = ''] = url.split('/');
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // No object has that name.
  }
}

/** Rejects with the leader's error, or NO_LEADER. */
async function openAtLeader(context: ApiContext, request: IncomingMessage): Promise<WebSocket> {
  const leader = openWebSocket(findLeader(context, request), request.url ?? '', {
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
