// What a preview keeps of a manifest.

import { expect, test } from 'vitest';
import { previewOf } from '../../src/features/git/preview-plan.ts';
import { present } from '../../src/lib/assert.ts';
import type { StoredValue } from '../../src/model/commit-plan.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { localAddresses } from '../../src/model/network/private-hosts.ts';
import { areConnected, type Segment, segmentsOf } from '../../src/model/network/segments.ts';
import type { Service } from '../../src/model/objects.ts';
import { secretsOf } from '../../src/model/security/secret-references.ts';
import { settingsOf } from '../../src/model/services/references.ts';
import { applying, Lab } from '../state/lab.ts';

const source = { digest: `sha256:${'0'.repeat(64)}`, bytes: 1 };
const program = { source, path: '/', entry: 'main.js' };
const container = { image: 'shop:1', path: '/' };
const ports = [{ name: 'http' }];

function preview(spec: object, values: readonly StoredValue[] = []) {
  const lab = new Lab();
  lab.run(applying('other', { billing: {} }));
  for (const name of ['mail', 'shop-preview-mail', 'password'])
    lab.run({ kind: 'setting.put', name, data: 'x' });
  const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' }, spec });
  const plan = previewOf(
    { manifests: parseManifests(text, 'json'), values },
    { repository: 'shop', owner: 'shop-x', view: lab.state },
  );
  const manifest = present(plan.manifests[0], 'a preview is one manifest');
  const service = (name: string) =>
    present(
      manifest.services.find((one) => one.name === `${name}--x`),
      'it is renamed',
    ).spec;
  return { ...plan, ...manifest, service };
}

test('references lead to the preview', () => {
  const env = {
    DB: 'postgres://u@db.orion:5432/db',
    SELF: 'https://shop.test/a',
    QUEUE: 'mail',
    OTHER: 'mail db.orion.org ~/.orion myshop.test',
  };
  const { service, routes, sections, owner } = preview({
    services: [
      {
        name: 'web',
        ...program,
        ports,
        env,
        args: ['--db=db.orion'],
        dependsOn: ['db', 'billing'],
        replicas: 3,
      },
      { name: 'db', ...program, ports: [{ name: 'sql', port: 5_432 }], mounts: [{ volume: 'data' }] },
      { name: 'mailer', ...program, scale: { min: 1, max: 5, queue: 'mail' } },
    ],
    routes: [
      { host: 'shop.test', service: 'web' },
      { host: '*.shop.org', service: 'web' },
    ],
    volumes: [{ name: 'data', external: true }],
  });
  expect(owner).toBe('shop-x');
  expect(service('web')).toMatchObject({
    env: {
      DB: 'postgres://u@db--x.orion:18000/db',
      SELF: 'https://x.shop.test/a',
      QUEUE: 'mail--x',
      OTHER: env.OTHER,
    },
    args: ['--db=db--x.orion'],
    dependsOn: ['db--x'],
    replicas: 1,
    scale: { min: 0, max: 1 },
  });
  expect(service('db').ports).toEqual([{ name: 'sql' }]);
  expect(service('db')).toMatchObject({
    volumes: [{ volume: 'data--x' }],
    renamed: { data: 'data--x', web: 'web--x' },
  });
  expect(service('mailer').scale).toEqual({ min: 0, max: 1, queue: 'mail--x' });
  expect(routes).toMatchObject([
    { spec: { host: 'x.shop.test', service: 'web--x' } },
    { spec: { host: '*.x.shop.org' } },
  ]);
  expect(sections).toEqual({ volumes: [{ name: 'data--x', cache: true, keepBeforeRollout: 0 }] });
});

test('no field has a secret or setting of production', () => {
  const web = {
    name: 'web',
    path: '/',
    source,
    ports,
    dockerfile: { file: 'Dockerfile', secrets: { npm: 'npm' } },
    container: { credentials: 'registry' },
    env: {
      A: '${secrets.stripe}',
      B: '${settings.password}',
      C: '${secrets.key}:${settings.mail}:$${secrets.stripe}',
      D: '$${secrets.stripe} $${settings.password}',
    },
    files: [
      { secret: 'stripe', path: '/a' },
      { setting: 'password', path: '/b' },
      { setting: 'conf', path: '/c' },
    ],
  };
  const { service, sections, routes, values, notes } = preview(
    {
      services: [web],
      secrets: [{ name: 'key', random: 32 }],
      routes: [{ host: 'shop.test', service: 'web', auth: 'users' }],
    },
    [{ kind: 'setting', name: 'conf', data: 'server_name shop.test;' }],
  );
  expect([...secretsOf(service('web'))]).toEqual(['key--x']);
  expect([...settingsOf(service('web'))]).toEqual(['conf--x', 'shop-preview-mail']);
  expect(service('web').env).toEqual({ D: '${secrets.stripe} $${settings.password}' });
  expect(sections?.secrets).toEqual([{ name: 'key--x', random: 32 }]);
  expect(routes?.[0]?.spec.auth).toBe('shop-preview-users');
  expect(values).toEqual([{ kind: 'setting', name: 'conf--x', data: 'server_name x.shop.test;' }]);
  expect(notes).toContainEqual(expect.stringContaining('orion secret set shop-preview-stripe'));
});

test('a container gets nothing of its node', () => {
  const web = preview({
    services: [
      {
        name: 'web',
        ...container,
        container: { network: 'host', pid: 'host', privileged: true, capAdd: ['NET_ADMIN'], user: 'www' },
        ports: [{ name: 'http', port: 8_080, publish: 9_090 }],
        health: { ready: { http: '/', port: 8_080 } },
        mounts: [{ source: '/srv/shop', target: '/data' }],
        devices: ['/dev/ttyUSB0'],
        everyNode: true,
        priority: 10,
      },
    ],
  }).service('web');
  expect([web.container, web.ports, web.health?.ready?.port, web.priority]).toEqual([
    { user: 'www' },
    [{ name: 'http', target: 8_080 }],
    'http',
    -1_000,
  ]);
  for (const field of ['mounts', 'devices', 'publish', 'everyNode']) expect(web).not.toHaveProperty(field);
});

test('containers that would use the network of their node form an app, and keep PORT', () => {
  const { service } = preview({
    services: [
      { name: 'worker', ...container },
      { name: 'web', ...container, ports: [{ name: 'http', target: 80 }] },
    ],
  });
  expect(service('worker').app).toBe('shop-x');
  expect(service('web')).toMatchObject({ app: 'shop-x', env: { PORT: '80' } });
});

test('in an app, the original names stay as aliases, and only services behind the proxy sleep', () => {
  const { service } = preview({
    together: true,
    services: [
      { name: 'web', ...container, ports, env: { API: 'http://api:80' } },
      { name: 'api', ...container, ports },
      { name: 'shop-db', ...container, ports, container: { aliases: ['db'] } },
      { name: 'sidecar', ...container, container: { network: 'service:shop-db' } },
    ],
    routes: [
      { host: 'shop.test', service: 'web' },
      { host: 'api.test', service: 'api' },
    ],
  });
  expect(service('shop-db').container).toEqual({ aliases: ['shop-db', 'db'] });
  expect(service('sidecar').container).toEqual({ network: 'service:shop-db--x' });
  expect(['web', 'api', 'shop-db'].map((name) => service(name).scale?.min)).toEqual([
    0,
    undefined,
    undefined,
  ]);
});

test('a container that reaches nothing outside its app does not in a preview either', () => {
  const back = { name: 'back', internal: true };
  const { services } = preview({
    together: true,
    services: [
      {
        name: 'web',
        ...container,
        networks: [{ name: 'shop_default' }, { name: 'proxy', engine: 'join' }, back],
      },
      { name: 'db', ...container, networks: [back] },
      { name: 'cron', ...container },
    ],
  });
  expect(services[0]?.spec.networks).toEqual([
    { name: 'shop-x_default' },
    { name: 'shop-x_proxy' },
    { name: 'shop-x_back', internal: true },
  ]);
  const members = services.map(({ name, spec }) => ({ metadata: { name }, spec }) as Service);
  const [web, db, cron] = segmentsOf(members) as [Segment, Segment, Segment];
  expect([web, db, cron].map(({ isInternal }) => isInternal)).toEqual([undefined, true, undefined]);
  expect([areConnected(web, db), areConnected(web, cron), areConnected(db, cron)]).toEqual([
    true,
    true,
    false,
  ]);
});

test('the preview of a private host without a dot stays private', () => {
  const routes = ['nas', 'shop.lan', 'shop.example.org'].map((host) => ({ host, service: 'web' }));
  const planned = preview({ services: [{ name: 'web', ...program, ports }], routes });
  expect(planned.routes?.map(({ spec }) => spec.allow)).toEqual([localAddresses, undefined, undefined]);
});

test('schedules, triggers, backups, HTTP hooks, files on the node and foreign routes are left out', () => {
  const { manifests, jobs, routes } = preview({
    services: [
      {
        name: 'web',
        ...program,
        ports,
        mounts: [{ volume: 'data' }],
        files: [{ setting: 'mail', path: '/etc/mail' }],
        hooks: { afterDeploy: [{ http: { url: 'https://chat.test' } }] },
      },
    ],
    jobs: [
      { name: 'dump', ...program, schedule: '@daily', timeZone: 'Europe/Berlin', after: ['invoices'] },
      { name: 'send', ...program, triggers: [{ queue: 'mail' }] },
      { name: 'clean', ...program, after: ['dump'] },
    ],
    routes: [
      { path: '/', service: 'web' },
      { host: 'a.test', service: 'billing' },
      { host: 'b.test', url: 'http://nas.test' },
      { host: 'c.test', dashboard: true, tls: 'auto' },
    ],
    volumes: [{ name: 'data', backup: { to: 'nas' } }],
  });
  expect(JSON.stringify(manifests)).not.toMatch(/schedule|triggers|backup|hooks|files|invoices/);
  expect(jobs?.[2]).toMatchObject({ name: 'clean--x', spec: { after: ['dump--x'] } });
  expect(routes).toBeUndefined();
});

test.each([
  [{ ...program, env: { URL: 'http://billing.orion' } }, 'would use billing.orion'],
  [{ path: '/srv/shop', entry: 'main.js' }, 'would share the directory /srv/shop'],
])('a branch that needs a part of production is refused (%#)', (fields, message) => {
  expect(() => preview({ services: [{ name: 'web', ...fields }] })).toThrow(message);
});

test('a model gets no names, GPU, routes or external servers of production', () => {
  const model = { names: ['default'], fallback: 'cloud' };
  const { service, services, routes } = preview({
    services: [
      { name: 'qwen', ...program, ports, model, resources: { gpuMemory: '6Gi' } },
      { name: 'cloud', model: { url: 'https://ai.test/v1', secret: 'key' } },
    ],
    routes: [{ host: 'ai.test', models: '*', public: true }],
  });
  expect(services).toHaveLength(1);
  expect(service('qwen').model).toEqual({ names: ['qwen--x'] });
  expect(service('qwen').resources.gpuMemory).toBeUndefined();
  expect(routes).toBeUndefined();
});
