// How the parts of a Compose file become a manifest, and what the comments say about the rest.

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import { namePattern } from '../../src/model/names.ts';
import { differencesOf } from '../compose/compare.ts';
import { appOf, ComposeApp, storedApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const clusterWith = (facts: Partial<Cluster> = {}): Cluster => ({
  isSecure: true,
  settings: new Set(),
  volumes: new Set(),
  mountSources: new Set(),
  localNodes: { kind: 'all' },
  ...facts,
});

test('names are valid and distinct, and do not depend on the order of the file', () => {
  const titles = ['a_b', 'a-b', 'A.B', 'app', 'x'.repeat(70), `${'x'.repeat(70)}y`];
  const namesOf = (some: readonly string[]): readonly string[] =>
    appOf(Object.fromEntries(some.map((title) => [title, {}]))).names;
  const names = namesOf(titles);
  expect([names[1], names[3]]).toEqual(['app-a-b', 'app']);
  expect(new Set(names.filter((name) => namePattern.test(name))).size).toBe(titles.length);
  expect(namesOf(titles.toReversed())).toEqual(names.toReversed());
});

test('x-orion allows several writers on all volumes, or on one', () => {
  const listed = (extension?: object): unknown =>
    appOf({ web: { volumes: ['a:/a', 'b:/b'] } }, { volumes: { a: {}, b: {} }, 'x-orion': extension })
      .manifest.sections?.volumes;
  expect(listed()).toBeUndefined();
  expect(listed({ manyWriters: true, volumes: { b: { manyWriters: false } } })).toEqual([
    { name: 'app-a', manyWriters: true },
    { name: 'app-b', manyWriters: false },
  ]);
  expect(() => listed({ volumes: { c: { manyWriters: true } } })).toThrow('"c"');
});

test('a key that nothing reads gets a comment, at any depth, and an unknown one is urgent', () => {
  const app = appOf(
    {
      web: {
        enviroment: { A: 'b' },
        'x-own': 1,
        pids_limit: 9,
        volumes: [{ type: 'volume', source: 'v', target: '/v', volume: { nocopy: true } }],
      },
    },
    { volumes: { v: { colour: 'red' }, unused: { driver: 'other' } }, models: { a: { model: 'b' } } },
    clusterWith({ volumes: new Set(['app-v']) }),
  );
  expect(app.summary.map((line) => /^(EDIT)?.*?Left out: ([\w.]+)/.exec(line)?.slice(1))).toEqual([
    [undefined, 'pids_limit'],
    [undefined, 'volumes.volume.nocopy'],
    ['EDIT', 'volumes.v.colour'],
    ['EDIT', 'models'],
    ['EDIT', 'enviroment'],
  ]);
});

test('what a manifest cannot have is marked at its field', () => {
  const app = appOf({ web: { volumes: ['/srv/a,b:/data'] } });
  expect(() => app.manifest).toThrow(/not valid/);
  expect(app.text).toMatch(
    /# EDIT: Apply refuses app-web\.mounts\[0\]\.source: .*commas\n\s*source: \/srv\/a,b/,
  );
});

test('a line break in a value cannot leave its comment', () => {
  const app = appOf({ web: { unknown: 'a\nspec: b\r- c' } }, { other: 'a\nkind: b' });
  expect([app.names, app.edits.length]).toEqual([['app-web'], 2]);
});

test.each([
  [{ command: 'a "b c"' }, undefined, ['a', 'b c']],
  [{ entrypoint: '/start' }, ['/start'], []],
  [{ entrypoint: ['/start'], command: ['a'] }, ['/start'], ['a']],
  [{ entrypoint: [], command: 'a b' }, ['a', 'b'], []],
  [{ command: [] }, undefined, []],
])('%j runs as on the engine', (service, command, args) => {
  const spec = appOf({ web: service }).service('web');
  expect([spec.command, spec.args]).toEqual([command, args]);
});

test('a command that Compose cuts at an operator is cut with a comment', () => {
  const app = appOf({ web: { command: 'migrate && serve' } });
  expect([app.service('web').args, app.summary]).toEqual([
    ['migrate'],
    [expect.stringContaining('&& serve')],
  ]);
});

test('variables stay literal, and only those that an agent sets are dropped', () => {
  const app = appOf({
    web: {
      ports: ['80:80'],
      environment: { PORT: '1', A: '$${settings.x} $${secrets.y}', ORION_NODE_ID: 'n' },
    },
  });
  expect(app.service('web').env).toEqual({ PORT: '1', A: '$${settings.x} ${secrets.y}' });
  expect(app.service('web').secrets).toBeUndefined();
  expect(app.summary).toEqual([expect.stringContaining('ORION_NODE_ID')]);
});

test('a container is left out with the one whose network it joins', () => {
  const app = appOf({
    last: { network_mode: 'service:loader' },
    loader: { network_mode: 'service:vpn' },
    vpn: { image: undefined, build: '.' },
    stranger: { network_mode: 'container:elsewhere' },
    web: { depends_on: ['vpn'] },
  });
  expect([app.names, app.edits.length, app.service('web').dependsOn]).toEqual([['app-web'], 4, undefined]);
});

test('a port that two services publish, and a very large range on loopback, need an edit', () => {
  const app = appOf({
    a: { ports: ['80:80', '80:80', '80:80/udp'] },
    b: { ports: ['80:81', '127.0.0.1:10000-20000:10000-20000'] },
  });
  expect(app.service('a').ports.map(({ name }) => name)).toEqual(['tcp-80', 'udp-80']);
  expect([app.service('b').ports, app.edits.length]).toEqual([[], 2]);
});

test('an import announces a new volume, which is urgent while a service mounts the path of an earlier import', () => {
  const summaryIn = (cluster?: Cluster): readonly string[] =>
    appOf({ db: { restart: 'always', volumes: ['data:/data'] } }, { volumes: { data: {} } }, cluster).summary;
  expect(summaryIn()).toEqual([expect.stringMatching(/^The volume app-data .*\/srv\/app\/data/)]);
  expect(summaryIn(clusterWith())).toEqual([]);
  expect(summaryIn(clusterWith({ mountSources: new Set(['/srv/app/data']) }))).toEqual([
    expect.stringMatching(/^EDIT: .*\/srv\/app\/data/),
  ]);
});

test('a volume that is declared later does not take the name of an anonymous one', () => {
  const volumesOf = (others: object): unknown =>
    appOf({ db: { volumes: ['/data'] } }, others).service('db').volumes;
  expect(volumesOf({})).toMatchObject([{ volume: expect.stringMatching(/^app-db-data-\w+$/) as string }]);
  expect(volumesOf({ volumes: { db_data: {} } })).toEqual(volumesOf({}));
});

describe('routes', () => {
  const routed = (labels: Readonly<Record<string, string>>, cluster?: Cluster): ComposeApp => {
    const named = Object.entries(labels).map(([name, value]) => `traefik.http.${name}=${value}`);
    return appOf({ web: { expose: [80], labels: named } }, {}, cluster);
  };
  const site = { 'routers.site.rule': 'Host(`a.example.org`)' };
  const admin = { 'routers.admin.rule': 'Host(`a.example.org`) && PathPrefix(`/admin`)' };

  test('if /admin.php would escape a protected /admin, the site gets no routes', () => {
    const lan = { 'routers.admin.middlewares': 'a', 'middlewares.a.ipallowlist.sourcerange': '10.0.0.0/8' };
    const app = routed({ ...site, ...admin, ...lan });
    expect(app.summary.join()).toContain('/admin.php');
    expect(app.routes).toEqual([]);
  });

  test('rules, TLS and known middlewares are translated', () => {
    const app = storedApp('projects/traefik');
    const to = { service: 'app-shop', port: 'tcp-8080' };
    expect(app.routes).toEqual([
      {
        host: 'api.example.org',
        path: '/v1',
        ...to,
        tls: 'off',
        strip: true,
        allow: ['10.0.0.0/8', '192.168.0.0/16'],
      },
      { host: 'shop.example.org', path: '/', ...to, tls: 'auto' },
      { host: 'www.example.org', path: '/', ...to, tls: 'auto' },
    ]);
    expect(app.service('shop').container?.labels).toEqual({ owner: 'me' });
  });

  test.each<Record<string, string>>([
    { 'routers.site.middlewares': 'login@file' },
    { 'routers.site.middlewares': 'a', 'middlewares.a.basicAuth.users': 'me:hash' },
    {
      'routers.site.middlewares': 'a',
      'middlewares.a.chain.middlewares': 'a,b',
      'middlewares.b.forwardauth.address': 'x',
    },
    { 'routers.site.middlewares': 'a', 'middlewares.a.plugin.unknown.on': 'true' },
    { 'routers.site.middlewares': 'a', 'middlewares.a.ipallowlist.sourcerange': '' },
    { 'routers.site.middlewares': 'a', 'middlewares.a.forwardauth.address': 'http://elsewhere:9091' },
    {
      'routers.site.middlewares': 'a',
      'middlewares.a.forwardauth.address': 'https://sso.example.org',
      'middlewares.a.forwardauth.authResponseHeadersRegex': '^X-',
    },
    {
      ...admin,
      'routers.admin.tls': 'true',
      'routers.admin.middlewares': 'a',
      'middlewares.a.forwardauth.address': 'https://sso.example.org',
    },
    { 'routers.site.entrypoints': 'vpn' },
    { 'routers.site.tls.options': 'clients@file' },
    { 'routers.site.rule': 'Host(`a.example.org`) && ClientIP(`10.0.0.0/8`)' },
    { 'routers.site.rule': 'Host(`a.example.org`) && !PathPrefix(`/admin`)' },
    { ...admin, 'routers.admin.middlewares': 'login@file' },
    { 'routers.admin.rule': 'PathRegexp(`admin`)', 'routers.admin.middlewares': 'login@file' },
    {
      ...admin,
      'routers.admin.tls': 'true',
      'routers.admin.middlewares': 'a',
      'middlewares.a.ipallowlist.sourcerange': '::1',
    },
  ])('a protection that is lost leaves no open route: %j', (labels) => {
    const app = routed({ ...site, ...labels }, clusterWith({ isSecure: false }));
    expect(app.routes).toEqual([]);
    expect(app.edits).not.toEqual([]);
  });

  test.each([
    ['http://sso:9091/verify?a=1', { service: 'app-sso', port: 'tcp-9091', path: '/verify?a=1' }],
    ['https://sso.example.org/verify', { url: 'https://sso.example.org/verify' }],
  ])('forwardauth to %s is translated', (address, server) => {
    const labels = {
      'traefik.http.routers.a.rule': 'Host(`a.example.org`)',
      'traefik.http.routers.a.middlewares': 'login@docker',
      'traefik.http.middlewares.login.forwardAuth.address': address,
      'traefik.http.middlewares.login.forwardAuth.authResponseHeaders': 'Remote-User, Remote-Groups',
    };
    const { routes } = appOf({ sso: {}, web: { expose: [80], labels } });
    expect(routes).toMatchObject([
      { forwardAuth: { ...server, copyHeaders: ['Remote-User', 'Remote-Groups'] } },
    ]);
  });

  test('a protected host does not close another one, nor a redirect its HTTPS router', () => {
    const app = routed({
      ...site,
      'routers.site.tls': 'true',
      'routers.plain.rule': 'Host(`a.example.org`)',
      'routers.plain.entrypoints': 'web',
      'routers.plain.middlewares': 'redirect@file',
      'routers.admin.rule': 'Host(`admin.example.org`)',
      'routers.admin.middlewares': 'login@file',
    });
    expect(app.routes).toMatchObject([{ host: 'a.example.org', tls: 'auto' }]);
  });

  test('an app with its own proxy keeps its labels', () => {
    const labels = { 'traefik.http.routers.a.rule': 'Host(`a.example.org`)' };
    const app = appOf({ web: { expose: [80], labels }, proxy: { ports: ['80:80'] } });
    expect([app.routes, app.service('web').container?.labels]).toEqual([[], labels]);
  });
});

describe("Coolify's variables", () => {
  test('become random secrets and a route', () => {
    const app = storedApp('projects/coolify', { env: { SERVICE_URL_WIKI: 'https://wiki.example.org' } });
    expect(app.manifest.sections?.secrets).toEqual([
      { name: 'app-user-db', random: 16 },
      { name: 'app-password-db', random: 32 },
      { name: 'app-base64-64-wiki', random: 64 },
    ]);
    expect(app.service('wiki').secrets?.env?.['DB_URL']).toBe(
      'postgres://${secrets.app-user-db}:${secrets.app-password-db}@db/wiki',
    );
    expect(app.routes).toMatchObject([{ host: 'wiki.example.org', port: 'tcp-3000', tls: 'auto' }]);
    expect(app.service('db').health?.ready?.command).toEqual(['pg_isready', '-U', '${SERVICE_USER_DB}']);
    expect(app.service('db').container?.substitute).toEqual(['SERVICE_USER_DB']);
    expect(app.service('db').secrets?.env?.['SERVICE_USER_DB']).toBe('${secrets.app-user-db}');
    expect(app.edits).toEqual([]);
  });

  test('keep the setting that they got while the cluster was insecure', () => {
    const app = storedApp('projects/coolify', {}, clusterWith({ settings: new Set(['app-password-db']) }));
    expect(app.service('db').env['POSTGRES_PASSWORD']).toBe('${settings.app-password-db}');
  });

  test('need an edit where nothing would replace them, or a login would be lost', () => {
    expect(appOf({ db: { labels: ['a=$SERVICE_PASSWORD_DB'] } }).edits).toHaveLength(1);
    const app = appOf({
      web: {
        environment: ['SERVICE_FQDN_WEB_80'],
        labels: ['traefik.http.middlewares.a.basicauth.users=me:hash'],
      },
    });
    expect([app.routes, app.edits.length]).toEqual([[], 1]);
  });
});

describe('passwords and files', () => {
  const storedOf = ({ stored }: ComposeApp): object =>
    Object.fromEntries(stored.map(({ kind, name, data }) => [`${kind}/${name}`, data]));

  test('an import names the passwords, and what must be stored first', () => {
    const app = storedApp('projects/files');
    expect(app.summary).toContainEqual(expect.stringContaining('plain text: DB_PASSWORD, DB_URL.'));
    expect(app.summary.join()).not.toMatch(/correct-horse|tok-12345/);
    expect(app.edits).toEqual([
      expect.stringContaining('orion secret set app-token'),
      expect.stringContaining('orion setting set app-config-motd'),
    ]);
  });

  test('a secure cluster on other machines gets passwords as secrets, and the mounted files', () => {
    const app = storedApp('projects/files', {}, clusterWith({ localNodes: { kind: 'none' } }));
    expect(storedOf(app)).toEqual({
      'secret/app-web-db-password': 'correct-horse',
      'secret/app-web-db-url': 'correct-horse',
      'secret/app-db': 'battery-staple\n',
      'secret/app-token': 'tok-12345',
      'secret/app-config-motd': 'Hello from app',
    });
    expect(app.service('web').secrets?.env?.['DB_URL']).toBe(
      'postgres://app:${secrets.app-web-db-url}@db/app',
    );
    expect([app.service('web').mounts, app.edits]).toEqual([undefined, []]);
    expect(app.service('web').mountedFiles).toHaveLength(2);
    expect(app.text).not.toContain('correct-horse');
  });

  test("an insecure cluster does not get a secret's file", () => {
    const remote = clusterWith({ isSecure: false, localNodes: { kind: 'none' } });
    const app = storedApp('projects/files', {}, remote);
    expect(app.summary).toContainEqual(
      expect.stringContaining(`${join(app.directory, 'db.txt')} is on this machine`),
    );
    expect(JSON.stringify(app.stored)).not.toContain('battery-staple');
  });

  test('a writable directory with files is urgent until a service of the cluster mounts it', () => {
    const directory = folderWith({
      'compose.yaml': 'services: { db: { image: db, volumes: [./data:/data] } }',
      'data/rows': '1',
    });
    const editsWith = (...sources: string[]): readonly string[] =>
      new ComposeApp(
        directory,
        {},
        clusterWith({ localNodes: { kind: 'none' }, mountSources: new Set(sources) }),
      ).edits;
    expect(editsWith()).toEqual([expect.stringContaining(join(directory, 'data'))]);
    expect(editsWith(join(directory, 'data'))).toEqual([]);
  });
});

test('the comparison with Compose notices differences that no comment explains', () => {
  const { manifest, text } = appOf({
    web: { restart: 'always', environment: ['A=1'], ports: ['80:80'], pids_limit: 9 },
  });
  const web = {
    image: 'app:2',
    restart: 'always',
    environment: { A: '2' },
    ports: [{ host_ip: '127.0.0.1', published: '80', target: 80, protocol: 'tcp' }],
    volumes: [{ type: 'bind', source: '/srv', target: '/data' }],
    pids_limit: 9,
    storage_opt: { size: '1G' },
  };
  const differences = differencesOf({ name: 'app', services: { web, db: { image: 'db' } } }, manifest, text);
  const keys = (isCommented: boolean): unknown => [
    ...new Set(differences.filter((one) => one.isCommented === isCommented).map(({ key }) => key)),
  ];
  expect(keys(false)).toEqual(['image', 'environment.A', 'ports', 'volumes', 'storage_opt', 'service']);
  expect(keys(true)).toEqual(['pids_limit']);
});
