// The deadlines of the routes that take longer than `limits.requestMs`, such as those that wait for an agent or an outside server.
// Peers and clients look them up by method and path, so neither a handler nor a call has a timeout of its own.
//
// D1. The leader responds by the deadline, if need be with an error. A follower and a client each wait a little longer, so the caller
//     gets that error. For a stream, the deadline ends when the response begins.
// D2. A request that changes nothing never fails with OUTCOME_UNKNOWN, but with TIMEOUT.
// D3. The leader may be of the previous release, so a deadline must also outlast the work of that.

import { limits } from '../../lib/limits.ts';

export interface Deadline {
  readonly ms: number;
  /** It is not a GET, but a caller that gets no response has nothing to check before it retries. */
  readonly changesNothing?: true;
}

/** The leader waits up to 3 s for the images of nodes, and then plans. */
const survival = { ms: 8_000 };
const plan = { ...survival, changesNothing: true } as const;
/** An agent looks for the backup target, and then lists the backups. */
const history = { ms: 95_000 };
/** An agent masks the logs. */
const assistant = { ms: 27_000, changesNothing: true } as const;
/** A whole queue takes several entries. */
const bulk = { ms: 60_000 };

/** By method and path, as the entries of the routes write them. */
export const deadlines: Readonly<Record<string, Deadline>> = {
  'GET /api/apps': survival,
  'GET /api/apps/{name}': survival,
  'GET /api/nodes/{name}/loss': survival,
  'POST /api/plans/drain': plan,
  'POST /api/plans/move': plan,
  'POST /api/plans/protection': plan,
  'GET /api/assignments/{name}/metrics': { ms: 11_000 },
  'POST /api/apps/{name}/compose-data': { ms: 50_000, changesNothing: true },
  'POST /api/nodes/{name}/survey': { ms: 50_000, changesNothing: true },
  // A longer check is continued by another request.
  'POST /api/updates/check': { ms: 245_000, changesNothing: true },
  'POST /api/repositories/{name}/plan': { ms: 302_000, changesNothing: true },
  'POST /api/channels/{name}/test': { ms: 20_000, changesNothing: true },
  'POST /api/backuptargets/{name}/test': { ms: 300_000, changesNothing: true },
  'POST /api/backuptargets/{name}/accept': { ms: 120_000 },
  'GET /api/volumes/{name}/history': history,
  'DELETE /api/volumes/{name}/history/{id}': history,
  'POST /api/volumes/{name}/restore': history,
  'GET /api/volumes/{name}/files': history,
  'GET /api/volumes/{name}/file': history,
  'GET /api/volumes/{name}/text': history,
  'POST /api/volumes/{name}/path-restores': history,
  'GET /api/apps/{name}/volumes/history': history,
  'POST /api/apps/{name}/volumes/restore': history,
  'POST /api/assistant/facts': assistant,
  'POST /api/assistant/prompt': assistant,
  'POST /api/assistant/chat': assistant,
  // Each node waits for a reply to ARP.
  'PUT /api/addresses/{name}': { ms: 6_000 },
  // The leader first asks every agent.
  'POST /api/upgrades': { ms: 10_000 },
  // The peer may dial each address of the hub.
  'POST /api/hubs': { ms: 37_000 },
  // The provider has 10 s, and the second step first waits for a leader.
  'POST /api/oidc/start': { ms: 12_000, changesNothing: true },
  'POST /api/oidc/finish': { ms: 22_000 },
  // A delivery outlasts an election.
  'POST /hooks/{name}': { ms: 9_000 },
  'POST /api/queues/{name}/requeue': bulk,
  'DELETE /api/queues/{name}/dead': bulk,
  'DELETE /api/queues/{name}': bulk,
  // A small board signs slowly. A join and a rotation each sign twice.
  'POST /api/join': { ms: 45_000 },
  'POST /api/certificates/renew': { ms: limits.renewMs },
  'POST /api/security/rotate': { ms: 60_000 },
};

/** A hub serves the API of a member under a prefix. */
const patterns = Object.entries(deadlines).map(([route, deadline]) => {
  const pattern = route.replace(' ', ' (/clusters/[^/]+)?').replaceAll(/\{\w+\}/g, '[^/?]+');
  return { pattern: new RegExp(`^${pattern}(\\?|$)`), deadline };
});

const dryRun = /^(\/clusters\/[^/]+)?\/api\/(apply|deploy)\?(.*&)?dryRun=true(&|$)/;

/** `target` is a path, with or without a query. Undefined for a route that responds within `limits.requestMs`. */
export function deadlineOf(method: string, target: string): Deadline | undefined {
  const request = `${method.toUpperCase()} ${target}`;
  return patterns.find(({ pattern }) => pattern.test(request))?.deadline;
}

/** How long a client waits for a response. `usualMs` is its timeout for other routes, and its margin here (D1). */
export const responseMsOf = (method: string, target: string, usualMs: number = limits.responseMs): number =>
  (deadlineOf(method, target)?.ms ?? 0) + usualMs;

/** Whether the request is read-only, so that a timeout leaves no doubt about its outcome (D2). */
export const changesNothing = (method: string, target: string): boolean =>
  /^(GET|HEAD)$/i.test(method) || dryRun.test(target) || deadlineOf(method, target)?.changesNothing === true;
