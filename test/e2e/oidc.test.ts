// Logins through a real OpenID Connect provider, at the API of a secure cluster. Each starts at one peer and finishes at another.

import type { AccountClaims } from 'oidc-provider';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { oidcLimits } from '../../src/features/oidc/limits.ts';
import type { OidcFlow } from '../../src/features/oidc/schema.ts';
import { loginFragment } from '../../src/model/security/sessions.ts';
import { orion } from '../cli/terminal.ts';
import { newSigningKey, redirectUri, TestProvider } from '../oidc/provider.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';
import type { Cluster } from './cluster.ts';
import { type Answer, request } from './http.ts';
import { startLocked, tokenFor } from './locked.ts';
import { freePorts } from './ports.ts';

type Body = OidcFlow & Readonly<Record<'path' | 'ticket' | 'name' | 'role' | 'detail' | 'code', string>>;

const ann = { sub: '1', preferred_username: 'ann', email: 'ann@example.org', groups: ['family', 'admins'] };
const roles = { groups: { family: 'readonly', admins: 'admin' } };

let cluster: Cluster;
let admin: OrionClient;
let credentials: { readonly ca: string; readonly token: string };
let routePort: number | undefined;

beforeAll(async () => {
  const [http, https, dns] = await freePorts(3);
  routePort = https;
  const agentArgs = ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
  const started = await startLocked({ agents: 1, agentArgs });
  ({ cluster } = started);
  await cluster.atHighestLevel();
  credentials = { ca: started.signer.certificate, token: await tokenFor(cluster, 'root') };
  admin = new OrionClient({ peers: cluster.peerUrls(), ...credentials, deadlineMs: 60_000 });
});
afterAll(() => cluster.stop());

function call(
  route: string,
  { peer = 0, body = undefined as object | undefined, authorization = '' } = {},
): Promise<Answer<Body>> {
  const [method = '', path = ''] = route.split(' ');
  const headers = authorization === '' ? {} : { authorization };
  const security = { authorities: [credentials.ca] };
  return request(`${cluster.peerUrls()[peer]}${path}`, {
    method,
    body,
    headers,
    security,
    timeoutMs: 60_000,
  });
}

/** Resolves once every peer has the setting. */
async function configure(text: string): Promise<void> {
  await admin.putSetting('orion-oidc', text);
  for (const url of cluster.peerUrls())
    await new OrionClient({ peers: [url], ...credentials, deadlineMs: 60_000 }).get('settings', 'orion-oidc');
}

async function apply(name: string, spec: object): Promise<void> {
  const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec };
  await admin.apply(JSON.stringify(manifest), { format: 'json' });
}

async function useProvider(options: Parameters<typeof TestProvider.start>[0] = {}): Promise<TestProvider> {
  const provider = await TestProvider.start(options);
  onTestFinished(() => provider.stop());
  await admin.putSecret('oidc', `${provider.secret}\n`);
  await configure(provider.setting(roles));
  return provider;
}

const start = (): Promise<Answer<Body>> => call('POST /api/oidc/start', { body: { redirectUri } });
const finish = (flow: string, query: string): Promise<Answer<Body>> =>
  call('POST /api/oidc/finish', { peer: 1, body: { flow, query } });
const useLink = ({ path }: Body): Promise<Answer<Body>> =>
  call('POST /api/session', { peer: 2, authorization: `Link ${path.slice(1 + loginFragment.length)}` });

/** Returns the session, or the first refusal. */
async function logIn(provider: TestProvider, user: AccountClaims = ann): Promise<Body> {
  const started = await start();
  if (started.status !== 200) return started.body;
  const finished = await finish(started.body.flow, await provider.visit(started.body.url, user));
  return finished.status === 200 ? (await useLink(finished.body)).body : finished.body;
}

const statusOf = async ({ ticket }: Body, route = 'GET /api/whoami', body?: object): Promise<number> =>
  (await call(route, { peer: 2, body, authorization: `Ticket ${ticket}` })).status;

const refusal = (code: string, detail: RegExp): object => ({ code, detail: expect.stringMatching(detail) });

test('a user gets the highest role of the groups at userinfo, and the audit names the user', async () => {
  const provider = await useProvider({ habits: 'authelia' });
  const session = await logIn(provider);
  expect(session).toMatchObject({ name: 'oidc:ann@example.org', role: 'admin' });
  expect(await statusOf(session, 'PUT /api/settings/note', { data: 'hello' })).toBe(201);
  const { body } = await cluster.get<{ items: readonly object[] }>('/api/audit');
  for (const path of ['/api/session', '/api/settings/note'])
    expect(body.items).toContainEqual(expect.objectContaining({ actor: session.name, path }));
  for (const path of ['/api/tokens', '/api/session/invitations'])
    expect(await statusOf(session, `POST ${path}`, { name: 'mine', role: 'admin' })).toBe(403);
  expect(await statusOf(session, 'POST /api/session/devices')).toBe(403);
  expect(await statusOf(session, 'POST /api/session')).toBe(200);
  expect(await statusOf(session, 'DELETE /api/session')).toBe(204);
  await cluster.until('the session has ended', async () => (await statusOf(session)) === 401);
});

test('an issuer may end in a slash, and an email counts only if it is verified', async () => {
  const provider = await useProvider({ habits: 'authentik' });
  await configure(provider.setting({ emails: { 'Ann@example.org': 'developer' } }));
  expect(await logIn(provider)).toMatchObject(
    refusal('FORBIDDEN', /unverified email ann@example\.org.*groups family, admins.*email_verified/),
  );
  expect(await logIn(provider, { ...ann, email_verified: true })).toMatchObject({ role: 'developer' });
  await configure(provider.setting(roles));
  expect(await logIn(provider)).toMatchObject({ name: 'oidc:ann', role: 'admin' });
});

test('an email belongs to the first account that uses it, until an admin unbinds it', async () => {
  const provider = await useProvider();
  await configure(
    provider.setting({ groups: { family: 'readonly' }, emails: { 'kim@example.org': 'admin' } }),
  );
  const kim = { sub: 'kim', preferred_username: 'kim', email: 'kim@example.org' };
  const first = await logIn(provider, kim);
  expect([first, await admin.accounts()]).toMatchObject([
    { role: 'admin', name: 'oidc:kim@example.org' },
    [{ email: kim.email, subject: 'kim' }],
  ]);
  const ben = { sub: 'ben', preferred_username: 'ben', email: 'Kim@example.org', groups: ['family'] };
  expect(await logIn(provider, ben)).toMatchObject({ name: 'oidc:ben', role: 'readonly' });
  const again = { ...kim, sub: 'kim-2' };
  expect(await logIn(provider, again)).toMatchObject(
    refusal('FORBIDDEN', /revoke --account kim@example\.org/),
  );

  const link = await call('POST /api/session/links', { peer: 2, authorization: `Ticket ${first.ticket}` });
  const { body: phone } = await useLink(link.body);
  expect(await admin.devices()).toMatchObject([{ token: 'oidc:kim@example.org' }]);

  const env = {
    ORION_TOKEN: credentials.token,
    ORION_CA: credentials.ca,
    ORION_PEERS: cluster.peerUrls().join(),
  };
  expect((await orion(['token', 'ls', '--accounts'], env)).stdout).toMatch(/^kim@example.org +kim +kim /m);
  expect((await orion(['token', 'revoke', '--account', 'KIM@example.org'], env)).stdout).toContain('revoked');
  expect(await logIn(provider, again)).toMatchObject({ role: 'admin' });
  expect([await statusOf(first), await statusOf(phone)]).toEqual([401, 401]);
});

test('an unknown user is refused, and nothing is written to the log', async () => {
  const provider = await useProvider();
  const before = await cluster.get('/api/audit');
  expect(await logIn(provider, { sub: '2', email: 'eve@example.org', groups: ['guests'] })).toMatchObject(
    refusal('FORBIDDEN', /verified email eve@example\.org.*groups guests.*roles.*orion-oidc/),
  );
  expect((await cluster.get('/api/audit')).body).toEqual(before.body);
});

test.each([
  ['issuer', { claims: { iss: 'https://other.example.org' } }, /"iss"/],
  ['audience', { claims: { aud: 'other' } }, /"aud"/],
  ['nonce', { claims: { nonce: 'other' } }, /"nonce"/],
  ['expiry', { claims: { exp: 1 } }, /"exp"/],
  ['subject', { claims: { sub: 'other' } }, /"sub"/],
  ['signature', { key: newSigningKey() }, /signature/],
])('an ID token with a wrong %s is refused', async (_name, forgery, detail) => {
  const provider = await useProvider();
  provider.forgery = forgery;
  expect(await logIn(provider)).toMatchObject(refusal('UNAUTHENTICATED', detail));
});

test('a response works once, and only in the browser that started its login', async () => {
  const provider = await useProvider();
  const [{ body: own }, { body: other }] = [await start(), await start()];
  const query = await provider.visit(own.url, ann);
  expect((await finish(other.flow, query)).body).toMatchObject(refusal('UNAUTHENTICATED', /"state"/));
  expect((await finish('', query)).body).toMatchObject(refusal('UNAUTHENTICATED', /another tab/));
  // The state of the other login does not help, since the code belongs to another PKCE verifier.
  const mixed = new URLSearchParams(await provider.visit(own.url, ann));
  mixed.set('state', new URL(other.url).searchParams.get('state') ?? '');
  expect((await finish(other.flow, String(mixed))).body).toMatchObject(
    refusal('UNAUTHENTICATED', /invalid_grant/),
  );
  const { body: link } = await finish(own.flow, query);
  expect([(await useLink(link)).status, (await useLink(link)).status]).toEqual([200, 401]);
  expect((await finish(own.flow, query)).body).toMatchObject(refusal('UNAUTHENTICATED', /invalid_grant/));
});

test('a session ends when the setting no longer grants its role', async () => {
  const provider = await useProvider();
  const [first, second] = [await logIn(provider), await logIn(provider, { sub: '2', groups: ['family'] })];
  await configure(provider.setting({ groups: { family: 'readonly', admins: 'readonly' } }));
  expect([await statusOf(first), await statusOf(second)]).toEqual([401, 200]);
  await admin.delete('settings', 'orion-oidc');
  await cluster.until('there is no provider', async () => (await start()).status === 404);
  // A made-up flow is refused before the peer asks the leader for the setting.
  expect((await finish('', '')).status).toBe(401);
  await configure(provider.setting(roles));
  expect(await statusOf(second)).toBe(401);
});

test('while there are developers, the setting must say where the provider runs before it grants admin', async () => {
  const provider = await useProvider();
  const withDevelopers = { groups: { admins: 'admin', team: 'developer' } };
  await configure(provider.setting(withDevelopers));
  expect(await logIn(provider)).toMatchObject(refusal('FORBIDDEN', /team.*app: NAME.*external: true/));
  await configure(provider.setting(withDevelopers, { external: true }));
  expect(await logIn(provider)).toMatchObject(refusal('FORBIDDEN', /orion\.test.*dashboard: true/));
  await apply('home', { routes: [{ host: 'orion.test', dashboard: true, tls: 'auto' }] });
  expect(await logIn(provider)).toMatchObject({ role: 'admin' });
});

test('a login returns only to the path of the callback', async () => {
  for (const uri of ['https://orion.test/api/x', 'https://orion.test/?/oidc/callback', `${redirectUri}?to=x`])
    expect((await call('POST /api/oidc/start', { body: { redirectUri: uri } })).body.code).toBe('INVALID');
});

test('the setting cannot reserve the secret of a DNS zone, whose certificates would expire', async () => {
  const provider = await useProvider();
  await admin.putSecret('dns', 'token');
  await admin.putSetting('orion-dns', '[{ zone: example.org, provider: cloudflare, secret: dns }]');
  onTestFinished(() => admin.delete('settings', 'orion-dns'));
  await apply('edge', {
    services: [{ name: 'edge', image: 'edge', replicas: 0, env: { KEY: '${secrets.dns}' } }],
  });
  await expect(configure(provider.setting(roles, { app: 'edge' }))).rejects.toThrow(/orion-dns.*"dns"/);
});

test.each([
  ['a private name and the local CA', 'auth.test', 'auto', {}],
  ['a public name and `app`', 'auth.example', 'own', { app: 'auth' }],
])('a provider behind a route with %s needs neither DNS nor `ca`', async (_name, host, tls, more) => {
  const provider = await useProvider({ behind: `https://${host}:${routePort}` });
  await configure(provider.setting(roles, more));
  const { chain, privateKey: key } = selfSigned('auth.example');
  await admin.putCertificate('own', { chain, key });
  const routes = [{ host, url: `http://127.0.0.1:${provider.port}`, tls }];
  await apply('auth', { routes });
  await admin.trust('node-1');
  await cluster.until('the route serves the provider', async () => {
    const { status, body } = await start();
    if (status !== 200) throw new Error(body.detail);
    return true;
  });
  const started = await start();
  expect(await logIn(provider)).toMatchObject({ role: 'admin' });
  await admin.untrust('node-1');
  const { body } = await finish(started.body.flow, await provider.visit(started.body.url, ann));
  expect(body).toMatchObject(refusal('CONFLICT', /no trusted node/));
});

test('a mistake in the setting is named', async () => {
  const provider = await useProvider();
  await expect(
    admin.putSetting('orion-oidc', provider.setting(roles, { clientSecret: 'none' })),
  ).rejects.toMatchObject({ issues: [{ path: 'clientSecret' }] });
  await configure(provider.setting(roles, { ca: undefined }));
  expect(await logIn(provider)).toMatchObject(refusal('CONFLICT', /not trusted.*`ca`/));
  await configure(provider.setting(roles, { issuer: `${provider.issuer}/other` }));
  expect(await logIn(provider)).toMatchObject(refusal('CONFLICT', /404.*issuer/));
  await admin.putSecret('oidc', 'wrong');
  await configure(provider.setting(roles));
  expect(await logIn(provider)).toMatchObject(refusal('UNAUTHENTICATED', /invalid_client.*clientSecret/));
  provider.intercept = (_request, response) =>
    Boolean(
      response.setHeader('content-type', 'application/json').end('{"issuer":"https://other.example.org"}'),
    );
  expect(await logIn(provider)).toMatchObject(refusal('CONFLICT', /issuer https:\/\/other\.example\.org/));
});

test('a provider that hangs, floods or is down affects only its own logins', async () => {
  const provider = await useProvider();
  const session = await logIn(provider);
  let waiting = 0;
  provider.intercept = () => (waiting += 1) > 0;
  const hanging = Array.from({ length: oidcLimits.stepsPerClientMax }, start);
  await cluster.until('they wait', () => waiting === hanging.length);
  expect((await start()).body.code).toBe('RATE_LIMITED');
  expect((await call('GET /api/oidc')).body).toEqual({ host: 'localhost' });
  expect((await call('POST /api/session', { authorization: `Bearer ${credentials.token}` })).status).toBe(
    200,
  );
  expect(await statusOf(session)).toBe(200);
  for (const { body } of await Promise.all(hanging))
    expect(body).toMatchObject(refusal('CONFLICT', /within 10 s/));
  provider.intercept = (_request, response) =>
    Boolean(response.end(' '.repeat(oidcLimits.responseBytesMax + 1)));
  expect(await logIn(provider)).toMatchObject(refusal('CONFLICT', /too large/));
  provider.stop();
  expect(await logIn(provider)).toMatchObject(refusal('CONFLICT', /ECONNREFUSED.*orion ui/));
  expect((await finish('', 'x'.repeat(oidcLimits.bodyCharsMax))).body.code).toBe('TOO_LARGE');
});
