// The HTTP API of one peer (docs/reference/http-api.md).
// Owns: the routes, the guards before them, and the format of errors. Does not own: the server's lifetime.
//
// H1. Every error response comes from the table in errors.ts; 500 means a bug in orion.
// H2. An insecure cluster rejects requests with an unknown Host, or from a foreign page. Routes with `anyHost` are exempt: webhooks
//     authenticate their callers, and often arrive through a reverse proxy.
// H3. A known path with another method is 405 with Allow; an unknown path is 404, unless the dashboard has it.

import Fastify, { type FastifyInstance, type FastifyReply } from 'fastify';
import type { IncomingMessage } from 'node:http';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { sharedApiOf } from '../../model/network/shared-address.ts';
import { errorMeanings } from '../../protocol/api/error-meanings.ts';
import { hostGuard } from '../../protocol/api/hosts.ts';
import { VolumeStates } from '../control/volumes/states.ts';
import type { Feature } from '../feature.ts';
import * as features from '../features.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import { type CallerFacts, Callers, everyone } from './callers.ts';
import { noteForwarding } from './client-address.ts';
import { Clients, type ClientSocket } from './clients.ts';
import type { ApiContext } from './context.ts';
import { SessionCredentials } from './dashboard/credentials.ts';
import { httpsLocationOf } from './dashboard/https-redirect.ts';
import { PageOrigins } from './dashboard/origins.ts';
import { dashboardPages, type ServePage } from './dashboard/pages.ts';
import { sessionRoutes } from './dashboard/sessions.ts';
import { Drain } from './drain.ts';
import { asOrionError, problemOf, unknownHere } from './errors.ts';
import { LargeWrites } from './large-writes.ts';
import { type ServingLimits, servingLimits } from './limits.ts';
import { admitLinked, isLinked, createLinkedListener, type ServeLinked } from './linked.ts';
import { PluginRequests } from './plugin-requests.ts';
import { acceptBodies } from './request.ts';
import { applyRoutes } from './resources/apply.ts';
import { backupRoutes } from './resources/backup.ts';
import { bindingRoutes } from './resources/bindings.ts';
import { clusterRoutes } from './resources/cluster.ts';
import { deleteRoutes } from './resources/deleting.ts';
import { jobRoutes } from './resources/jobs.ts';
import { lockingRoutes } from './resources/locking.ts';
import { logRoutes } from './resources/logs.ts';
import { countRequests, metricRoutes } from './resources/metrics.ts';
import { nodeRoutes } from './resources/nodes.ts';
import { operationRoutes } from './resources/operations.ts';
import { pauseRoutes } from './resources/pause.ts';
import { readRoutes } from './resources/reading.ts';
import { rebalanceRoutes } from './resources/rebalance.ts';
import { redactedView } from './resources/redacted-view.ts';
import { secretRoutes } from './resources/secrets.ts';
import { securityRoutes } from './resources/security.ts';
import { serviceRoutes } from './resources/services.ts';
import { settingRoutes } from './resources/settings.ts';
import { tokenRoutes } from './resources/tokens.ts';
import {
  exportUpgrade,
  tunnelRoute,
  type TunnelSource,
  tunnelUpgrade,
  uploadUpgrade,
} from './resources/tunnels.ts';
import { usageRoutes } from './resources/usage.ts';
import { viewerOf } from './resources/visible.ts';
import { assertHeaders, boundServer, servingOptions } from './serving.ts';
import { documentRoutes } from './spec/documents.ts';
import { accessTo, pathsWith } from './spec/table.ts';
import { operationOf } from './submit.ts';
import { Turns } from './turns.ts';
import { type GuardedUpgrade, routeUpgrades } from './upgrades.ts';
import { WatchHub } from './watch/hub.ts';
import { watchRoutes, watchUpgrade } from './watch/watch.ts';

export interface ApiOptions extends Omit<
  ApiContext,
  'controlPlane' | 'viewOf' | 'unredactedView' | 'clients' | 'turns' | 'largeWrites' | 'access' | 'volumes'
> {
  readonly controlPlane: ControlPlane;
  /** Default: no agent reports. */
  readonly volumes?: VolumeStates;
  /** Default: everyone may do everything. */
  readonly access?: CallerFacts;
  /** Host names, or URLs that hold them, by which this peer may be called beside the loopback ones. */
  readonly allowedHosts: readonly string[];
  /** URL of this API. Default: one of those. */
  readonly ownApi?: () => string;
  /** The folder of the built dashboard. Default: none is served. */
  readonly dashboardDirectory?: string;
  /** Default: there are none. */
  readonly tunnels?: TunnelSource;
  /** What becomes a WebSocket here, by path, beside a watch; default: nothing. */
  readonly upgrades?: Readonly<Record<string, GuardedUpgrade>>;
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
  const { access = everyone, controlPlane, dashboardDirectory } = options;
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
  guardAccess(app, callers, plugins);
  boundServer(app.server, clients, bounds);
  trackForwarding(app, clients, options);
  const context: ApiContext = {
    volumes: new VolumeStates(clock),
    ...options,
    viewOf: (request) => redactedView(controlPlane.view, viewerOf(request)),
    unredactedView: controlPlane.view,
    access,
    clients,
    turns: new Turns(),
    largeWrites: new LargeWrites(),
  };
  const hub = new WatchHub({ controlPlane, clock, bounds, log });
  addRoutes(app, context);
  watchRoutes(app, context, hub);
  sessionRoutes(app, context, { credentials, clock });
  for (const { routes } of Object.values<Feature>(features)) routes?.serve(app, context, clock);
  routeUpgrades(app.server, {
    routes: {
      ...upgradesOf(app, context, options),
      '/api/watch': { access: 'readonly', upgrade: watchUpgrade(app, context, hub) },
    },
    admit: (request) => {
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

function upgradesOf(
  app: FastifyInstance,
  context: ApiContext,
  options: ApiOptions,
): Record<string, GuardedUpgrade> {
  const ofFeatures = Object.values<Feature>(features).flatMap(({ routes }) =>
    Object.entries(routes?.upgrades?.(context) ?? {}),
  );
  return {
    ...Object.fromEntries(ofFeatures),
    ...options.upgrades,
    ...(options.tunnels !== undefined && {
      '/api/services/:name/tunnel': {
        access: 'developer' as const,
        upgrade: tunnelUpgrade(app, context, options.tunnels),
      },
      '/api/files/:name/upload': {
        access: 'developer' as const,
        upgrade: uploadUpgrade(app, context, options.tunnels),
      },
      '/api/volumes/:name/export': {
        access: 'developer' as const,
        upgrade: exportUpgrade(app, context, options.tunnels),
      },
    }),
  };
}

/** Runs before all guards, which need the address of the client. */
function trackForwarding({ server }: FastifyInstance, clients: Clients, { controlPlane }: ApiOptions): void {
  const track = (request: IncomingMessage): void => {
    if (noteForwarding(request, controlPlane.view)) clients.onForwarded(request.socket);
  };
  server.prependListener('request', track).prependListener('upgrade', track);
}

function addRoutes(app: FastifyInstance, context: ApiContext): void {
  countRequests(app, context);
  readRoutes(app, context);
  deleteRoutes(app, context);
  serviceRoutes(app, context);
  jobRoutes(app, context);
  settingRoutes(app, context);
  secretRoutes(app, context);
  tokenRoutes(app, context);
  nodeRoutes(app, context);
  rebalanceRoutes(app, context);
  bindingRoutes(app, context);
  applyRoutes(app, context);
  operationRoutes(app, context);
  logRoutes(app, context);
  tunnelRoute(app);
  usageRoutes(app, context);
  backupRoutes(app, context);
  clusterRoutes(app, context);
  pauseRoutes(app, context);
  securityRoutes(app, context);
  lockingRoutes(app, context);
  metricRoutes(app, context);
  documentRoutes(app);
}

/** H2. Foreign pages have no credentials for a locked cluster: people may call its peers by any name. */
function originGuard(
  { access = everyone, allowedHosts, ownApi, controlPlane }: ApiOptions,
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

/** What is refused before any route sees it. */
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
  const gzipPaths = pathsWith('acceptsGzip');
  const anyHostPaths = pathsWith('anyHost');
  app.addHook('onRequest', (request, reply, done) => {
    const { socket } = request.raw;
    const ending = endingOf(socket);
    if (ending !== undefined) {
      reply.header('connection', 'close');
      const location = ending.code === 'LOCKED' ? httpsLocationOf(request.raw) : undefined;
      return location === undefined ? done(ending) : void reply.redirect(location, 307);
    }
    clients.take(socket);
    const mayCompress = gzipPaths.has(request.routeOptions.url);
    assertHeaders(request.method, request.raw.rawHeaders, { mayCompress });
    if (!anyHostPaths.has(request.routeOptions.url) && !permitted(request.raw)) return done(unknownHere()); // H2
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

/** In a locked cluster, and for plugins, the table of routes decides who may call each of them. */
function guardAccess(app: FastifyInstance, callers: Callers, plugins: PluginRequests): void {
  app.addHook('onRequest', (request, _reply, done) => {
    if (plugins.isPlugin(request.raw.socket)) {
      plugins.admit(request);
      return done();
    }
    if (!callers.isLocked && !isLinked(request.raw.socket)) return done();
    const method = request.method === 'HEAD' ? 'GET' : request.method;
    const { url: route = '' } = request.routeOptions;
    const access = accessTo(method, route);
    if (admitLinked(request.raw, method, route, access)) return done();
    callers.admit(request.raw, access).then(() => done(), done);
  });
  app.addHook('onClose', async () => callers.close());
}

/** The name by which a request calls this peer: that of an absolute URL counts more than its Host (RFC 9112 §3.2.2). */
function calledBy({
  url = '',
  headers,
}: {
  url?: string | undefined;
  headers: { host?: string | undefined };
}): string | undefined {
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
