// The dashboard's side of the API: its files, the pages that may call a peer, and sessions.

import type { FastifyInstance } from 'fastify';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { Token } from '../../src/model/objects.ts';
import { deviceIdOf } from '../../src/model/security/logins.ts';
import { loginFragment } from '../../src/model/security/sessions.ts';
import type { LoginLink, SessionResponse } from '../../src/protocol/api/tokens.ts';
import { httpsLocationOf } from '../../src/server/api/dashboard/https-redirect.ts';
import { apiLimits } from '../../src/server/api/limits.ts';
import { SessionSeal } from '../../src/server/security/session-seal.ts';
import { setting } from '../cli/objects.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { buildTestApi, everyone } from './rig.ts';

type Headers = Record<string, string>;

const token: Token = { ...setting('ann', ''), kind: 'Token', spec: { role: 'developer' }, status: {} };
const bearer = { authorization: 'Bearer good' };

let peer: FakeControlPlane;
let clock: FakeClock;
let app: FastifyInstance;
let keys: Buffer[];
let isLocked: boolean;

beforeEach(async () => {
  const directory = await tempDirectory();
  mkdirSync(join(directory, 'web/assets'), { recursive: true });
  writeFileSync(join(directory, 'web/index.html'), 'page');
  writeFileSync(join(directory, 'web/assets/a.js'), 'script');
  writeFileSync(join(directory, 'outside.js'), 'outside');
  peer = new FakeControlPlane();
  peer.view.tableOf('token').rows.set('ann', token);
  clock = new FakeClock();
  keys = [randomBytes(32)];
  isLocked = true;
  ({ app } = buildTestApi({
    access: {
      ...everyone,
      isLocked: () => isLocked,
      verifyToken: async (text) => (text === 'good' ? { name: 'ann', uid: token.metadata.uid } : undefined),
      sessionSeal: new SessionSeal(() => keys),
    },
    dashboardDirectory: join(directory, 'web'),
    controlPlane: peer,
    clock,
  }));
  // Injected requests never close their sockets, which cannot be cut.
  app.addHook('onResponse', async ({ raw }) => void raw.socket.emit('close'));
});

afterEach(() => app.close());

const get = (url: string, headers: Headers = {}) => app.inject({ url, headers });
const post = (url: string, headers: Headers) => app.inject({ method: 'POST', url, headers });
const statusFor = async (headers: Headers): Promise<number> => (await get('/api/whoami', headers)).statusCode;

async function logIn(headers: Headers = bearer): Promise<{ cookie: Headers; ticket: Headers }> {
  const answer = await post('/api/session', headers);
  expect(answer.statusCode).toBe(200);
  return {
    cookie: { cookie: `other=1; ${String(answer.headers['set-cookie']).split(';')[0]}` },
    ticket: { authorization: `Ticket ${answer.json<SessionResponse>().ticket}` },
  };
}

const linkCode = async (headers: Headers = bearer): Promise<string> =>
  (await post('/api/session/links', headers)).json<LoginLink>().path.replace(`/${loginFragment}`, '');

async function logInPhone(session: Headers): Promise<Headers> {
  peer.answer = (command) => {
    if (command.kind !== 'phone.add') return { kind: 'done' };
    const { phone } = command;
    const devices = [{ ...phone, id: deviceIdOf(phone.session), createdMs: 0, usedMs: 0 }];
    peer.view.security.put({ kind: 'Logins', token: 'ann', clusterId: peer.view.clusterId, devices });
    return { kind: 'done' };
  };
  return (await logIn({ authorization: `Link ${await linkCode(session)}` })).ticket;
}

describe('files', () => {
  test.each([
    ['/', '*/*', 200],
    ['/services/web.js/logs?search=x', '*/*', 200],
    ['/unknown', 'text/html', 200],
    ['/unknown', '*/*', 404],
    ['/api/unknown', 'text/html', 404],
    ['/assets/old.js', 'text/html', 404],
    ['/assets/..%2f..%2foutside.js', '*/*', 404],
  ])('without a token, %s for %s gives %i', async (url, accept, status) => {
    const { statusCode, body } = await get(url, { accept });
    expect([statusCode, body === 'page']).toEqual([status, status === 200]);
  });

  test('assets are compressed and cached; the page is revalidated, with only the ports of the current peers in its policy', async () => {
    const asset = await get('/assets/a.js', { 'accept-encoding': 'gzip, br' });
    expect(gunzipSync(asset.rawPayload).toString()).toBe('script');
    expect(asset.headers['cache-control']).toContain('immutable');
    const { etag } = (await get('/')).headers;
    peer.peerApis = () => ['http://pi-2:6060', 'http://[fd00::3]:7070'];
    const { statusCode, headers } = await get('/', { 'if-none-match': String(etag) });
    expect([statusCode, headers['cache-control']]).toEqual([304, 'no-cache']);
    expect(headers['content-security-policy']).toContain(
      "connect-src 'self' https://*:6060 wss://*:6060 https://*:7070 wss://*:7070;",
    );
  });
});

test('the page runs only its own scripts, and no other site can frame it', async () => {
  const policy = String((await get('/')).headers['content-security-policy']).split('; ');
  expect(policy).toEqual(
    expect.arrayContaining(["default-src 'none'", "script-src 'self'", "frame-ancestors 'none'"]),
  );
});

test('only a browser without a token is sent from plain HTTP to HTTPS', () => {
  const locationFor = (headers: Headers): string | undefined =>
    httpsLocationOf({
      method: 'GET',
      url: '/nodes',
      headers: { host: 'pi-1:6060', ...headers },
    } as IncomingMessage);
  const page = { accept: 'text/html' };
  expect([page, {}, { ...page, ...bearer }].map(locationFor)).toEqual([
    'https://pi-1:6060/nodes',
    undefined,
    undefined,
  ]);
});

describe('origins', () => {
  test.each([
    ['http://localhost:9000', 'Mozilla/5.0', 200, false], // its own page, through a forwarded port
    ['http://localhost:6061', 'Mozilla/5.0', 200, true],
    ['http://localhost:3000', 'Mozilla/5.0', 403, false],
    ['http://other.example:6061', 'Mozilla/5.0', 403, false],
    ['null', 'Mozilla/5.0', 403, false],
    ['http://localhost:3000', 'a-program', 200, false],
  ])('an open cluster answers %s in %s with %i', async (origin, agent, status, isShared) => {
    isLocked = false;
    const { statusCode, headers } = await post('/api/session', {
      host: 'localhost:9000',
      origin,
      'user-agent': agent,
    });
    expect([statusCode, 'access-control-allow-origin' in headers]).toEqual([status, isShared]);
  });

  test('a locked cluster accepts the ticket from the page of another peer, and never the cookie', async () => {
    const { cookie, ticket } = await logIn();
    const origin = 'https://pi-2.local:6061';
    const { statusCode, headers } = await get('/api/whoami', { ...ticket, origin });
    expect([statusCode, headers['access-control-allow-origin']]).toEqual([200, origin]);
    expect(await statusFor({ ...cookie, origin })).toBe(401);
    expect(await statusFor({ ...cookie, 'sec-fetch-site': 'same-site' })).toBe(401);
    expect(await statusFor({ ...cookie, 'sec-fetch-site': 'same-origin' })).toBe(200);
  });

  test('a peer on port 443 does not take a page on port 80 for its own', async () => {
    const { cookie } = await logIn();
    const statusFrom = (origin: string): Promise<number> => statusFor({ ...cookie, host: 'pi-1', origin });
    expect([await statusFrom('https://pi-1'), await statusFrom('http://pi-1')]).toEqual([200, 401]);
  });
});

describe('sessions', () => {
  test('a session ends without renewal, and with renewals after its life; neither needs a quorum', async () => {
    peer.barrierFailure = 'NO_QUORUM';
    const first = await logIn();
    let { cookie } = first;
    const stepMs = limits.sessionIdleMs / 2;
    for (let ageMs = stepMs; ageMs < apiLimits.sessionLifeMs; ageMs += stepMs) {
      clock.skip(stepMs);
      ({ cookie } = await logIn(cookie));
    }
    expect([await statusFor(first.cookie), await statusFor(first.ticket)]).toEqual([401, 401]);
    clock.skip(stepMs);
    expect(await statusFor(cookie)).toBe(401);
    expect(peer.proposed).toEqual([]);
  });

  test('a cookie that was requested with a key is valid only with that key', async () => {
    const key = { 'orion-cookie-key': 'mine' };
    const { cookie } = await logIn({ ...bearer, ...key });
    expect(await statusFor({ ...cookie, ...key })).toBe(200);
    expect(await statusFor({ ...cookie, 'orion-cookie-key': 'guessed' })).toBe(401);
    expect((await post('/api/session', cookie)).statusCode).toBe(401);
  });

  test('a logout removes the cookies, even if the cluster cannot record it', async () => {
    const { cookie } = await logIn();
    peer.failures.push('NO_QUORUM');
    const { statusCode, headers } = await app.inject({
      method: 'DELETE',
      url: '/api/session',
      headers: cookie,
    });
    const removal = expect.stringContaining('=; Max-Age=0;');
    expect([statusCode, headers['set-cookie']]).toEqual([503, [removal, removal]]);
  });

  test('a page hears without delay that its session has ended, however often it asks', async () => {
    for (let i = 0; i < 10; i += 1) expect(await statusFor({ authorization: 'Ticket old' })).toBe(401);
  });

  test('a link does nothing but log in', async () => {
    const code = await linkCode();
    for (const scheme of ['Link', 'Ticket'])
      expect(await statusFor({ authorization: `${scheme} ${code}` })).toBe(401);
    peer.answer = () => ({ kind: 'done' });
    const { ticket } = await logIn({ authorization: `Link ${code}` });
    expect(await statusFor(ticket)).toBe(200);
  });

  test('a phone has the role of the session that logged it in, makes no links, and ends with the token', async () => {
    const { ticket } = await logIn();
    const { ticket: phone } = await logIn(await logInPhone(ticket)); // A renewal lifts no restriction.
    expect((await get('/api/whoami', phone)).json()).toEqual({ name: 'ann', role: 'developer' });
    expect((await post('/api/session/links', phone)).statusCode).toBe(403);
    peer.view.tableOf('token').rows.clear();
    expect([await statusFor(ticket), await statusFor(phone)]).toEqual([401, 401]);
  });

  test.each([
    '/api/tokens',
    '/api/invites',
    '/api/session/invitations',
    '/api/session/devices',
    '/api/security/rotate',
    '/api/cluster/peers',
    '/api/clusters',
    '/api/hubs',
  ])("an admin's phone gives no access that outlives it at %s", async (url) => {
    peer.view.tableOf('token').rows.set('ann', { ...token, spec: { role: 'admin' } });
    const { ticket } = await logIn();
    const [byPhone, byParent] = [await post(url, await logInPhone(ticket)), await post(url, ticket)];
    expect(byPhone.json()).toMatchObject({ code: 'FORBIDDEN', detail: expect.stringContaining('outlives') });
    expect(byParent.statusCode).not.toBe(403);
  });

  test('neither a phone nor an unused link outlives the session that made the link', async () => {
    let { ticket } = await logIn();
    const stepMs = apiLimits.loginLinkMs * 0.8;
    for (let ageMs = stepMs; ageMs < apiLimits.sessionLifeMs; ageMs += stepMs) {
      clock.skip(stepMs);
      ({ ticket } = await logIn(ticket));
    }
    const phone = await logInPhone(ticket);
    const link = { authorization: `Link ${await linkCode(ticket)}` };
    expect(await statusFor(phone)).toBe(200);
    clock.skip(stepMs);
    expect([await statusFor(phone), (await post('/api/session', link)).statusCode]).toEqual([401, 401]);
  });

  test('a grant admits only its own download, and only for a minute', async () => {
    const payload = { path: "/api/volumes/db/file?path=it's" };
    const { ticket: headers } = await logIn();
    const granted = await app.inject({ method: 'POST', url: '/api/session/downloads', headers, payload });
    const { path } = granted.json<typeof payload>();
    expect((await get(path)).body).toContain('NOT_FOUND');
    for (const other of [
      path.replace('=it', '=at'),
      path.replace('/db/', '/other/'),
      path.replace('file?', 'files?'),
    ])
      expect((await get(other)).statusCode).toBe(401);
    expect(await statusFor({ authorization: `Ticket ${path.split('grant=')[1]}` })).toBe(401);
    clock.skip(60_000);
    expect((await get(path)).statusCode).toBe(401);
  });

  test.each(['db/file?', 'db/file?#path=a', '../file?path=a', 'db#/file?path=a'])(
    'there is no grant for /api/volumes/%s, which a browser does not send as a download',
    async (rest) => {
      const payload = { path: `/api/volumes/${rest}` };
      const { ticket: headers } = await logIn();
      const response = await app.inject({ method: 'POST', url: '/api/session/downloads', headers, payload });
      expect([response.statusCode, response.body]).toEqual([422, expect.stringContaining('"path"')]);
    },
  );

  test('a link is refused when another request used it first, and after its time', async () => {
    const link = { authorization: `Link ${await linkCode()}` };
    peer.answer = () => ({ kind: 'refused', code: 'CONFLICT', message: '', issues: [] });
    expect((await post('/api/session', link)).statusCode).toBe(401);
    peer.answer = () => ({ kind: 'done' });
    clock.skip(apiLimits.loginLinkMs);
    expect((await post('/api/session', link)).statusCode).toBe(401);
  });

  test('a session outlives a rotation of keys until the earlier key is forgotten', async () => {
    const { ticket } = await logIn();
    keys.push(randomBytes(32));
    expect(await statusFor(ticket)).toBe(200);
    keys.shift();
    expect(await statusFor(ticket)).toBe(401);
  });

  test('a peer that lacks the token or the keys after a restart logs nobody out', async () => {
    const { ticket } = await logIn();
    peer.view.tableOf('token').rows.clear();
    peer.barrierFailure = 'NO_LEADER';
    expect(await statusFor(ticket)).toBe(503);
    peer.barrierFailure = undefined;
    expect(await statusFor(ticket)).toBe(401);
    keys = [];
    expect(await statusFor(ticket)).toBe(503);
  });
});
