// A locked cluster: who may call which route, and what each role sees.

import type { FastifyInstance } from 'fastify';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Token } from '../../src/model/objects.ts';
import { type Role, roles } from '../../src/model/security/roles.ts';
import { clusterKeysOf } from '../../src/platform/pki/cluster-keys.ts';
import type { CallerFacts } from '../../src/server/api/callers.ts';
import { apiLimits } from '../../src/server/api/limits.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { AccessTokens } from '../../src/server/security/tokens.ts';
import { assignment, setting } from '../cli/objects.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { secure } from '../state/roles.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { buildTestApi, everyone } from './rig.ts';

const machines = { '10.0.0.7': 'agent', '10.0.0.8': 'peer' } as const;
const keys = [{ ...clusterKeysOf(randomBytes(32)).token, generation: 1 }];
const accessTokens = new AccessTokens(() => keys);

let peer: FakeControlPlane;
let clock: FakeClock;
let hasKeys: boolean;
let app: FastifyInstance;

beforeEach(() => {
  peer = new FakeControlPlane();
  clock = new FakeClock();
  hasKeys = true;
  const access: CallerFacts = {
    isLocked: () => true,
    verifyToken: (token) => accessTokens.verify(token),
    machineOf: ({ remoteAddress = '' }) => {
      const role = machines[remoteAddress as keyof typeof machines];
      return role === undefined ? undefined : { role, name: 'pi-1' };
    },
    tokenSigner: () => (hasKeys ? tokenOf : undefined),
  };
  ({ app } = buildTestApi({
    access,
    controlPlane: peer,
    clock,
  }));
});

afterEach(() => app.close());

const tokenObject = (name: string, role: Role, expiresAt?: string): Token => ({
  ...setting(name, ''),
  status: {},
  kind: 'Token',
  spec: { role, ...(expiresAt !== undefined && { expiresAt }) },
});

async function tokenOf({ metadata, spec }: Token): Promise<string> {
  const { name, uid } = metadata;
  const token = await accessTokens.sign({ name, uid, role: spec.role, expiresMs: undefined }, undefined);
  return token ?? '';
}

/** A token of that role that the cluster knows. */
async function bearer(role: Role, expiresAt?: string): Promise<string> {
  const object = tokenObject(`a-${role}`, role, expiresAt);
  peer.view.tableOf('token').rows.set(object.metadata.name, object);
  return `Bearer ${await tokenOf(object)}`;
}

const read = (url: string, authorization: string) => app.inject({ url, headers: { authorization } });

test('each route is served to the callers that the table of routes names, and to nobody else', async () => {
  const tokens = Object.fromEntries(await Promise.all(roles.map(async (role) => [role, await bearer(role)])));
  const callers = {
    nobody: {},
    ...Object.fromEntries(roles.map((role) => [role, { headers: { authorization: tokens[role] ?? '' } }])),
    agent: { remoteAddress: '10.0.0.7' },
    peer: { remoteAddress: '10.0.0.8' },
  };
  const permitted: Record<string, readonly string[]> = {
    public: Object.keys(callers),
    readonly: ['readonly', 'developer', 'admin'],
    developer: ['developer', 'admin'],
    admin: ['admin'],
    agent: ['agent', 'peer'],
    peer: ['peer'],
    developerOrAgent: ['developer', 'admin', 'agent', 'peer'],
  };
  peer.leaderStats.answers.push(...Object.keys(callers).map(() => 'NO_LEADER' as const));
  for (const { method, path, access } of routeTable) {
    const served: string[] = [];
    for (const [name, how] of Object.entries(callers)) {
      // HEAD goes with GET, and opens no stream.
      const asked = {
        method: method === 'get' ? ('HEAD' as const) : method,
        url: path.replace('{name}', 'x'),
      };
      const { statusCode } = await app.inject({ ...asked, ...how });
      if (statusCode !== 401 && statusCode !== 403) served.push(name);
      clock.advance(60_001); // No refusal delays the next one.
    }
    expect({ path, served }).toEqual({ path, served: permitted[access] });
  }
});

test('without a token there is nothing but health, releases, and what has a proof of its own', () => {
  const open = routeTable.filter(({ access }) => access === 'public').map(({ path }) => path);
  const proving = [
    '/api/certificates/renew',
    '/api/clusters/{name}/enrol',
    '/api/join',
    '/api/oidc',
    '/api/oidc/finish',
    '/api/oidc/start',
    '/api/security/offer',
    '/api/session/invitations/accept',
    '/api/session/invitations/check',
    '/api/takeover/compare',
  ];
  const releases = ['/api/install', '/api/install/{name}'];
  const health = ['/health', '/livez', '/ready', '/readyz'];
  expect(open.toSorted()).toEqual(
    [...proving, ...releases, ...health, '/hooks/{name}', '/hooks/git/{name}'].toSorted(),
  );
});

test('the role readonly cannot list secrets', async () => {
  const statusFor = async (role: Role): Promise<number> =>
    (await read('/api/secrets', await bearer(role))).statusCode;
  expect([await statusFor('readonly'), await statusFor('developer')]).toEqual([403, 200]);
});

test('a developer reaches neither the queue nor the history of the volume of a privileged job', async () => {
  const lab = secure();
  const mounts = [{ volume: 'x', target: '/x' }];
  const job = {
    name: 'x',
    image: 'app',
    container: { privileged: true },
    mounts,
    triggers: [{ queue: 'x' }],
  };
  const config = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'ops' }, spec: { jobs: [job] } };
  lab.run({
    kind: 'manifest.apply',
    manifests: parseManifests(JSON.stringify(config), 'json'),
    prune: false,
  });
  const { app: own } = buildTestApi({
    access: { ...everyone, isLocked: () => true, machineOf: () => ({ role: 'peer', name: 'pi-1' }) },
    controlPlane: Object.assign(peer, { view: lab.state }),
  });
  onTestFinished(() => own.close());
  const guarded = routeTable.filter(
    ({ method, path }) =>
      /^\/api\/volumes\/.*\/(restore|history\/.*)$/.test(path) ||
      (path.startsWith('/api/queues/') && (method !== 'get' || path.endsWith('/next'))),
  );
  expect(guarded.length).toBeGreaterThan(9);
  for (const { method, path } of guarded) {
    const headers = { 'orion-caller': 'developer dev' };
    const response = await own.inject({ method, url: path.replaceAll(/\{\w+\}/g, 'x'), headers });
    expect([path, response.json()]).toMatchObject([
      path,
      { code: 'FORBIDDEN', detail: expect.stringContaining('job "x"') },
    ]);
  }
});

test('a follower catches up before it refuses a token that the cluster has signed', async () => {
  const object = tokenObject('new', 'readonly');
  peer.readBarrier = async () => void peer.view.tableOf('token').rows.set('new', object);
  expect((await read('/api/whoami', `Bearer ${await tokenOf(object)}`)).statusCode).toBe(200);
});

test('a restarted peer does not call its cluster open before it has caught up', async () => {
  hasKeys = false;
  peer.barrierFailure = 'NO_LEADER';
  const headers = { authorization: await bearer('admin') };
  const payload = { name: 'ci', role: 'developer' };
  const answer = await app.inject({ method: 'POST', url: '/api/tokens', headers, payload });
  expect(answer.json()).toMatchObject({ code: 'NO_LEADER' });
});

test('a token that is altered, unsigned, foreign, expired or revoked is refused', async () => {
  const good = await bearer('admin');
  expect((await read('/api/whoami', good)).json()).toEqual({ name: 'a-admin', role: 'admin' });
  const [header = '', payload = '', signature = ''] = good.slice('Bearer '.length).split('.');
  const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const claims = JSON.parse(Buffer.from(payload, 'base64url').toString()) as object;
  const foreign = new AccessTokens(() => [{ ...clusterKeysOf(randomBytes(32)).token, generation: 1 }]);
  const subject = { name: 'a-admin', uid: 'uid-a-admin', role: 'admin', expiresMs: undefined };
  const bad = {
    altered: `Bearer ${header}.${encoded({ ...claims, sub: 'root' })}.${signature}`,
    unsigned: `Bearer ${encoded({ alg: 'none' })}.${payload}.`,
    foreign: `Bearer ${await foreign.sign(subject, undefined)}`,
    rubbish: 'Bearer x',
    'of another scheme': 'Basic YTpi',
    expired: await bearer('developer', '2020-01-01T00:00:00.000Z'),
  };
  for (const [why, authorization] of Object.entries(bad)) {
    const answer = await read('/api/services', authorization);
    expect([why, answer.statusCode, answer.json().code]).toEqual([why, 401, 'UNAUTHENTICATED']);
    clock.advance(60_001);
  }
  peer.view.tableOf('token').rows.delete('a-admin');
  expect((await read('/api/services', good)).statusCode).toBe(401);
});

test('a token has the role of its object, whatever the token says', async () => {
  const authorization = await bearer('admin');
  peer.view.tableOf('token').rows.set('a-admin', tokenObject('a-admin', 'readonly'));
  expect((await read('/api/whoami', authorization)).json()).toEqual({ name: 'a-admin', role: 'readonly' });
});

test('the role readonly sees no value of a setting, and cannot find one out by selectors', async () => {
  const secret = 'hunter2';
  const row = assignment('hello-1');
  const workload = {
    ...row.spec.workload,
    env: { DB: secret },
    files: [{ setting: 'db', path: 'db', data: secret }],
  };
  peer.view.tableOf('setting').rows.set('db', setting('db', secret));
  peer.view.tableOf('assignment').rows.set('hello-1', { ...row, spec: { ...row.spec, workload } });
  const selectors = ['spec.data', 'spec.workload.env.DB'].map(
    (field) => `?fieldSelector=${field}%3D${secret}`,
  );
  const [readonly, developer] = [await bearer('readonly'), await bearer('developer')];
  for (const path of ['settings', 'settings/db', 'assignments', 'assignments/hello-1']) {
    expect((await read(`/api/${path}`, developer)).body).toContain(secret);
    const { statusCode, body } = await read(`/api/${path}`, readonly);
    expect([path, statusCode, body.includes(secret), body.includes('(hidden)')]).toEqual([
      path,
      200,
      false,
      true,
    ]);
  }
  const counts = async (authorization: string): Promise<number[]> => [
    (await read(`/api/settings${selectors[0]}`, authorization)).json().items.length,
    (await read(`/api/assignments${selectors[1]}`, authorization)).json().items.length,
  ];
  expect(await counts(developer)).toEqual([1, 1]);
  expect(await counts(readonly)).toEqual([0, 0]);
});

test('a write is recorded under the name of its token, also if a peer passes it on', async () => {
  const headers = { authorization: await bearer('developer'), 'content-type': 'application/json' };
  const write = { method: 'PUT', url: '/api/settings/a', payload: '{"data":"b"}' } as const;
  await app.inject({ ...write, headers });
  const passed = { 'content-type': 'application/json', 'orion-caller': 'developer alice' };
  await app.inject({ ...write, headers: passed, remoteAddress: '10.0.0.8' });
  expect(peer.origins.map(({ actor }) => actor)).toEqual(['a-developer', 'alice']);
  const answer = await app.inject({ ...write, headers: passed, remoteAddress: '10.0.0.7' });
  expect(answer.statusCode).toBe(403);
});

test('repeated guesses from one address wait longer and longer, and valid callers do not', async () => {
  const authorization = await bearer('readonly');
  for (let count = 0; count < 5; count += 1)
    expect((await read('/api/services', 'Bearer x')).statusCode).toBe(401);
  let isAnswered = false;
  const guess = read('/api/services', 'Bearer x').then((answer) => {
    isAnswered = true;
    return answer;
  });
  expect((await read('/api/services', authorization)).statusCode).toBe(200);
  expect(isAnswered).toBe(false);
  clock.advance(200);
  expect((await guess).statusCode).toBe(401);
});

test.each([
  ['/api/services', 4_000],
  ['/api/cluster', 200],
])('a refusal at %s waits at most %i ms', async (path, waitMs) => {
  const after = vi.spyOn(clock, 'after').mockImplementation((_ms, done) => {
    setImmediate(done);
    return () => {};
  });
  for (let count = 0; count < 20; count += 1) await read(path, 'Bearer x');
  expect(after.mock.lastCall?.[0]).toBe(waitMs);
});

function forgetFirstSecret(): void {
  const rest = { domain: '', authorities: [], authorityKey: '', crosses: [], recoveryKey: '' };
  peer.view.security.put({
    kind: 'Security',
    mode: 'locked',
    ...rest,
    secrets: [{ generation: 2, sealed: {} }],
  });
}

test.each([
  ['the token that began it', () => peer.view.tableOf('token').rows.delete('a-readonly')],
  ['the key that signed its token', forgetFirstSecret],
])('a watch ends with %s', async (_cause, end) => {
  const authorization = await bearer('readonly');
  const address = await app.listen({ host: '127.0.0.1', port: 0 });
  const [watch] = (await once(get(`${address}/api/watch`, { headers: { authorization } }), 'response')) as [
    IncomingMessage,
  ];
  const ended = new Promise((resolve) => watch.on('error', resolve));
  watch.resume();
  clock.advance(apiLimits.tokenLookMs);
  expect(watch.destroyed).toBe(false);
  end();
  clock.advance(apiLimits.tokenLookMs);
  expect(await ended).toMatchObject({ code: 'ECONNRESET' });
});

test('the connection of an agent ends when its node is removed', async () => {
  let isMember = true;
  const { app: own } = buildTestApi({
    access: {
      ...everyone,
      isLocked: () => true,
      machineOf: () => (isMember ? { role: 'agent', name: 'pi-1' } : undefined),
    },
    controlPlane: peer,
    clock,
  });
  onTestFinished(() => own.close());
  const address = await own.listen({ host: '127.0.0.1', port: 0 });
  const [response] = (await once(get(`${address}/api/archives`), 'response')) as [IncomingMessage];
  const closed = once(response.socket, 'close');
  isMember = false;
  clock.advance(apiLimits.tokenLookMs);
  await closed;
  expect(response.statusCode).toBe(200);
});

test('a new token is answered once, and the cluster keeps what it may do', async () => {
  const object = tokenObject('ci', 'developer');
  peer.answer = (body) =>
    body.kind === 'token.create' ? { kind: 'object', created: true, object } : undefined;
  const headers = { authorization: await bearer('admin'), 'content-type': 'application/json' };
  const create = (payload: object) => app.inject({ method: 'POST', url: '/api/tokens', headers, payload });
  const answer = await create({ name: 'ci', role: 'developer', ttlSeconds: 60 });
  expect(answer.statusCode).toBe(201);
  expect(await accessTokens.verify(answer.json().token)).toEqual({
    name: 'ci',
    uid: 'uid-ci',
    generation: 1,
  });
  expect(peer.proposed).toEqual([{ kind: 'token.create', name: 'ci', role: 'developer', ttlSeconds: 60 }]);
  for (const wrong of [{ name: 'ci' }, { name: 'C I', role: 'admin' }, { name: 'ci', role: 'root' }]) {
    expect((await create(wrong)).statusCode).toBeGreaterThanOrEqual(400);
  }
  expect((await create({ name: 'ci', role: 'admin', ttlSeconds: 0.5 })).statusCode).toBe(422);
});

test('a peer answers by any name to those who have a token', async () => {
  const authorization = await bearer('readonly');
  const headers = { host: 'pi-1.local:6060' };
  const answers = [
    await app.inject({ url: '/api/services', headers: { ...headers, authorization } }),
    await app.inject({ url: '/api/services', headers: { ...headers, origin: 'https://evil.example' } }),
  ];
  expect(answers.map(({ statusCode }) => statusCode)).toEqual([200, 401]);
});

test.each([
  ['readonly', [{ spec: { data: '(hidden)' } }]],
  ['developer', [{ spec: { data: 'private' } }]],
  ['admin', [{ spec: { data: 'private' } }, { kind: 'Token' }]],
] as const)('the list of all kinds has only what %s may see', async (role, items) => {
  peer.view.tableOf('setting').rows.set('a', setting('a', 'private'));
  expect((await read('/api/objects?kind=*', await bearer(role))).json()).toMatchObject({ items });
});
