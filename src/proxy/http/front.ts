// The HTTP server for routes, and for published ports whose clients speak HTTP.
// Owns: connections of clients until their protocol is known. Does not own: ports (tcp-ports.ts), requests (router.ts, forwarding.ts).

import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { messageOf } from '../../lib/errors.ts';
import { proxyLimits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { DiallingSecurity } from '../../platform/pki/agent-dialling.ts';
import type { Backends } from '../backends.ts';
import type { Gateway } from '../llm/gateway.ts';
import type { Observer } from '../observer.ts';
import type { ProxySecrets } from '../secrets.ts';
import type { NetworkTable } from '../table.ts';
import type { TcpPorts } from '../tcp-ports.ts';
import { AcceptPriority } from './accept-priority.ts';
import { Certificates } from './certificates.ts';
import { ClientConnection, type PublishedTarget } from './client-connection.ts';
import type { Exchange } from './exchange.ts';
import { inspectFirstPiece, speaksHttp2 } from './first-piece.ts';
import { Forwarding } from './forwarding.ts';
import { GrpcForwarding, isGrpc } from './grpc-forwarding.ts';
import { GrpcSessions } from './grpc-sessions.ts';
import { InFlight } from './in-flight.ts';
import { httpLimits } from './limits.ts';
import { ownNetworksMatcher } from './own-networks.ts';
import type { Traffic } from './passage.ts';
import { Passwords } from './passwords.ts';
import { ReplicaPool } from './replica-pool.ts';
import { endHalfClosed, requests1, type RequestsOptions } from './requests-1.ts';
import { serve2 } from './requests-2.ts';
import type { Destination } from './route.ts';
import { Router, routeRequest } from './router.ts';
import { TlsTerminator } from './tls-terminator.ts';
import { traceContextOf } from './trace-context.ts';
import { TrustedProxies } from './trusted-proxies.ts';
import { Peers } from './upstreams/peers.ts';
import { WaitingRoom } from './waiting-room.ts';

export interface HttpFrontOptions {
  readonly table: NetworkTable;
  readonly backends: Backends;
  /** Default: one that wakes no service. */
  readonly waiting?: WaitingRoom;
  readonly secrets: ProxySecrets;
  /** The node's credentials, for connections to peers. Default: none. */
  readonly dialling?: () => DiallingSecurity | undefined;
  /** Default: none, and routes with `models` respond with 404. */
  readonly gateway?: Pick<Gateway, 'handle'>;
  readonly observer: Observer;
  /** The ports report their own problems. */
  readonly ports: Pick<TcpPorts, 'claim'>;
  readonly log: Log;
}

export class HttpFront {
  /** The share of requests that get a span. Undefined while nothing is exported. */
  tracePercent: number | undefined;
  readonly #options: HttpFrontOptions;
  readonly #clients = new WeakMap<Duplex, ClientConnection>();
  readonly #connections = new InFlight<ClientConnection>();
  readonly #priority = new AcceptPriority();
  readonly #traffic: Traffic;
  readonly #pool: ReplicaPool;
  readonly #sessions: GrpcSessions;
  readonly #requests1: Server;
  readonly #requests: RequestsOptions;
  readonly #secure: TlsTerminator;
  readonly #trusted: TrustedProxies;
  readonly #timer: NodeJS.Timeout;
  #isClosed = false;
  #claims: (() => void)[] = [];
  #httpsPort: number | undefined;
  #open = 0;

  constructor(options: HttpFrontOptions) {
    this.#options = options;
    const { table, secrets, backends, observer, waiting = new WaitingRoom() } = options;
    const certificates = new Certificates(options);
    const passwords = new Passwords(secrets);
    const router = new Router(table, {
      certificates,
      passwords,
      httpsPort: () => this.#httpsPort,
      isInOwnNetworks: ownNetworksMatcher(table),
      forward: this.#forward,
      gateway: options.gateway,
      peers: new Peers(table, () => options.dialling?.()),
    });
    this.#trusted = new TrustedProxies(table);
    const clientOf = (socket: Duplex): ClientConnection => this.#clients.get(socket) as ClientConnection;
    const pass = (exchange: Exchange): void => this.#priority.schedule(() => this.#pass(router, exchange));
    this.#requests = { observer, clientOf, pass };
    this.#requests1 = requests1(this.#requests);
    this.#secure = new TlsTerminator(certificates, (socket) =>
      this.#serve(socket, socket.alpnProtocol === 'h2'),
    );
    this.#secure.update();
    this.#pool = new ReplicaPool(backends);
    this.#sessions = new GrpcSessions(backends);
    this.#traffic = { backends, waiting, inFlight: new InFlight(), nowMs: performance.now() };
    backends.onSuspicion(() => this.#traffic.inFlight.poll(this.#traffic.nowMs));
    this.#timer = setInterval(() => this.#poll(), httpLimits.pollMs).unref();
    table.onChange((changed) => {
      if (changed.some((key) => key.startsWith('route/') || key.startsWith('certificate/'))) {
        router.update();
        certificates.update();
        this.#secure.update();
      }
    });
    secrets.onChange(() => {
      passwords.update();
      certificates.update();
      this.#secure.update();
    });
  }

  /** Serves routes on the given ports. Called again when any of these has changed. */
  listen(at: { readonly http?: number; readonly https?: number; readonly isExposed: boolean }): void {
    const before = this.#claims;
    const host = at.isExposed ? 'any' : 'loopback';
    const claim = (port: number, take: (socket: Socket) => void): (() => void) =>
      this.#options.ports.claim({
        host,
        port,
        owner: 'routes',
        delaysTakeover: () => this.#options.table.get('networks', 'all') !== undefined,
        take: (socket) => this.#accept(socket, take),
      });
    this.#claims = [];
    for (const end of before) end();
    this.#httpsPort = at.https;
    this.#claims = [
      ...(at.http === undefined ? [] : [claim(at.http, (socket) => this.#sort(socket, undefined))]),
      ...(at.https === undefined ? [] : [claim(at.https, (socket) => this.#secure.take(socket))]),
    ];
  }

  /** A connection to a published port or service address whose first bytes are HTTP/1 or HTTP/2: every request goes to this service. */
  take(socket: Socket, target: PublishedTarget): void {
    this.#priority.onAccept();
    this.#sort(socket, target);
  }

  /** A connection from a local agent, with the API's model requests. */
  takeFromApi(socket: Socket): void {
    this.#serve(socket, false);
    this.#requests.clientOf(socket).isOfApi = true;
  }

  get problems(): readonly string[] {
    return [];
  }

  /** Open connections close after their current requests. */
  close(): void {
    for (const end of this.#claims) end();
    this.#claims = [];
    this.#isClosed = true;
    for (const client of this.#connections.all) client.leave();
  }

  #accept(socket: Socket, take: (socket: Socket) => void): void {
    socket.on('error', ignore);
    if (this.#open >= proxyLimits.connectionsMax) return void socket.resetAndDestroy();
    this.#open += 1;
    socket.once('close', () => (this.#open -= 1));
    this.#priority.onAccept();
    take(socket);
  }

  /** Plain text: HTTP/1, or HTTP/2 with prior knowledge, as gRPC clients use it. */
  #sort(socket: Socket, target: PublishedTarget | undefined): void {
    inspectFirstPiece(socket, speaksHttp2, (isHttp2) => this.#serve(socket, isHttp2, target));
  }

  #serve(socket: Socket | TLSSocket, isHttp2: boolean, target?: PublishedTarget): void {
    const client = new ClientConnection(socket, target, this.#options.observer);
    this.#connections.add(client);
    socket.once('close', () => this.#connections.delete(client));
    if (isHttp2) return serve2(socket, client, this.#requests);
    this.#clients.set(socket, client);
    client.onIdle = () => socket.end();
    this.#requests1.emit('connection', socket);
    endHalfClosed(socket);
    return undefined;
  }

  /** An exception aborts one request, not the whole proxy. */
  #pass(router: Router, exchange: Exchange): void {
    if (exchange.isClosed) return;
    try {
      exchange.requester = this.#trusted.requesterOf(exchange);
      if (this.tracePercent !== undefined)
        exchange.traceContext = traceContextOf(exchange, this.tracePercent, Math.random);
      if (!exchange.client.isOfApi) return routeRequest(exchange, router, this.#forward);
      const to = { route: router.ofApi, service: '', target: exchange.target };
      void this.#options.gateway?.handle(exchange, to, { names: '*', access: 'api' });
    } catch (error) {
      this.#options.log({ route: exchange.route, error: messageOf(error) }, 'cannot handle a request');
      exchange.abort();
    }
  }

  readonly #forward = (exchange: Exchange, to: Destination): void => {
    const traced = exchange.traceContext?.headChanges;
    if (traced !== undefined) to.headChanges = new Map([...traced, ...(to.headChanges ?? [])]); // The route's options win.
    if (isGrpc(exchange) && to.route.upstream === undefined)
      new GrpcForwarding(this.#traffic, this.#sessions, exchange, to).start();
    else new Forwarding(this.#traffic, this.#pool, exchange, to).start();
  };

  #poll(): void {
    this.#traffic.nowMs = performance.now();
    this.#traffic.inFlight.poll(this.#traffic.nowMs);
    this.#connections.poll(this.#traffic.nowMs);
    this.#pool.poll();
    this.#sessions.poll();
    if (this.#isClosed && this.#connections.all.length === 0 && this.#pool.isEmpty)
      clearInterval(this.#timer);
  }
}

const ignore = (): void => {};
