// `GET /api/services/:name/tunnel`: a WebSocket to a replica, for `orion exec`, `cp` and `forward`
// (src/protocol/agent/tunnel.ts). `GET /api/volumes/:name/export`: one to the node of a volume. `GET /api/files/:name/upload`:
// one to the node that takes a named file. Agents are connected to the leader, so other peers forward the connection, at most once.

import type { FastifyInstance } from 'fastify';
import { type WebSocket, WebSocketServer } from 'ws';
import { OrionError } from '../../../lib/errors.ts';
import { textOf } from '../../../lib/http.ts';
import { limits } from '../../../lib/limits.ts';
import type { Capability } from '../../../model/capabilities.ts';
import { sha256Schema } from '../../../model/services/named-file-schema.ts';
import type { VolumeId } from '../../../model/services/volume-schema.ts';
import { openWebSocket } from '../../../platform/net/peer-sockets.ts';
import { join } from '../../../platform/tunnels/joining.ts';
import type { FileUpload } from '../../../protocol/agent/named-files.ts';
import type { TunnelTarget } from '../../../protocol/agent/tunnel.ts';
import { problemSchema } from '../../../protocol/api/problem-schema.ts';
import { protectionOf } from '../../state/authorization.ts';
import type { View } from '../../state/view.ts';
import { callerHeaders, callerOf, restrictedRoleOf } from '../callers.ts';
import type { ApiContext } from '../context.ts';
import { forwardedHeader } from '../pass-on.ts';
import { count, queryOf } from '../request.ts';
import type { Upgrade } from '../upgrades.ts';
import { absent } from './reading.ts';
import { assertUnprotected, volumeNamed } from './volume-access.ts';

/** Connects clients with replicas. */
export interface TunnelSource {
  /** `index` undefined: any replica that is ready. Throws CONFLICT or BUSY. */
  find(service: string, index: number | undefined): TunnelTarget;
  /** `caller`: for the audit. */
  open(client: WebSocket, target: TunnelTarget, caller: string): void;
  /** Throws CONFLICT or BUSY. */
  assertReachable(node: string, capability: Capability): void;
  /** Throws BUSY. */
  admitUpload(upload: FileUpload, caller: string): (client: WebSocket) => void;
  openExport(client: WebSocket, volume: VolumeId & { readonly node: string }, caller: string): void;
}

/** For requests that are no WebSocket. */
export function tunnelRoute(app: FastifyInstance): void {
  for (const path of ['/api/services/:name/tunnel', '/api/volumes/:name/export', '/api/files/:name/upload']) {
    app.get(path, () => {
      throw new OrionError('MALFORMED', 'This is a WebSocket endpoint: send "Upgrade: websocket".');
    });
  }
}

type Request = Parameters<Upgrade>[0];

/** Validates a request on the leader, and returns what takes its connection. */
type Admit = (request: Request, view: View) => (client: WebSocket) => void;

export const tunnelUpgrade = (app: FastifyInstance, context: ApiContext, tunnels: TunnelSource): Upgrade =>
  upgradeOnLeader(app, context, (request, view) => {
    const replica = count(queryOf(request, ['replica']), 'replica', limits.replicasMax, undefined);
    const service = nameIn(request);
    const found = view.services.get(service);
    if (found === undefined) throw absent('services', service);
    const protection = restrictedRoleOf(request) && protectionOf(view, found);
    if (protection !== undefined) throw new OrionError('FORBIDDEN', protection);
    const target = tunnels.find(service, replica);
    return (client) => tunnels.open(client, target, callerOf(request).name);
  });

export const exportUpgrade = (app: FastifyInstance, context: ApiContext, tunnels: TunnelSource): Upgrade =>
  upgradeOnLeader(app, context, (request, view) => {
    queryOf(request, []);
    const volume = volumeNamed(view, nameIn(request));
    assertUnprotected(view, request, volume);
    const { name, uid } = volume.metadata;
    const { phase, node = '' } = volume.status;
    if (phase !== 'ready') throw new OrionError('CONFLICT', `The volume "${name}" has no data yet.`);
    if (view.nodes.get(node)?.status.state !== 'ready') {
      const hint = `restore an entry of \`orion volume history ${name}\` with --as, and export that`;
      throw new OrionError('CONFLICT', `The node ${node} of the volume "${name}" is down: ${hint}.`);
    }
    tunnels.assertReachable(node, 'level3');
    return (client) => tunnels.openExport(client, { name, uid, node }, callerOf(request).name);
  });

export const uploadUpgrade = (app: FastifyInstance, context: ApiContext, tunnels: TunnelSource): Upgrade =>
  upgradeOnLeader(app, context, (request, view) => {
    const bytes = count(queryOf(request, ['bytes']), 'bytes', Number.MAX_SAFE_INTEGER, undefined);
    const sha256 = sha256Schema.safeParse(nameIn(request)).data;
    if (sha256 === undefined || bytes === undefined)
      throw new OrionError('MALFORMED', 'Expected /api/files/SHA256/upload?bytes=SIZE.');
    if (view.level < 3)
      throw new OrionError('LEVEL_TOO_LOW', 'Named files need feature level 3: upgrade all peers.');
    return tunnels.admitUpload({ sha256, bytes }, callerOf(request).name);
  });

function upgradeOnLeader(app: FastifyInstance, context: ApiContext, admit: Admit): Upgrade {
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
    accept(admit(request, context.unredactedView));
  };
}

/** The object that the path names. */
function nameIn({ url = '' }: Request): string {
  const [, , , name = ''] = url.split('/');
  try {
    return decodeURIComponent(name);
  } catch {
    return name; // No object has that name.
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
