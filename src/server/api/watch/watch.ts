// `GET /api/watch`: streams changes as server-sent events, or over a WebSocket on the same route.
// Owns: admission of watchers. Does not own: the events (hub.ts), the connections (sinks.ts).

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { WebSocketServer } from 'ws';
import type { ApiContext } from '../context.ts';
import { queryOf } from '../request.ts';
import { viewerOf } from '../resources/visible.ts';
import type { Upgrade } from '../upgrades.ts';
import type { WatchHub } from './hub.ts';
import { watchKeys, type WatchRequest, watchRequestOf } from './request.ts';
import { EventSink, eventStream, SocketSink } from './sinks.ts';
import type { Watcher } from './watcher.ts';

/** Limit on a message from a watcher, which is not expected to send any. */
const messageBytesMax = 1_024;

/** Throws MALFORMED, EXPIRED or NO_LEADER. */
function asked(request: FastifyRequest['raw'], { controlPlane, viewOf }: ApiContext): WatchRequest {
  const query = queryOf(request, watchKeys);
  controlPlane.assertReadable();
  return watchRequestOf(
    query,
    request.headers['last-event-id']?.toString(),
    viewOf(request),
    viewerOf(request),
  );
}

export function watchRoutes(app: FastifyInstance, context: ApiContext, hub: WatchHub): void {
  app.get('/api/watch', async (request, reply) => {
    const watch = asked(request.raw, context);
    if (request.method === 'HEAD') return reply.header('content-type', eventStream).send();
    const { raw: response } = reply;
    const { socket } = request.raw;
    context.clients.openStream({ socket, response, onStop: (error) => watcher.end(error) });
    reply.hijack();
    const sink = new EventSink(reply);
    const watcher = hub.open(watch, sink);
    response.on('drain', () => hub.wake(watcher));
    response.on('close', () => hub.close(watcher));
    if (response.destroyed) hub.close(watcher);
    else sink.start();
    return reply;
  });
}

/** The same over WebSockets. */
export function watchUpgrade(app: FastifyInstance, context: ApiContext, hub: WatchHub): Upgrade {
  const server = new WebSocketServer({
    noServer: true,
    maxPayload: messageBytesMax,
    perMessageDeflate: false,
  });
  app.addHook('preClose', async () => {
    for (const webSocket of server.clients) webSocket.terminate();
    server.close();
  });
  return (request, socket, head) => {
    const watch = asked(request, context);
    let watcher: Watcher | undefined;
    context.clients.openStream({
      socket: request.socket,
      response: request.socket,
      onStop: (error) => watcher?.end(error),
    });
    server.handleUpgrade(request, socket, head, (webSocket) => {
      const opened = hub.open(watch, new SocketSink(webSocket, socket, () => hub.wake(opened)));
      watcher = opened;
      webSocket.on('message', () => webSocket.close(1008, 'a watch does not accept messages'));
      webSocket.on('error', () => webSocket.terminate());
      webSocket.on('close', () => hub.close(opened));
    });
  };
}
