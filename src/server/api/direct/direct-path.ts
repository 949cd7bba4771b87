// The direct path: the busiest routes, served straight from the socket. Streams, events and hooks of Node's server and of Fastify
// cost a small write more than consensus does.
// Owns: which connections are on it, and its table of routes. Does not own: handlers and guards, which are those of all routes.
//
// D1. Every connection starts here, and stays while it brings plain requests (plain-request.ts) for these routes. With the first
//     other request it goes to Node's server.
// D2. A client cannot tell the two paths apart: test/api/direct-path.test.ts compares their replies.

import type { FastifyInstance } from 'fastify';
import type { Socket } from 'node:net';
import { assert } from '../../../lib/assert.ts';
import type { ServingLimits } from '../../../lib/limits.ts';
import type { Access } from '../../../model/security/roles.ts';
import type { MetricSink } from '../context.ts';
import type { Drain } from '../drain.ts';
import type { ApiReply, ObjectRoute, RequestHead } from '../exchange.ts';
import { bodyOf } from '../request.ts';
import { accessTo } from '../spec/table.ts';
import { DirectConnection, type DirectServer } from './connection.ts';
import type { PlainRequest } from './plain-request.ts';
import { DirectReply } from './reply.ts';

interface DirectGuards {
  /** False for a request that is refused before any route sees it. */
  isServed(head: RequestHead): boolean;
  /** Counts the request against its client, and checks its caller. Throws or rejects with the refusal. */
  admit(head: RequestHead, access: Access): Promise<void> | undefined;
  sendProblem(reply: ApiReply, thrown: unknown): void;
}

interface DirectOptions {
  readonly bounds: ServingLimits;
  readonly drain: Pick<Drain, 'onRequest' | 'onAnswered'>;
  readonly metrics: Pick<MetricSink, 'onRequest'>;
  readonly guards: DirectGuards;
}

type Route = ObjectRoute & { readonly access: Access };
type Request = Parameters<ObjectRoute['handler']>[0];

export class DirectPath implements DirectServer {
  readonly bounds: ServingLimits;
  readonly #app: FastifyInstance;
  readonly #options: DirectOptions;
  readonly #toNode: (socket: Socket) => void;
  readonly #sockets = new Set<Socket>();
  /** By the path before the name. */
  readonly #routes = { GET: new Map<string, Route>(), PUT: new Map<string, Route>() };

  /** Before anything else listens for the connections of `app`. */
  constructor(app: FastifyInstance, options: DirectOptions) {
    this.bounds = options.bounds;
    this.#app = app;
    this.#options = options;
    const { server } = app;
    const listeners = server.listeners('connection');
    this.#toNode = (socket) => listeners.forEach((listener) => Reflect.apply(listener, server, [socket]));
    server.removeAllListeners('connection');
    server.on('connection', (socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      void new DirectConnection(socket, this); // D1
    });
    app.addHook('onRoute', ({ url, method }) => {
      const directory = url.slice(0, url.lastIndexOf('/') + 1);
      const isHidden = Object.entries(this.#routes).some(
        ([of, routes]) => of === method && routes.has(directory),
      );
      assert(!isHidden, 'no other route shares the folder of a direct route');
    });
    app.addHook('preClose', (done) => {
      for (const socket of this.#sockets) socket.destroy();
      done();
    });
  }

  /** Adds the route to both paths. */
  route(route: ObjectRoute): void {
    const { method, url } = route;
    this.#app.route<{ Params: { name: string } }>(route);
    this.#routes[method].set(url.replace(/:name$/, ''), { ...route, access: accessTo(method, url) });
  }

  serve(connection: DirectConnection, plain: PlainRequest, bytes: Buffer): boolean {
    const { method, url, headers, name } = plain;
    const { socket } = connection;
    const route = this.#routes[method].get(plain.directory);
    const raw = { method, url, headers, socket };
    if (route === undefined || !this.#options.guards.isServed(raw)) return false;
    const body = method === 'GET' ? undefined : bodyOf(bytes.subarray(plain.bodyAt), 'json');
    if (method === 'PUT' && body === undefined) return false;
    const ip = socket.remoteAddress ?? '';
    void this.#answer(connection, route, { raw, method, url, headers, ip, body, params: { name } });
    return true;
  }

  handOver(socket: Socket, unserved: Buffer | undefined): void {
    this.#sockets.delete(socket);
    this.#toNode(socket);
    // Not put back into the stream: Node's parser reads from the handle, where later bytes could overtake them.
    if (unserved !== undefined) socket.emit('data', unserved);
  }

  async #answer(connection: DirectConnection, route: Route, request: Request): Promise<void> {
    const { drain, metrics, guards } = this.#options;
    const startMs = performance.now();
    const reply = new DirectReply(request, this.bounds.keepAliveMs, (status, text) => {
      connection.answer(text);
      const milliseconds = performance.now() - startMs;
      metrics.onRequest({ method: route.method, route: route.url, status, milliseconds });
      drain.onAnswered();
    });
    drain.onRequest();
    try {
      const admitting = guards.admit(request.raw, route.access);
      if (admitting !== undefined) await admitting;
      await route.handler(request, reply);
    } catch (error) {
      guards.sendProblem(reply, error);
    }
  }
}
