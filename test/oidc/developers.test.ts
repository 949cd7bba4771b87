// A developer must not control a provider that grants admin: what apply refuses, and what a login checks.

import { expect, test } from 'vitest';
import { exposureOf } from '../../src/features/oidc/exposure.ts';
import { isRouted } from '../../src/features/oidc/transport.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { protectionOf } from '../../src/server/state/authorization.ts';
import { oidcOptionsIn } from '../../src/server/state/provider-protection.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import type { Lab } from '../state/lab.ts';
import { asDeveloper, secure } from '../state/roles.ts';

const host = 'auth.example.org';
const zone = { zone: 'example.org', provider: 'cloudflare', secret: 'signing' };

function manifest(owner: string, spec: object): CommandBody {
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec });
  return { kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false };
}

const sealed = (name: string) => ({ name, version: '1', data: '', key: '', generation: 1 });
const secret = (name: string): CommandBody => ({ kind: 'secret.put', sealed: sealed(name), bytes: 1 });
const setting = (name: string, data: unknown): CommandBody => ({
  kind: 'setting.put',
  name,
  data: JSON.stringify(data),
});
const container = (name: string, fields: object = {}) => ({
  name,
  image: 'app',
  ports: [{ name: 'http', target: 80 }],
  ...fields,
});
const mine = (fields: object): CommandBody => manifest('mine', { services: [container('mine', fields)] });
const myRoute = (fields: object): CommandBody =>
  manifest('mine', { routes: [{ name: 'mine', service: 'mine', ...fields }] });
const certificate = (hosts: string[]): CommandBody => ({
  kind: 'certificate.put',
  name: 'mine',
  sealed: sealed('certificate/mine'),
  hosts,
  chain: '',
  notBefore: '2025-01-01T00:00:00.000Z',
  notAfter: '2035-01-01T00:00:00.000Z',
});

const oidc = (fields: object): CommandBody =>
  setting('orion-oidc', {
    issuer: `https://${host}`,
    clientId: 'orion',
    clientSecret: 'client',
    roles: { groups: { admins: 'admin', team: 'developer' } },
    ...fields,
  });

function provider(fields: object = {}, route: object = {}, more: object = {}): CommandBody {
  const env = { KEY: '${secrets.signing}', CONFIG: '${settings.config}' };
  return manifest('auth', {
    services: [
      container('login', { env, ...fields }),
      container('db', { mounts: [{ volume: 'users', target: '/data' }] }),
    ],
    routes: [{ name: 'auth', host, service: 'login', tls: 'auto', ...route }],
    ...more,
  });
}

function labWith(commands: readonly CommandBody[]): Lab {
  const lab = secure();
  const all = [secret('client'), secret('signing'), setting('config', ''), mine({}), ...commands];
  expect(all.map((one) => lab.run(one)).filter(({ kind }) => kind === 'refused')).toEqual([]);
  return lab;
}

const changes = {
  'change the provider': provider({ image: 'evil' }),
  'stop its database': { kind: 'service.stop', name: 'db' },
  'add a member to its app': manifest('auth', { services: [container('extra')] }),
  'change its configuration': setting('config', 'evil'),
  'replace its key': secret('signing'),
  'read its key': mine({ env: { KEY: '${secrets.signing}' } }),
  'read the client secret': mine({ env: { KEY: '${secrets.client}' } }),
  'mount its volume': manifest('mine', {
    volumes: [{ name: 'users', external: true }],
    services: [container('mine', { mounts: [{ volume: 'users', target: '/data' }] })],
  }),
  'delete its route': { kind: 'route.delete', name: 'auth' },
  'add a canary to its route': provider({}, { canary: { service: 'mine', percent: 100 } }),
  'route a path of its host': myRoute({ host, path: '/token' }),
  'upload a certificate for its host': certificate([host]),
  'upload a wildcard certificate': certificate(['*.example.org']),
} satisfies Record<string, CommandBody>;

test.each(Object.entries(changes))('with `app`, a developer cannot %s', (_name, command) => {
  expect(asDeveloper(labWith([provider(), oidc({ app: 'auth' })]), command)).toBe('FORBIDDEN');
});

test('a developer keeps other hosts and apps, and has the provider until the setting names it', () => {
  const lab = labWith([provider(), oidc({})]);
  expect(asDeveloper(lab, provider({ image: 'next' }, { compress: true }))).toBe('OK');
  expect([oidc({}), secret('client')].map((one) => asDeveloper(lab, one))).toEqual([
    'FORBIDDEN',
    'FORBIDDEN',
  ]);
  lab.run(oidc({ app: 'auth' }));
  expect(protectionOf(lab.state, lab.service('login'))).toMatch(/orion-oidc/);
  const others = [
    mine({ image: 'next' }),
    myRoute({ host: '*.example.org' }),
    certificate(['shop.example.org']),
  ];
  expect(others.map((one) => asDeveloper(lab, one))).toEqual(['OK', 'OK', 'OK']);
});

test('with `external`, a developer cannot serve its host', () => {
  const lab = labWith([oidc({ external: true })]);
  const hosts = [host, '*.example.org', 'shop.example.org'];
  expect(hosts.map((one) => asDeveloper(lab, myRoute({ host: one })))).toEqual([
    'FORBIDDEN',
    'FORBIDDEN',
    'OK',
  ]);
});

test('with `external`, a developer cannot remove the DNS zone of its host', () => {
  const codeWith = (name: string): string =>
    asDeveloper(
      labWith([setting('orion-dns', [{ ...zone, zone: name }]), oidc({ external: true })]),
      setting('orion-dns', []),
    );
  expect(['example.org', 'example.com'].map(codeWith)).toEqual(['FORBIDDEN', 'OK']);
});

test('the client secret cannot be deleted', () => {
  expect(labWith([oidc({})]).refusal({ kind: 'secret.delete', name: 'client' })).toBe('CONFLICT');
});

test("a developer's route for a public host does not receive the client secret", () => {
  const rows = rowsOf(labWith([myRoute({ host, tls: 'auto' }), oidc({})]).state);
  expect(isRouted(rows, present(oidcOptionsIn(rows), 'the setting is valid'))).toBe(false);
});

test('a developer cannot add the route of a private host, which would receive the client secret', () => {
  const lab = labWith([oidc({ issuer: 'https://auth.lan' })]);
  const codes = ['auth.lan', '*.lan'].map((one) => asDeveloper(lab, myRoute({ host: one })));
  expect(codes).toEqual(['FORBIDDEN', 'OK']);
});

test('naming the app changes no service', () => {
  const lab = labWith([provider()]);
  const before = [...lab.state.services.values()];
  lab.run(oidc({ app: 'auth' }));
  expect([...lab.state.services.values()]).toEqual(before);
});

function exposureIn(lab: Lab, origin = 'https://pi:6060'): string | undefined {
  const rows = rowsOf(lab.state);
  const callback = { redirectUri: `${origin}/oidc/callback`, peerApis: ['https://10.0.0.1:6060'] };
  return exposureOf(rows, present(oidcOptionsIn(rows), 'the setting is valid'), callback);
}

const exposureWith = (...commands: readonly CommandBody[]): string | undefined =>
  exposureIn(labWith(commands));

const app = oidc({ app: 'auth' });
const external = oidc({ external: true });
const alone = oidc({ roles: { groups: { admins: 'admin' } } });
const pushByDeveloper: CommandBody = {
  kind: 'image.push',
  reference: 'login:latest',
  variant: { arch: 'x64', config: { digest: 'one', bytes: 1 }, layers: [], byDeveloper: true },
};
const repository = { url: 'https://example.org/a.git', everySeconds: 60, prune: false };

test.each<[string, CommandBody[]]>([
  [
    'its app',
    [provider({ mounts: [{ source: '/etc/authelia', target: '/config' }], dependsOn: ['db'] }), app],
  ],
  ['an external provider', [external]],
  ['any provider of a cluster without developers', [provider(), alone]],
])('%s may grant admin', (_name, commands) => {
  expect(exposureWith(...commands)).toBeUndefined();
});

test.each<[string, CommandBody[], RegExp]>([
  ['the setting does not say where it runs', [provider(), oidc({})], /app: NAME/],
  ['a developer has a token', [alone, { kind: 'token.create', name: 'bob', role: 'developer' }], /token bob/],
  [
    'a repository deploys as developer',
    [alone, { kind: 'repository.put', name: 'shop', spec: repository }],
    /repository shop/,
  ],
  ['the app does not exist', [app], /no app auth/],
  [
    'an earlier route leads a path elsewhere',
    [provider(), myRoute({ host, path: '/token' }), app],
    /route mine/,
  ],
  [
    'its route has a foreign canary',
    [provider({}, { canary: { service: 'mine', percent: 1 } }), app],
    /route auth/,
  ],
  [
    'its route leads to a URL',
    [provider({}, { service: undefined, url: 'http://10.0.0.2:9091' }), app],
    /route auth/,
  ],
  ['its route has no TLS', [provider({}, { tls: 'off' }), app], /No route with TLS/],
  ['only a wildcard serves it', [provider({}, { host: '*.example.org' }), app], /exactly this host/],
  [
    'its issuer has a published port',
    [provider(), oidc({ app: 'auth', issuer: `https://${host}:9091` })],
    /9091/,
  ],
  [
    'it is a process',
    [provider({ image: undefined, path: '/opt', command: ['run'], ports: [{ name: 'http' }] }), app],
    /container/,
  ],
  [
    'it mounts from a permitted directory',
    [
      setting('orion-mounts', ['/srv']),
      provider({ mounts: [{ source: '/srv/auth', target: '/config' }] }),
      app,
    ],
    /\/srv\/auth/,
  ],
  [
    'it mounts the parent of a permitted directory',
    [
      setting('orion-mounts', ['/data/apps']),
      provider({ mounts: [{ source: '/data', target: '/data' }] }),
      app,
    ],
    /files in \/data/,
  ],
  [
    'a developer has pushed its image',
    [pushByDeveloper, provider({ image: 'login' }), app],
    /pushed the image of login/,
  ],
  [
    'another app has its key',
    [provider(), changes['read its key'], app],
    /mine also uses the secret signing/,
  ],
  [
    'another app has its volume',
    [provider(), changes['mount its volume'], app],
    /mine also mounts the volume/,
  ],
  ['it depends on another app', [provider({ dependsOn: ['mine'] }), app], /service mine/],
  ['it names another app', [provider({ env: { LDAP: 'ldap://gone.orion' } }), app], /service gone/],
  [
    'it is in a shared network',
    [provider({ networks: [{ name: 'proxy' }] }, {}, { together: true }), app],
    /network proxy/,
  ],
  ['a route matches an external host', [myRoute({ host: '*.example.org' }), external], /route mine/],
  ['an external host is in a managed zone', [setting('orion-dns', [zone]), external], /zone example\.org/],
  [
    'an external host is a service',
    [oidc({ external: true, issuer: 'https://mine.orion' })],
    /service of this cluster/,
  ],
])('the provider may not grant admin if %s', (_name, commands, reason) => {
  expect(exposureWith(...commands)).toMatch(reason);
});

test.each([
  ['/mnt/ssd', expect.stringMatching(/\/mnt\/ssd, which holds the volume users/)],
  ['/var/ssd', undefined],
])('the volume of a provider on a named disk at %s', (path, exposure) => {
  const lab = labWith([
    setting('orion-mounts', ['/mnt']),
    provider({}, {}, { volumes: [{ name: 'users', disk: 'ssd' }] }),
    app,
  ]);
  lab.register('pi');
  expect(lab.refusal({ kind: 'node.addDisk', name: 'pi', disk: { name: 'ssd', path } })).toBeUndefined();
  expect(exposureIn(lab)).toEqual(exposure);
});

test('the login of an admin returns only to a host that developers cannot serve', () => {
  const routes = [{ host: 'orion.example.org', dashboard: true, tls: 'auto' }];
  const lab = labWith([manifest('home', { routes }), external]);
  expect(exposureIn(lab, 'https://orion.example.org')).toBeUndefined();
  expect(exposureIn(lab, 'https://old.example.org')).toMatch(/route for old\.example\.org/);
  expect(exposureIn(labWith([alone]), 'https://old.example.org')).toBeUndefined();
});
