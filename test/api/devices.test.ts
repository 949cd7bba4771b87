// Remembered devices and invitations in the API, with the real apply behind it.

import type { LightMyRequestResponse } from 'fastify';
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { invitationFragment, loginFragment } from '../../src/model/security/sessions.ts';
import type { LoginLink, RememberedDevice, SessionResponse } from '../../src/protocol/api/tokens.ts';
import { browserName } from '../../src/server/api/dashboard/browser-name.ts';
import { loginStepsMax } from '../../src/server/api/login-rate.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { SessionSeal } from '../../src/server/security/session-seal.ts';
import { contentsOf } from '../../src/server/state/contents.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { Lab, rowsOf } from '../state/lab.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { buildTestApi, everyone } from './rig.ts';

type Headers = Record<string, string>;

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const devices = '/api/session/devices';
const invitations = '/api/session/invitations';

const bearer = (name: string): Headers => ({ authorization: `Bearer ${name}` });
const ticketOf = (response: LightMyRequestResponse): Headers => ({
  authorization: `Ticket ${response.json<SessionResponse>().ticket}`,
});
const deviceCookieOf = ({ cookies }: LightMyRequestResponse): Headers =>
  Object.fromEntries(
    cookies
      .filter(({ name }) => name.endsWith('-device'))
      .map(({ name, value }) => ['cookie', `${name}=${value}`]),
  );

/** The token `root` is an admin, and `ann` a developer whose token lasts 100 days. */
function setUp() {
  const [lab, peer, clock, key] = [new Lab(), new FakeControlPlane(), new FakeClock(), randomBytes(32)];
  const tokens = peer.view.tableOf('token').rows;
  const run = (body: CommandBody) => {
    lab.time = clock.wallMs();
    const result = lab.run(body);
    tokens.clear();
    for (const token of lab.state.table('token').values()) tokens.set(token.metadata.name, token);
    peer.view.security = contentsOf(rowsOf(lab.state).values()).security;
    return result;
  };
  Object.assign(peer.view, { clusterId: lab.state.clusterId });
  peer.answer = run;
  run({ kind: 'token.create', name: 'root', role: 'admin' });
  run({ kind: 'token.create', name: 'ann', role: 'developer', ttlSeconds: (100 * dayMs) / 1_000 });
  const { app } = buildTestApi({
    access: {
      ...everyone,
      isLocked: () => true,
      verifyToken: async (name) => ({ name, uid: tokens.get(name)?.metadata.uid ?? '' }),
      tokenSigner: () => async () => '',
      sessionSeal: new SessionSeal(() => [key]),
    },
    controlPlane: peer,
    clock,
  });
  app.addHook('onResponse', async ({ raw }) => void raw.socket.emit('close')); // Injected sockets cannot be cut.
  onTestFinished(() => app.close());
  const send = (method: 'GET' | 'POST' | 'DELETE', url: string, headers: Headers, payload?: object) =>
    app.inject({ method, url, headers, ...(payload && { payload }) });
  const logIn = (headers: Headers) => send('POST', '/api/session', headers);
  return {
    peer,
    clock,
    run,
    send,
    logIn,
    remember: async (name: string) => send('POST', devices, ticketOf(await logIn(bearer(name)))),
    statusFor: async (headers: Headers) => (await send('GET', '/api/whoami', headers)).statusCode,
    listFor: async (name: string) =>
      (await send('GET', devices, bearer(name))).json<{ items: RememberedDevice[] }>().items,
    phoneOf: async (session: Headers) => {
      const { path } = (await send('POST', '/api/session/links', session)).json<LoginLink>();
      return logIn({ authorization: `Link ${path.replace(`/${loginFragment}`, '')}` });
    },
    invite: async (name: string) => {
      const response = await send('POST', invitations, bearer('root'), { name, role: 'readonly' });
      return response.json<LoginLink>().path.replace(`/${invitationFragment}`, '');
    },
  };
}

test('a device lasts 30 days after its last use, also one that was not recorded', async () => {
  const { clock, logIn, remember } = setUp();
  let response = await remember('root');
  for (const stepMs of [23 * hourMs, 30 * dayMs - 1]) {
    clock.skip(stepMs);
    response = await logIn(deviceCookieOf(response));
    expect(response.json()).toMatchObject({ name: 'root', role: 'admin' });
  }
  clock.skip(30 * dayMs);
  expect((await logIn(deviceCookieOf(response))).statusCode).toBe(401);
});

test('a device ends with its token', async () => {
  const { clock, logIn, remember, listFor } = setUp();
  clock.skip(99 * dayMs);
  const cookie = deviceCookieOf(await remember('ann'));
  expect((await logIn(cookie)).statusCode).toBe(200);
  clock.skip(2 * dayMs);
  expect([(await logIn(cookie)).statusCode, await listFor('root')]).toEqual([401, []]);
});

test('hourly uses write once a day', async () => {
  const { peer, clock, logIn, remember } = setUp();
  const cookie = deviceCookieOf(await remember('ann'));
  for (let hour = 1; hour <= 50; hour += 1) {
    clock.skip(hourMs);
    await logIn(cookie);
  }
  expect(peer.proposed.map(({ kind }) => kind)).toEqual(['device.add', 'device.use', 'device.use']);
});

test('without a quorum, a device gets in and a revoked one is refused', async () => {
  const { peer, clock, send, logIn, remember } = setUp();
  const [kept, revoked] = [await remember('ann'), await remember('ann')];
  await send('DELETE', '/api/session', ticketOf(revoked));
  clock.skip(2 * dayMs);
  peer.barrierFailure = 'NO_QUORUM';
  peer.failures.push('NO_QUORUM');
  expect((await logIn(deviceCookieOf(kept))).statusCode).toBe(200);
  expect((await logIn(deviceCookieOf(revoked))).statusCode).toBe(401);
});

test('the cookie of a device only logs in, only from the own page, and a ticket does not replace it', async () => {
  const { logIn, remember, statusFor } = setUp();
  const response = await remember('ann');
  const cookie = deviceCookieOf(response);
  expect(await statusFor(cookie)).toBe(401);
  for (const other of [{ 'sec-fetch-site': 'same-site' }, { 'orion-cookie-key': 'other' }])
    expect((await logIn({ ...cookie, ...other })).statusCode).toBe(401);
  expect(deviceCookieOf(await logIn(ticketOf(response)))).toEqual({});
});

test('a revocation ends all sessions of the device, with the first one and a phone', async () => {
  const { send, logIn, statusFor, listFor, phoneOf } = setUp();
  const first = ticketOf(await logIn(bearer('ann')));
  const later = ticketOf(await logIn(deviceCookieOf(await send('POST', devices, first))));
  const sessions = [first, later, ticketOf(await phoneOf(later))];
  await send('POST', devices, later);
  const listed = await listFor('ann');
  expect([listed.length, ...(await Promise.all(sessions.map(statusFor)))]).toEqual([2, 200, 200, 200]);
  await send('DELETE', `${devices}/${listed[1]?.id}`, bearer('root'));
  expect(await listFor('ann')).toEqual([]);
  expect(await Promise.all(sessions.map(statusFor))).toEqual([401, 401, 401]);
});

test('users see and revoke only their own devices, and an admin all', async () => {
  const { send, remember, listFor } = setUp();
  await remember('ann');
  await remember('root');
  const [own, other] = await listFor('root');
  expect([await listFor('ann'), other?.token]).toEqual([[own], 'root']);
  expect((await send('DELETE', `${devices}/${other?.id}`, bearer('ann'))).statusCode).toBe(404);
  expect((await send('DELETE', `${devices}/${own?.id}`, bearer('ann'))).statusCode).toBe(204);
});

test('a remembered browser that logs in again stays one device, which a logout forgets', async () => {
  const { send, logIn, remember, listFor } = setUp();
  const cookie = deviceCookieOf(await remember('ann'));
  expect((await logIn({ ...bearer('ann'), ...cookie })).json()).not.toHaveProperty('rememberable');
  await send('DELETE', '/api/session', { ...ticketOf(await logIn(bearer('root'))), ...cookie });
  expect(await listFor('root')).toEqual([]);
});

test('a login as another user replaces the remembered one, and a renewal in an older tab does not', async () => {
  const { logIn, remember, listFor } = setUp();
  const older = ticketOf(await logIn(bearer('ann')));
  const cookie = deviceCookieOf(await remember('root'));
  expect(deviceCookieOf(await logIn({ ...older, ...cookie }))).toEqual({});
  expect(await listFor('root')).toHaveLength(1);
  const asOther = await logIn({ ...bearer('ann'), ...cookie });
  expect(asOther.json()).toMatchObject({ name: 'ann', rememberable: true });
  expect(deviceCookieOf(asOther)['cookie']).toMatch(/-device=$/);
  expect([await listFor('root'), (await logIn(cookie)).statusCode]).toEqual([[], 401]);
});

test('a phone is listed after its parent has timed out, and can be revoked', async () => {
  const { clock, send, logIn, statusFor, listFor, phoneOf } = setUp();
  const parent = ticketOf(await logIn(bearer('ann')));
  let phone = ticketOf(await phoneOf(parent));
  for (let step = 0; step < 3; step += 1) {
    clock.skip(limits.sessionIdleMs / 2);
    phone = ticketOf(await logIn(phone));
  }
  const listed = await listFor('root');
  expect([await statusFor(parent), listed]).toMatchObject([
    401,
    [{ token: 'ann', endsAt: expect.any(String) }],
  ]);
  await send('DELETE', `${devices}/${listed[0]?.id}`, bearer('root'));
  expect([await statusFor(phone), await listFor('root')]).toEqual([401, []]);
});

test('a new QR code cancels the earlier one, and works once', async () => {
  const { send, logIn } = setUp();
  const parent = ticketOf(await logIn(bearer('ann')));
  const newCode = async (): Promise<Headers> => {
    const { path } = (await send('POST', '/api/session/links', parent)).json<LoginLink>();
    return { authorization: `Link ${path.replace(`/${loginFragment}`, '')}` };
  };
  const [old, current] = [await newCode(), await newCode()];
  const responses = [await logIn(old), await logIn(current), await logIn(current)];
  expect(responses.map(({ statusCode }) => statusCode)).toEqual([401, 200, 401]);
});

test('an address gets a limited rate of the login steps that need no token', async () => {
  const { clock, send } = setUp();
  const check = async () => (await send('POST', `${invitations}/check`, {}, { code: 'x' })).statusCode;
  for (let step = 0; step < loginStepsMax; step += 1) expect(await check()).toBe(401);
  expect(await check()).toBe(429);
  clock.skip(1_000);
  expect([await check(), await check()]).toEqual([401, 429]);
});

test("a device's phone is not remembered, gives no access, and logs out alone", async () => {
  const { send, remember, listFor, phoneOf } = setUp();
  const phone = await phoneOf(ticketOf(await remember('root')));
  expect(phone.json()).not.toHaveProperty('rememberable');
  expect(phone.cookies.map(({ maxAge }) => maxAge)).toEqual([limits.sessionIdleMs / 1_000]);
  const granting = routeTable.filter(({ grantsAccess }) => grantsAccess);
  expect(granting.map(({ path }) => path)).toEqual(
    expect.arrayContaining(['/api/tokens', '/api/invites', invitations, devices]),
  );
  for (const { method, path, linked } of granting) {
    const { statusCode } = await send(
      method === 'get' ? 'GET' : method === 'delete' ? 'DELETE' : 'POST',
      path.replace('{name}', 'x'),
      ticketOf(phone),
    );
    // A member does not know which session called its hub.
    expect({ path, statusCode, linked }).toEqual({ path, statusCode: 403, linked: undefined });
  }
  await send('DELETE', '/api/session', ticketOf(phone));
  expect(await listFor('root')).toHaveLength(1);
});

test('a check leaves an invitation usable, and a refusal says why it is not', async () => {
  const { clock, run, send, statusFor, invite } = setUp();
  const answerTo = async (step: string, code: string): Promise<string> =>
    (await send('POST', `${invitations}/${step}`, {}, { code })).body;
  const [used, revoked, replaced, late] = [
    await invite('a'),
    await invite('b'),
    await invite('c'),
    await invite('c'),
  ];
  expect(JSON.parse(await answerTo('check', used))).toEqual({ name: 'a', role: 'readonly' });
  expect(await statusFor({ authorization: `Ticket ${used}` })).toBe(401);
  const both = await Promise.all([answerTo('accept', used), answerTo('accept', used)]);
  expect(both.map((text) => /ticket|used already/.exec(text)?.[0] ?? text).toSorted()).toEqual([
    'ticket',
    'used already',
  ]);
  run({ kind: 'token.delete', name: 'b' });
  await invite('b');
  expect(await answerTo('accept', revoked)).toContain('was revoked.');
  expect(await answerTo('accept', replaced)).toContain('newer one');
  expect(await answerTo('accept', late.slice(0, -5))).toContain('incomplete');
  clock.skip(dayMs - 1);
  expect(await answerTo('check', late)).toContain('readonly');
  clock.skip(1);
  expect(await answerTo('accept', late)).toContain('has expired');
});

test('an unused invitation ends with the token that made it, and a used one does not', async () => {
  const { run, send, statusFor, invite } = setUp();
  const accept = (code: string) => send('POST', `${invitations}/accept`, {}, { code });
  const [session, unused] = [ticketOf(await accept(await invite('a'))), await invite('a')];
  run({ kind: 'token.delete', name: 'root' });
  run({ kind: 'token.create', name: 'root', role: 'admin' });
  expect((await accept(unused)).body).toContain('was revoked with the token that made it');
  expect(await statusFor(session)).toBe(200);
});

test('a session says whether its user has no token to log in with', async () => {
  const { send, logIn, invite, phoneOf } = setUp();
  const first = await send('POST', `${invitations}/accept`, {}, { code: await invite('a'), remember: true });
  const later = await logIn(deviceCookieOf(first));
  const all = [first, later, await phoneOf(ticketOf(later)), await logIn(bearer('ann'))];
  expect(all.map((one) => one.json<SessionResponse>().invited)).toEqual([true, true, undefined, undefined]);
});

test.each([
  ['Mozilla/5.0 (X11; Linux x86_64; rv:130.0) Gecko/20100101 Firefox/130.0', 'Firefox on Linux'],
  ['Mozilla/5.0 (Linux; Android 10; K) Chrome/130.0 Mobile Safari/537.36', 'Chrome on Android'],
  ['Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Version/18.0 Safari/604.1', 'Safari on iPhone'],
  ['curl/8.0', 'Unknown browser'],
])('%s is named %s', (userAgent, name) => {
  expect(browserName(userAgent)).toBe(name);
});
