// `GET /api/watch`: streams changes as server-sent events, or over a WebSocket on the same route.
// Owns: admission of watchers. Does not own: the events (hub.ts), the connections (sinks.ts).

import type { FastifyRequest } from 'fastify';
import type { WebSocketServer } from 'ws';
import type { ApiContext } from '../context.ts';
import { handle, type Handler, handleUpgrade } from '../handle.ts';
import { queryOf } from '../request.ts';
import { viewerOf } from '../resources/visible.ts';
import { watchRoute } from '../spec/watch.ts';
import type { WatchHub } from './hub.ts';
import { watchKeys, type WatchRequest, watchRequestOf } from './request.ts';
import { EventSink, eventStream, SocketSink } from './sinks.ts';
import type { Watcher } from './watcher.ts';

/** Limit on a message from a watcher, which is not expected to send any. */
export const watchMessageBytesMax = 1_024;

/** Throws MALFORMED, EXPIRED or NO_LEADER. */
function parseWatch(request: FastifyRequest['raw'], { controlPlane, viewOf }: ApiContext): WatchRequest {
  const query = queryOf(request, watchKeys);
  controlPlane.assertReadable();
  return watchRequestOf(
    query,
    request.headers['last-event-id']?.toString(),
    viewOf(request),
    viewerOf(request),
  );
}

export const watchRoutes = (hub: WatchHub, server: WebSocketServer): readonly Handler[] => [
  handle(watchRoute, async ({ context, request, reply }) => {
    const watch = parseWatch(request.raw, context);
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
  }),

  handleUpgrade(watchRoute, (request, socket, head, context) => {
    const watch = parseWatch(request, context);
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
  }),
];
