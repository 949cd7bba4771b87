// The minimal API of a peer that cannot open its storage because the disk is full. The real API later replaces it at
// the same address.
//
// A1. Every response reports that the peer is waiting for disk space: clients try another peer, and `orion cluster
//     status` shows the alarm.

import Fastify, { type FastifyInstance } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { oldestLevel, supportedLevel } from '../../model/level.ts';
import type { ClusterView, ReadyResponse } from '../../protocol/api/api.ts';
import { hostGuard } from '../../protocol/api/hosts.ts';
import { sendJson } from './context.ts';
import { problemOf, unknownHere } from './errors.ts';
import { servingLimits } from './limits.ts';
import { servingOptions } from './serving.ts';
import { healthSpec, memberSpec } from './spec/cluster.ts';

export interface WaitingApiOptions {
  readonly clusterName: string;
  /** Id of this peer. */
  readonly self: string;
  /** As the file lists them, this one too. */
  readonly peers: readonly { readonly id: string; readonly api: string; readonly raft: string }[];
  readonly version: string;
  /** What was tried, and failed for lack of disk space. */
  readonly reason: string;
  /** Why nothing may be asked over this connection, or undefined. */
  readonly refusalOf: (socket: object) => OrionError | undefined;
  /** Wall clock, in milliseconds since 1970. */
  readonly sinceMs: number;
}

export function buildWaitingApi(options: WaitingApiOptions): FastifyInstance {
  const { peers, reason } = options;
  const app = Fastify(servingOptions(servingLimits));
  const permitted = hostGuard(peers.map(({ api }) => api));
  app.addHook('onRequest', (request, reply, done) => {
    const { host, origin } = request.headers;
    const locked = options.refusalOf(request.raw.socket);
    if (locked !== undefined) return void sendJson(reply, ...refused(locked, request.method));
    if (permitted({ host, origin })) return done();
    return void sendJson(reply, ...refused(unknownHere(), request.method));
  });
  for (const { path } of [healthSpec.health, healthSpec.livez]) {
    app.get(path, async (_request, reply) => sendJson(reply, 200, { status: 'ok' }));
  }
  for (const { path } of [healthSpec.ready, healthSpec.readyz]) {
    const response: ReadyResponse = { status: 'unavailable', reasons: [reason] };
    app.get(path, async (_request, reply) => sendJson(reply, 503, response));
  }
  const view = viewOf(options);
  app.get(memberSpec.view.path, async (_request, reply) => sendJson(reply, 200, view));
  app.setNotFoundHandler((request, reply) =>
    sendJson(reply, ...refused(new OrionError('NO_LEADER', `${reason} Try another peer.`), request.method)),
  );
  return app;
}

function refused(error: OrionError, method: string): [number, object] {
  const problem = problemOf(error, method);
  return [problem.status, problem];
}

/** What a peer knows that has read its configuration alone. */
function viewOf({ clusterName, self, peers, version, reason, sinceMs }: WaitingApiOptions): ClusterView {
  return {
    clusterId: null,
    name: clusterName,
    self,
    leader: null,
    term: 0,
    commitIndex: 0,
    appliedIndex: 0,
    peers: peers.map(({ id, api, raft }) => ({
      id,
      storeId: null,
      api,
      raft,
      role: 'unknown',
      voter: false,
      match: null,
      replication: null,
      lastContactMs: id === self ? 0 : null,
      version: id === self ? version : null,
      level: id === self ? supportedLevel : null,
    })),
    level: { active: oldestLevel, supported: supportedLevel },
    quorum: { need: Math.floor(peers.length / 2) + 1, have: null, voters: peers.length },
    log: { base: 0, lastIndex: 0, bytes: 0 },
    alarms: [{ peer: self, kind: 'disk-full', message: reason, sinceMs }],
  };
}
