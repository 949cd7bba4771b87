// The HTTP API of one peer (docs/reference/http-api.md).
// Owns: the routes of the core, the guards before all routes, and the format of errors. Does not own: the server's lifetime.
//
// H1. Every error response comes from the table in errors.ts; 500 means a bug in orion.
// H2. An insecure cluster rejects requests with an unknown Host, or from a foreign page. Routes with `anyHost` are exempt: webhooks
//     authenticate their callers, and often arrive through a reverse proxy.
// H3. A known path with another method is 405 with Allow; an unknown path is 404, unless the dashboard has it.

import Fastify, { type FastifyInstance, type FastifyReply } from 'fastify';
import type { IncomingMessage } from 'node:http';
import { WebSocketServer } from 'ws';
import { present } from '../../lib/assert.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { sharedApiOf } from '../../model/network/shared-address.ts';
import { errorMeanings } from '../../protocol/api/error-meanings.ts';
import { hostGuard } from '../../protocol/api/hosts.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import { Callers } from './callers.ts';
import { noteForwarding } from './client-address.ts';
import { Clients, type ClientSocket } from './clients.ts';
import type { ApiContext } from './context.ts';
import { SessionCredentials } from './dashboard/credentials.ts';
import { deviceRoutes } from './dashboard/devices.ts';
import { httpsLocationOf } from './dashboard/https-redirect.ts';
import { invitationRoutes } from './dashboard/invitations.ts';
import { Logins } from './dashboard/logins.ts';
import { PageOrigins } from './dashboard/origins.ts';
import { dashboardPages, type ServePage } from './dashboard/pages.ts';
import { sessionRoutes } from './dashboard/sessions.ts';
import { Drain } from './drain.ts';
import { asOrionError, problemOf, unknownHere } from './errors.ts';
import type { Handler } from './handle.ts';
import { LargeWrites } from './large-writes.ts';
import { type ServingLimits, servingLimits } from './limits.ts';
import { admitLinked, isLinked, createLinkedListener, type ServeLinked } from './linked.ts';
import { assertRecentClient } from './older-clients.ts';
import { PluginRequests } from './plugin-requests.ts';
import { acceptBodies } from './request.ts';
import { applyRoutes } from './resources/apply.ts';
import { clusterRoutes } from './resources/cluster.ts';
import { documentRoutes } from './resources/documents.ts';
import { jobRoutes } from './resources/jobs.ts';
import { logRoutes } from './resources/logs.ts';
import { countRequests, metricRoutes } from './resources/metrics.ts';
import { nodeRoutes } from './resources/nodes.ts';
import { operationRoutes } from './resources/operations.ts';
import { pauseRoutes } from './resources/pause.ts';
import { readRoutes, snapshotHandler } from './resources/reading.ts';
import { redactedView } from './resources/redacted-view.ts';
import { restrictionRoutes } from './resources/restrictions.ts';
import { secretRoutes } from './resources/secrets.ts';
import { securityRoutes } from './resources/security.ts';
import { serviceRoutes } from './resources/services.ts';
import { settingRoutes } from './resources/settings.ts';
import { tokenRoutes } from './resources/tokens.ts';
import { tunnelRoutes } from './resources/tunnels.ts';
import { usageRoutes } from './resources/usage.ts';
import { attachState, viewerOf } from './resources/visible.ts';
import { deleteRoutes } from './resources/writing.ts';
import { RoleChecks } from './role-checks.ts';
import { registerRoutes } from './router.ts';
import { assertHeaders, boundServer, servingOptions } from './serving.ts';
import { operationOf } from './submit.ts';
import { Turns } from './turns.ts';
import { type GuardedUpgrade, routeUpgrades } from './upgrades.ts';
import { WatchHub } from './watch/hub.ts';
import { watchMessageBytesMax, watchRoutes } from './watch/watch.ts';

export interface ApiOptions extends Omit<
  ApiContext,
  | 'controlPlane'
  | 'viewOf'
  | 'unredactedView'
  | 'clock'
  | 'clients'
  | 'roleChecks'
  | 'sessionCredentials'
  | 'turns'
  | 'largeWrites'
  | 'tunnelServer'
> {
  readonly controlPlane: ControlPlane;
  /** Serve the entries of `routeTable` that do not belong to the core, and further WebSocket endpoints. */
  readonly handlers: readonly Handler[];
  /** Host names, or URLs that hold them, by which this peer may be called beside the loopback ones. */
  readonly allowedHosts: readonly string[];
  /** URL of this API. Default: one of those. */
  readonly ownApi?: () => string;
  /** The folder of the built dashboard. Default: none is served. */
  readonly dashboardDirectory?: string;
  /** Why nothing may be asked over this connection, or undefined. Default: everything may. */
  readonly refusalOf?: (socket: object) => OrionError | undefined;
  /** Default: the system's. */
  readonly clock?: Clock;
  /** Default: those of limits.ts. */
  readonly bounds?: ServingLimits;
}

type EndingOf = (socket: ClientSocket) => OrionError | undefined;

export interface Api {
  readonly app: FastifyInstance;
  readonly plugins: Pick<PluginRequests, 'serve'>;
  readonly serveLinked: ServeLinked;
  /** Answers what was asked, refuses what comes, and ends streams, as a peer does that is about to stop. */
  readonly drain: () => Promise<void>;
}

export function buildApi(options: ApiOptions): Api {
  const { log, bounds = servingLimits, clock = systemClock } = options;
  const app = Fastify({
    ...servingOptions(bounds),
    frameworkErrors: (error, _request, reply) => void sendProblem(reply as FastifyReply, error, log),
  });
  const clients = new Clients(() => performance.now(), bounds);
  const drain = new Drain(app.server);
  const plugins = new PluginRequests(app);
  /** Why a request ends its connection, or undefined. */
  const endingOf: EndingOf = (socket) =>
    drain.refusal ??
    clients.refusalOf(socket) ??
    (plugins.isPlugin(socket) || isLinked(socket) ? undefined : options.refusalOf?.(socket));
  acceptBodies(app);
  app.setErrorHandler((error, _request, reply) => sendProblem(reply, error, log));
  const { access, controlPlane, dashboardDirectory } = options;
  const origins = new PageOrigins(
    () => [controlPlane.peerApis(), sharedApiOf(controlPlane) ?? []].flat(),
    access.isLocked,
  );
  const permitted = originGuard(options, origins);
  const servePage =
    dashboardDirectory === undefined ? undefined : dashboardPages(dashboardDirectory, origins);
  guardRoutes(app, { permitted, clients, endingOf, origins, servePage });
  const credentials = new SessionCredentials(access.sessionSeal, controlPlane.view, clock);
  const callers = new Callers(access, { controlPlane, credentials, clock });
  guardAccess(app, callers, plugins, controlPlane);
  boundServer(app.server, clients, bounds);
  trackForwarding(app, clients, options);
  const context: ApiContext = {
    ...options,
    viewOf: (request) => redactedView(controlPlane.view, viewerOf(request)),
    unredactedView: controlPlane.view,
    clock,
    clients,
    roleChecks: new RoleChecks(clock),
    sessionCredentials: credentials,
    turns: new Turns(),
    largeWrites: new LargeWrites(),
    tunnelServer: createSocketServer(app, limits.tunnelFrameBytesMax),
  };
  app.addHook('onClose', async () => context.roleChecks.close());
  const hub = new WatchHub({ controlPlane, clock, bounds, log });
  const logins = new Logins(credentials, controlPlane, clock);
  const handlers = [
    ...createCoreRoutes(),
    ...watchRoutes(hub, createSocketServer(app, watchMessageBytesMax)),
    ...sessionRoutes(credentials, logins),
    ...deviceRoutes(logins),
    ...invitationRoutes(credentials, logins),
    ...options.handlers,
  ];
  countRequests(app, context);
  registerRoutes(app, context, handlers);
  routeUpgrades(app.server, {
    routes: bindUpgrades(context, handlers),
    admit: (request) => {
      attachState(request, controlPlane);
      const { socket, rawHeaders } = request;
      const ending = endingOf(socket);
      if (ending !== undefined) throw ending;
      clients.take(socket);
      assertHeaders('GET', rawHeaders);
      if (!permitted(request)) throw unknownHere(); // H2
    },
    callers,
    log,
  });
  return {
    app,
    plugins,
    serveLinked: createLinkedListener(app.server),
    drain: () => {
      const error = new OrionError('NO_LEADER', 'this peer is stopping: ask another one');
      clients.stop(error);
      return drain.begin(error);
    },
  };
}

/** Its WebSockets end when `app` closes. */
function createSocketServer(app: FastifyInstance, maxPayload: number): WebSocketServer {
  const server = new WebSocketServer({ noServer: true, maxPayload, perMessageDeflate: false });
  app.addHook('preClose', async () => {
    for (const client of server.clients) client.terminate();
    server.close();
  });
  return server;
}

function bindUpgrades(context: ApiContext, handlers: readonly Handler[]): Record<string, GuardedUpgrade> {
  const upgrades: Record<string, GuardedUpgrade> = {};
  for (const { route, upgrade } of handlers.filter((handler) => handler.kind === 'upgrade'))
    upgrades[route.path] = {
      ...route,
      upgrade: (request, socket, head) => upgrade(request, socket, head, context),
    };
  return upgrades;
}

/** Runs before all guards, which need the address of the client. */
function trackForwarding({ server }: FastifyInstance, clients: Clients, { controlPlane }: ApiOptions): void {
  const track = (request: IncomingMessage): void => {
    if (noteForwarding(request, controlPlane.view)) clients.onForwarded(request.socket);
  };
  server.prependListener('request', track).prependListener('upgrade', track);
}

const createCoreRoutes = (): readonly Handler[] => [
  ...readRoutes,
  snapshotHandler,
  ...deleteRoutes,
  ...serviceRoutes,
  ...jobRoutes,
  ...settingRoutes,
  ...secretRoutes,
  ...tokenRoutes,
  ...restrictionRoutes,
  ...nodeRoutes,
  ...applyRoutes,
  ...operationRoutes,
  ...logRoutes,
  ...tunnelRoutes,
  ...usageRoutes,
  ...clusterRoutes,
  ...pauseRoutes(),
  ...securityRoutes,
  ...metricRoutes,
  ...documentRoutes(),
];

/** H2. Foreign pages have no credentials for a locked cluster: people may call its peers by any name. */
function originGuard(
  { access, allowedHosts, ownApi, controlPlane }: ApiOptions,
  origins: PageOrigins,
): (request: IncomingMessage) => boolean {
  const isKnown = hostGuard(allowedHosts, ownApi, () => sharedApiOf(controlPlane));
  return (request) => {
    if (access.isLocked()) return true;
    // A peer that joined later is not among the allowed hosts.
    const origin = origins.isOfPeer(request) ? undefined : request.headers.origin;
    return isKnown({ host: calledBy(request), origin }) && !origins.isForeign(request);
  };
}

/** Refuses requests before any route sees them. */
function guardRoutes(
  app: FastifyInstance,
  guards: {
    readonly permitted: ReturnType<typeof originGuard>;
    readonly origins: PageOrigins;
    readonly servePage: ServePage | undefined;
    readonly clients: Clients;
    readonly endingOf: EndingOf;
  },
): void {
  const { permitted, clients, endingOf, origins, servePage } = guards;
  const methodsOf = trackMethods(app);
  app.addHook('onRequest', (request, reply, done) => {
    const { socket } = request.raw;
    const ending = endingOf(socket);
    if (ending !== undefined) {
      reply.header('connection', 'close');
      const location = ending.code === 'LOCKED' ? httpsLocationOf(request.raw) : undefined;
      return location === undefined ? done(ending) : void reply.redirect(location, 307);
    }
    clients.take(socket);
    const { route } = request.routeOptions.config;
    assertHeaders(request.method, request.raw.rawHeaders, { mayCompress: route?.acceptsGzip === true });
    assertRecentClient(request.headers['user-agent']);
    if (route?.anyHost !== true && !permitted(request.raw)) return done(unknownHere()); // H2
    if (origins.share(request, reply)) return;
    if (!request.is404) return done();
    const methods = methodsOf(request.url);
    if (methods.length === 0) {
      const refuse = (): void => done(new OrionError('NOT_FOUND', 'There is no such route.'));
      if (servePage === undefined) return refuse();
      return void servePage(request, reply).then((isServed) => isServed || refuse(), done);
    }
    reply.header('allow', methods.join(', ')); // H3
    return done(new OrionError('METHOD_NOT_ALLOWED', `This route takes ${methods.join(', ')}.`));
  });
}

/** In a locked cluster, and for plugins and hubs, the entry of a route decides who may call it. */
function guardAccess(
  app: FastifyInstance,
  callers: Callers,
  plugins: PluginRequests,
  peer: ControlPlane,
): void {
  app.addHook('onRequest', (request, _reply, done) => {
    const route = present(request.routeOptions.config.route, 'a request without a route was refused');
    attachState(request.raw, peer);
    if (plugins.isPlugin(request.raw.socket)) {
      plugins.admit(request, route);
      return done();
    }
    if (admitLinked(request.raw, route) || !callers.isLocked) return done();
    callers.admit(request.raw, route).then(() => done(), done);
  });
  app.addHook('onClose', async () => callers.close());
}

/** The name by which a request calls this peer: that of an absolute URL counts more than its Host (RFC 9112 §3.2.2). */
function calledBy({ url = '', headers }: IncomingMessage): string | undefined {
  return /^[a-z][a-z0-9+.-]*:\/\/([^/?#]*)/i.exec(url)?.[1] ?? headers.host;
}

/** Keeps which methods each path takes, as routes are added; the answer gives those of a URL. */
function trackMethods(app: FastifyInstance): (url: string) => readonly string[] {
  const routes = new Map<string, { readonly pattern: RegExp; readonly methods: Set<string> }>();
  app.addHook('onRoute', ({ url, method }) => {
    const route = routes.get(url) ?? {
      pattern: new RegExp(`^${url.replaceAll(/:[a-z]+/g, '[^/]+').replace('*', '.*')}$`),
      methods: new Set<string>(),
    };
    routes.set(url, route);
    for (const each of [method].flat()) route.methods.add(each);
  });
  return (url) => {
    const path = url.split('?', 1)[0] ?? '';
    for (const { pattern, methods } of routes.values()) if (pattern.test(path)) return [...methods];
    return [];
  };
}

function sendProblem(reply: FastifyReply, thrown: unknown, log: Log): FastifyReply {
  let error = asOrionError(thrown, reply.request.headers['content-length']);
  if (error === undefined) {
    log(
      { error: messageOf(thrown), stack: thrown instanceof Error ? thrown.stack : undefined },
      'request failed',
    );
    error = new OrionError('INTERNAL', 'This peer has a bug; its log says more.');
  }
  const { status, retryAfter } = errorMeanings[error.code];
  if (retryAfter !== undefined) reply.header('retry-after', retryAfter);
  // Who was not told to go on sends no body, and what comes next would be taken for it.
  if (reply.request.headers.expect !== undefined) reply.header('connection', 'close');
  reply.code(status);
  reply.header('content-type', 'application/problem+json; charset=utf-8');
  reply.send(JSON.stringify(problemOf(error, reply.request.method, operationOf(reply.request))));
  return reply;
}
