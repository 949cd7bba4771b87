// `x-orion` of a service, the schema for editors, and `x-orion` in commits, previews and pasted files.

import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { previewOf } from '../../src/features/git/preview-plan.ts';
import { composeSchema } from '../../src/importing/compose/editor-schema.ts';
import { remoteCluster } from '../../src/importing/compose/translate/app.ts';
import { emptyForm } from '../../src/importing/form/fields.ts';
import { proposalOf } from '../../src/importing/form/proposal.ts';
import type { CommandBody, Manifest } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { manifestRouteSchema } from '../../src/model/manifest/route-schema.ts';
import { planCommit } from '../../src/project/plan.ts';
import { asDeveloper, secure } from '../state/roles.ts';
import { appOf, ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

test('each host gets a route to the only port, or to the given one', () => {
  const app = appOf({
    web: { ports: ['8080:80', '53:53/udp'], 'x-orion': { host: ['a.home.arpa', 'b.home.arpa'] } },
    api: { 'x-orion': { host: 'api.home.arpa', port: 3000 } },
  });
  expect(app.routes).toMatchObject([
    { host: 'a.home.arpa', service: 'app-web', port: 'tcp-8080', tls: 'auto' },
    { host: 'b.home.arpa', service: 'app-web', port: 'tcp-8080', tls: 'auto' },
    { host: 'api.home.arpa', service: 'app-api', port: 'tcp-3000', tls: 'auto' },
  ]);
});

test.each([
  ['{ host: a.test }', 'add "port", one of 80, 90'],
  ['{ host: a.test, port: 8080 }', 'write 80'],
  ['{ host: "https://a.test/", port: 80 }', 'write a.test'],
  ['{ host: a.test, prot: 80 }', 'unknown key "prot"'],
  ['{ host: a.test, port: 80, url: "http://b.test" }', 'unknown key "url"'],
  ['{ allow: [10.0.0.0/8] }', 'add "host"'],
  ['{ host: a.test, port: 80, allow: "${LAN}" }', '10.0.0.0/8'],
  ['{ host: a.test, port: 80, timeoutSeconds: long }', 'expected a number'],
  ['{ host: a.test, port: 80, bodyMax: 10 parsecs }', 'a size is'],
  ['{ host: a.test, port: 80, path: api }', 'write /api'],
  ['{ host: a.test, port: 80, tls: false }', 'write off'],
  ['{ host: a.test, port: 80, headers: { Connection: close } }', 'nodes set this header'],
  ['{ host: a.test, port: 80, errorPage: down.html }', 'there is no file down.html'],
  ['{ host: a.test, port: 80, forwardAuth: { path: /check } }', 'exactly one of service and url'],
  ['{ host: a.test, port: 80, forwardAuth: { service: sso, port: 9091 } }', 'such as tcp-9091'],
  ['{ host: a.test, port: 80, canary: { service: web, percent: 5 } }', 'name another one'],
  ['{ host: [a.test, b.test], port: 80, name: site }', 'remove "name"'],
])('%s is refused with its line and a hint', (extension, hint) => {
  const text = `services:\n  web:\n    image: web\n    ports: ["8080:80", "90"]\n    x-orion: ${extension}`;
  const app = (): unknown => new ComposeApp(folderWith({ 'compose.yaml': text }));
  expect(app).toThrow('compose.yaml:5');
  expect(app).toThrow(hint);
});

test('x-orion takes every field of a route to a service', () => {
  const page = '<h1>Back soon</h1>';
  const same = {
    path: '/files',
    strip: true,
    timeoutSeconds: 600,
    auth: 'users',
    headers: { 'X-Robots-Tag': 'none' },
    requestHeaders: { 'X-Tenant': '7' },
    sticky: true,
    compress: true,
    maintenance: true,
  };
  const written = {
    ...same,
    name: 'files',
    host: 'a.test',
    port: 80,
    tls: 'wildcard',
    allow: '10.0.0.0/8',
    bodyMax: '10Mi',
    errorPage: 'down.html',
    forwardAuth: { service: 'sso', path: '/check', copyHeaders: 'Remote-User' },
    canary: { service: 'next', percent: 5 },
  };
  const others = ['service', 'url', 'verify', 'ca', 'models', 'public', 'dashboard', 'redirect'];
  expect([...Object.keys(written), ...others].toSorted()).toEqual(
    Object.keys(manifestRouteSchema.shape).toSorted(),
  );
  const services = {
    web: { image: 'web', ports: ['8080:80'], 'x-orion': written },
    next: { image: 'web' },
    sso: { image: 'sso', expose: ['9091'] },
  };
  const app = new ComposeApp(folderWith({ 'compose.yaml': JSON.stringify({ services }), 'down.html': page }));
  const spec = {
    ...same,
    host: 'a.test',
    service: 'app-web',
    port: 'tcp-8080',
    tls: 'wildcard',
    allow: ['10.0.0.0/8'],
    bodyMax: 10 * 2 ** 20,
    errorPage: page,
    forwardAuth: { service: 'app-sso', port: 'tcp-9091', path: '/check', copyHeaders: ['Remote-User'] },
    canary: { service: 'app-next', percent: 5 },
  };
  expect([app.manifest.routes, app.edits]).toEqual([[{ name: 'files', spec }], []]);
  expect(app.service('next').ports).toEqual([{ name: 'tcp-8080', target: 80 }]);
  expect(new Ajv({ strict: false }).compile(composeSchema())({ services })).toBe(true);
});

test('with tls: off, an insecure cluster gets the route', () => {
  const insecure = remoteCluster({ isSecure: false, settings: [], volumes: [], mountSources: [] });
  const app = appOf({ web: { 'x-orion': { host: 'a.test', port: 80, tls: 'off' } } }, {}, insecure);
  expect([app.routes, app.edits]).toMatchObject([[{ host: 'a.test', tls: 'off' }], []]);
});

const onHost = (service: object): object => ({ network_mode: 'host', ...service });
const router = { 'traefik.http.routers.a.rule': 'Host(`a.test`)' };

test.each<[string, object]>([
  ['x-orion', { 'x-orion': { host: 'a.test', port: 8123 } }],
  ['x-orion and its only listed port', { ports: ['8123:8123', '5353/udp'], 'x-orion': { host: 'a.test' } }],
  ['labels', { labels: { ...router, 'traefik.http.services.a.loadbalancer.server.port': '8123' } }],
  ['labels and expose', { labels: router, expose: ['8123', '9000'] }],
])("a service on the host's network gets a route from %s, and keeps its PORT", (_, service) => {
  const app = appOf({ house: onHost({ environment: { PORT: '3000' }, ...service }) });
  expect([app.routes, app.edits]).toMatchObject([
    [{ host: 'a.test', service: 'app-house', port: 'tcp-8123' }],
    [],
  ]);
  expect(app.service('house')).toMatchObject({
    ports: [{ name: 'tcp-8123', port: 8123, target: 8123 }],
    env: { PORT: '3000' },
    container: { network: 'host' },
  });
});

test.each([
  [80, 'nodes serve routes on port 80'],
  [8080, 'web has port 8080 of the nodes'],
])("a route to port %i of the host's network is left out", (port, why) => {
  const app = appOf({ house: onHost({ 'x-orion': { host: 'a.test', port } }), web: { ports: ['8080:80'] } });
  expect([app.service('house').ports, app.edits]).toEqual([[], [expect.stringContaining(why)]]);
});

const compose = `
x-orion:
  failover: auto
  backup: { to: nas }
  volumes: { cache: { failover: manual, backup: "off", manyWriters: true } }
services:
  web:
    image: web
    environment: [URL=https://shop.home.arpa]
    volumes: [data:/data, cache:/cache]
    x-orion: { host: shop.home.arpa, port: "\${PORT:-80}", timeoutSeconds: 600, allow: [10.0.0.0/8] }
volumes: { data: {}, cache: {} }
`;

test.each([
  ['copies: 2, failover: auto, backup: { to: nas }', 'cache: true', { cache: true }],
  ['cache: true', 'copies: 1', { copies: 1 }],
])('of the defaults %s, a volume with %s inherits none', (defaults, own, settings) => {
  const text = compose.replace(
    /x-orion:.*?services:/s,
    `x-orion: { ${defaults}, volumes: { cache: { ${own} } } }\nservices:`,
  );
  const { sections } = new ComposeApp(folderWith({ 'compose.yaml': text })).manifest;
  expect(sections?.volumes?.find(({ name }) => name === 'app-cache')).toEqual({
    name: 'app-cache',
    ...settings,
  });
});

test('numbers and booleans may be quoted, or come from variables', () => {
  const volumesOf = (written: (value: string) => string): unknown => {
    const settings = {
      copies: 2,
      pauseSeconds: 0.5,
      manyWriters: false,
      sync: true,
      size: '20Gi',
      failover: { afterSeconds: 30 },
      backup: { to: 'nas', keep: { daily: 3 } },
    };
    const extension = JSON.stringify({ ...settings, volumes: { cache: { copies: 3, size: 2 ** 30 } } });
    const text = compose.replace(
      /x-orion:.*?services:/s,
      () => `x-orion: ${extension.replaceAll(/(?<=:)(?:[\d.]+|true|false)/g, written)}\nservices:`,
    );
    return new ComposeApp(folderWith({ 'compose.yaml': text })).manifest.sections?.volumes;
  };
  const plain = volumesOf(String);
  expect(plain).toMatchObject([
    { copies: 2, size: 20 * 2 ** 30 },
    { copies: 3, size: 2 ** 30 },
  ]);
  expect(volumesOf((value) => `"${value}"`)).toEqual(plain);
  expect(volumesOf((value) => `"\${UNSET:-${value}}"`)).toEqual(plain);
});

test('the schema for editors checks only x-orion', () => {
  const validate = new Ajv({ strict: false }).compile(composeSchema());
  expect(validate(parse(compose))).toBe(true);
  for (const [right, wrong] of [
    ['failover: auto', 'failover: always'],
    ['host:', 'hots:'],
    ['${PORT:-80}', 'web'],
  ] as const)
    expect(validate(parse(compose.replace(right, wrong)))).toBe(false);
});

const cluster = { isSecure: true, settings: [], volumes: [], mountSources: [] };

async function committed(text = compose): Promise<readonly Manifest[]> {
  const commit = { id: 'a'.repeat(40), author: 'Ada', message: 'Begin' };
  const root = folderWith({ 'compose.yaml': text });
  const { plan } = await planCommit({ root, path: '.', app: 'shop', commit, cluster });
  return parseManifests(plan.manifests, 'json');
}

async function pasted(text = compose): Promise<readonly Manifest[]> {
  const { manifests } = await proposalOf(
    { ...emptyForm, source: 'compose', name: 'shop', compose: text, host: 'shop.home.arpa', port: '80' },
    { factsFor: () => cluster, planRepository: () => Promise.reject(new Error('there is no repository')) },
  );
  return parseManifests(JSON.stringify(manifests), 'json');
}

const applying = (manifests: readonly Manifest[]): CommandBody => ({
  kind: 'manifest.apply',
  manifests,
  prune: false,
});

test.each([
  ['committed', committed],
  ['pasted', pasted],
])('x-orion of a %s file applies within the role of the caller', async (_, read) => {
  const manifests = await read();
  expect(manifests[0]).toMatchObject({
    routes: [{ spec: { host: 'shop.home.arpa', tls: 'auto', timeoutSeconds: 600, allow: ['10.0.0.0/8'] } }],
    sections: {
      volumes: [
        { name: 'shop-data', failover: { afterSeconds: 60 }, backup: { to: 'nas' } },
        { name: 'shop-cache', failover: 'manual', backup: 'off' },
      ],
    },
  });
  const lab = secure();
  lab.run({
    kind: 'secret.put',
    sealed: { name: 'key', version: '1', data: '', key: '', generation: 1 },
    bytes: 1,
  });
  const backupTargets = [{ name: 'nas', repository: 'rest:https://nas.test/', password: 'key' }];
  const operations = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'ops' },
    spec: { backupTargets },
  };
  lab.run(applying(parseManifests(JSON.stringify(operations), 'json')));
  expect(asDeveloper(lab, applying(manifests))).toBe('OK');
  // Only an admin changes the volumes of a privileged app.
  lab.run(applying(await read(compose.replace('image: web', 'image: web\n    privileged: true'))));
  const changed = compose
    .replace('image: web', 'image: web\n    privileged: true')
    .replace('{ to: nas }', '"off"');
  expect(asDeveloper(lab, applying(await read(changed)))).toBe('FORBIDDEN');
});

test("the form's host keeps the access list that the file has for it", async () => {
  const labels = {
    'traefik.http.routers.shop.rule': 'Host(`shop.home.arpa`)',
    'traefik.http.routers.shop.middlewares': 'lan',
    'traefik.http.middlewares.lan.ipallowlist.sourcerange': '10.0.0.0/8',
  };
  const [manifest] = await pasted(
    JSON.stringify({ services: { web: { image: 'web', expose: ['80'], labels } } }),
  );
  expect(manifest?.routes).toMatchObject([{ spec: { allow: ['10.0.0.0/8'], tls: 'auto' } }]);
});

test('a preview has neither the host nor the backups of production', async () => {
  const { manifests } = previewOf(
    { manifests: await committed(), values: [] },
    { repository: 'shop', owner: 'shop-x', view: secure().state },
  );
  expect(manifests[0]?.routes).toHaveLength(1);
  expect(JSON.stringify(manifests)).not.toMatch(/["/]shop\.home\.arpa/);
  expect(manifests[0]?.sections?.volumes).toEqual([
    { name: 'shop-data--x', cache: true, keepBeforeRollout: 0 },
    { name: 'shop-cache--x', cache: true, keepBeforeRollout: 0, manyWriters: true },
  ]);
});
