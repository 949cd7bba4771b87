// The rule that a slow route declares its deadline once, for the leader, the follower and the client.

import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from '../../src/client/connection.ts';
import { addressLimits } from '../../src/features/address/limits.ts';
import { assistantLimits } from '../../src/features/assistant/limits.ts';
import { channelLimits } from '../../src/features/channels/limits.ts';
import { federationLimits } from '../../src/features/federation/limits.ts';
import { gitLimits } from '../../src/features/git/limits.ts';
import { scrapeLimits } from '../../src/features/metrics/limits.ts';
import { updateLimits } from '../../src/features/updates/limits.ts';
import { volumeLimits } from '../../src/features/volumes/limits.ts';
import { webhookLimits } from '../../src/features/webhooks/limits.ts';
import { present } from '../../src/lib/assert.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { Http } from '../../src/lib/http.ts';
import { limits } from '../../src/lib/limits.ts';
import { calls } from '../../src/protocol/agent/agent.ts';
import { changesNothing, deadlineOf, deadlines } from '../../src/protocol/api/deadlines.ts';
import { problemOf } from '../../src/server/api/errors.ts';
import { type Call, handleUnchecked } from '../../src/server/api/handle.ts';
import { errorsOf, type Route } from '../../src/server/api/spec/route.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { Client, serve } from './served.ts';

const nameOf = ({ method, path }: Route): string => `${method.toUpperCase()} ${path}`;
const slowRoutes = routeTable.filter((route) => nameOf(route) in deadlines);
const cases = slowRoutes.map((route) => [nameOf(route), route] as const);
const routeOf = (name: string): Route => present(new Map(cases).get(name), `${name} has a deadline`);
const msOf = (name: string): number => deadlines[name]?.ms ?? limits.requestMs;
const targetOf = ({ path }: Route): string => path.replaceAll(/\{\w+\}/g, 'one');
const codeOf = ({ method, path }: Route): string =>
  changesNothing(method, path) ? 'TIMEOUT' : 'OUTCOME_UNKNOWN';

test('each deadline belongs to one route, and the manual has it', () => {
  expect(slowRoutes.map(nameOf).toSorted()).toEqual(Object.keys(deadlines).toSorted());
  expect(routeTable.filter((route) => deadlineOf(route.method, targetOf(route)))).toEqual(slowRoutes);
  const page = readFileSync(new URL('../../docs/reference/http-api/errors.md', import.meta.url), 'utf8');
  const listed = [...page.matchAll(/^\| (\d+) s \| (.*) \|$/gm)].flatMap(([, seconds, routes = '']) =>
    [...routes.matchAll(/`(.*?)`/g)].map(([, name]) => `${name} ${seconds}`),
  );
  const declared = Object.entries(deadlines).map(
    ([name, { ms }]) =>
      `${name.replaceAll(/\{(\w+)\}/g, (_, key: string) => key.toUpperCase())} ${ms / 1_000}`,
  );
  expect(listed.toSorted()).toEqual(declared.toSorted());
});

const backupRoutes = [
  'POST /api/backuptargets/{name}/test',
  'POST /api/backuptargets/{name}/accept',
  'GET /api/volumes/{name}/history',
  'GET /api/volumes/{name}/files',
  'GET /api/volumes/{name}/file',
  'GET /api/volumes/{name}/text',
  'POST /api/volumes/{name}/restore',
  'POST /api/volumes/{name}/path-restores',
  'GET /api/apps/{name}/volumes/history',
  'POST /api/apps/{name}/volumes/restore',
];

/** For each call to an agent, the routes that wait for it. A new call must be listed, even if only controllers make it. */
const routesByCall: Readonly<Record<(typeof calls)[number]['request'], readonly string[]>> = {
  'address.probe': ['PUT /api/addresses/{name}'],
  'backups.check': [],
  'backups.list': backupRoutes,
  'backups.readVersion': backupRoutes,
  'backups.sight': backupRoutes,
  'build.order': [],
  'checks.run': [],
  'compose.find': ['POST /api/apps/{name}/compose-data'],
  'git.list': ['POST /api/repositories/{name}/plan'],
  'git.prepare': [], // A plan ends it after `gitLimits.planMs`.
  'git.report': [],
  'images.find': ['GET /api/apps', 'GET /api/apps/{name}', 'GET /api/nodes/{name}/loss'],
  'images.prefetch': [],
  'keep.group': [],
  'origin.read': [],
  'lease.check': [],
  'logs.mask': ['POST /api/assistant/facts', 'POST /api/assistant/prompt'],
  'machine.probe': [],
  'originals.find': [],
  'paths.findFiles': [],
  'paths.check': [],
  'paths.listShares': ['GET /api/apps', 'GET /api/apps/{name}', 'GET /api/nodes/{name}/loss'],
  'ports.probe': [],
  'state.upload': [],
  'updates.check': [], // Its route responds with a continuation.
  'updates.draft': [],
  'updates.keep': [],
  'updates.try': [],
  'updates.tryRunning': [],
  'updates.verifyCopy': [],
  'upgrade.order': ['POST /api/upgrades'],
  'usage.read': ['GET /api/services/{name}/usage', 'GET /api/nodes/{name}/usage'],
  'versions.read': backupRoutes,
  'versions.summarize': backupRoutes,
  'volumes.survey': ['POST /api/nodes/{name}/survey'],
};

test('a route outlasts each call to an agent that it waits for', () => {
  const tooShort = calls.flatMap(({ request, timeoutMs }) =>
    routesByCall[request].filter((name) => msOf(name) <= timeoutMs),
  );
  expect(tooShort).toEqual([]);
});

test.each([
  ['POST /api/updates/check', updateLimits.requestedCheckMs + limits.requestMs],
  ['POST /api/repositories/{name}/plan', gitLimits.planMs],
  ['POST /api/channels/{name}/test', channelLimits.sendMs + limits.requestMs],
  ['POST /api/hubs', federationLimits.addressesMax * federationLimits.dialMs + 2 * limits.requestMs],
  ['POST /api/assistant/chat', 2 * assistantLimits.keepAliveMs],
  ['PUT /api/addresses/{name}', 2 * addressLimits.inUseMs + limits.requestMs],
  ['DELETE /api/volumes/{name}/history/{id}', volumeLimits.forgetMs],
  ['GET /api/assignments/{name}/metrics', scrapeLimits.timeoutMs],
  ['POST /hooks/{name}', webhookLimits.deliveryMs],
])('%s outlasts its own waits', (name, ms) => {
  expect(msOf(name)).toBeGreaterThan(ms);
});

/** A leader whose handler of `route` waits until the test continues it, and a follower. Idle connections are cut after `stallMs`. */
async function cluster(route: Route, stallMs?: number) {
  const [clock, followerClock] = [new FakeClock(), new FakeClock()];
  const waiting: { call: Call; finish: (work: () => Promise<unknown>) => void }[] = [];
  const handler = handleUnchecked(route, async (call) => {
    if (!call.isLeader()) return call.forward();
    const work = await new Promise<() => Promise<unknown>>((finish) => waiting.push({ call, finish }));
    await work();
    return call.reply.send({});
  });
  const start = (own: FakeClock) =>
    serve(stallMs === undefined ? {} : { responseStallMs: stallMs }, { clock: own, handlers: [handler] });
  const [leader, follower] = [await start(clock), await start(followerClock)];
  Object.assign(follower.peer, { term: undefined, leader: `http://127.0.0.1:${leader.port}` });
  const outcome = fetch(`http://127.0.0.1:${follower.port}${targetOf(route)}`, {
    method: route.method.toUpperCase(),
  }).then(async (response) => ((await response.json()) as { code?: string }).code ?? response.status);
  await expect.poll(() => waiting, { interval: 1 }).toHaveLength(1);
  return { clock, followerClock, leader, outcome, ...present(waiting[0], 'the request has arrived') };
}

test.each([
  ['GET /api/volumes/{name}/history', 'TIMEOUT'],
  ['POST /api/nodes/{name}/survey', 'TIMEOUT'],
  ['POST /api/volumes/{name}/restore', 'OUTCOME_UNKNOWN'],
])('%s gets %s at its deadline', async (name, code) => {
  const { clock, outcome } = await cluster(routeOf(name));
  clock.advance(msOf(name));
  expect(await outcome).toBe(code);
});

test('a follower responds itself if the leader is silent', async () => {
  const name = 'POST /api/updates/check';
  const { followerClock, outcome } = await cluster(routeOf(name));
  followerClock.advance(msOf(name) + limits.requestMs);
  expect(await outcome).toBe('TIMEOUT');
});

test('the entry of a slow route lists an unknown outcome only if it changes something', () => {
  expect(slowRoutes.filter((route) => errorsOf(route).includes('OUTCOME_UNKNOWN'))).toEqual(
    slowRoutes.filter(({ method, path }) => !changesNothing(method, path)),
  );
});

test('a response just before the deadline arrives, although idle connections were cut meanwhile', async () => {
  const name = 'POST /api/updates/check';
  const { clock, leader, outcome, finish } = await cluster(routeOf(name), 300);
  const idle = new Client(leader.port);
  await idle.until(() => idle.ended);
  clock.advance(msOf(name) - 1);
  finish(async () => {});
  expect(await outcome).toBe(200);
});

test.each([
  ['has all its time for the commit', 1, [limits.requestMs]],
  ['submits nothing after its deadline', 0, []],
])('a slow write %s', async (_, leftMs, budgets) => {
  const name = 'POST /api/upgrades';
  const { clock, leader, outcome, call, finish } = await cluster(routeOf(name));
  call.request.body = { text: '', format: 'json', atMs: performance.now() - msOf(name) };
  clock.advance(msOf(name) - leftMs);
  const commit = call.commit({ kind: 'setting.put', name: 'a', data: 'x' });
  finish(() => commit);
  await Promise.allSettled([commit, outcome]);
  expect(leader.peer.budgets).toEqual(budgets);
});

test('a check whose findings are not committed in time has no unknown outcome', async () => {
  const { outcome, finish } = await cluster(routeOf('POST /api/updates/check'));
  finish(() => Promise.reject(new OrionError('OUTCOME_UNKNOWN', 'the write may have been applied')));
  expect(await outcome).toBe('TIMEOUT');
});

/** The outcome of a request to a peer that sends `response` after `delayMs` of virtual time. */
async function ask(
  request: { readonly method: string; readonly path: string; readonly key?: string },
  delayMs: number,
  response = { status: 200, body: 'done' },
): Promise<string> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const text: Http['text'] = (_peer, { path, signal }) =>
    new Promise((resolve, reject) => {
      if (path.endsWith('/api/cluster'))
        return resolve({ status: 200, body: '{"appliedIndex":7,"peers":[]}' });
      setTimeout(() => resolve(response), delayMs);
      return signal.addEventListener('abort', () => reject(signal.reason));
    });
  const connection = new Connection({ peers: ['http://hub.test'], cluster: 'cabin' }, { text } as Http);
  const outcome = connection
    .text({ ...request, method: request.method.toUpperCase() as 'POST' })
    .catch((error: OrionError) => `${error.code}: ${error.message}`);
  await vi.runAllTimersAsync();
  return outcome;
}

test.each(cases)('a client of %s waits for a follower, and then gives up', async (name, route) => {
  const request = { method: route.method, path: `${targetOf(route)}?at=1` };
  expect(await ask(request, msOf(name) + limits.requestMs)).toBe('done');
  const failure = await ask(request, 2 * msOf(name));
  expect(failure).toMatch(route.method === 'get' ? 'UNREACHABLE' : codeOf(route));
  expect(failure.includes('applied')).toBe(codeOf(route) === 'OUTCOME_UNKNOWN');
});

test.each([
  ['/api/updates/check', 'none', false],
  ['/api/apply?dryRun=true&prune=true', 'new', false],
  ['/api/apply?dryRun=false', 'new', true],
])(
  'after a timeout or a 504 of an older hub, %s with the key %s may have been applied: %s',
  async (path, key, may) => {
    const request = { method: 'POST', path, key };
    const body = JSON.stringify(problemOf(new OrionError('OUTCOME_UNKNOWN', 'The link failed.'), 'POST'));
    for (const failure of [await ask(request, 3_600_000), await ask(request, 0, { status: 504, body })])
      expect([failure.includes('applied'), failure === 'done']).toEqual([may, false]);
  },
);
