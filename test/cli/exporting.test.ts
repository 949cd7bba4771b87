// `orion export`: what it prints can be applied again, and asks for the same.

import { expect, test } from 'vitest';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Route, Service } from '../../src/model/objects.ts';
import { FakeApi } from './fake-api.ts';
import { service } from './objects.ts';
import { orion } from './terminal.ts';

async function exported(
  services: readonly Service[],
  names: readonly string[],
  {
    routes = [],
    alerts,
    channels,
  }: Partial<Record<'routes' | 'alerts' | 'channels', readonly object[]>> = {},
): Promise<string> {
  const list = (items: readonly unknown[]) => ({ body: { resourceVersion: '7', items } });
  const api = await FakeApi.start({
    'GET /api/services': list(services),
    'GET /api/routes': list(routes),
    'GET /api/jobs': list([]),
    ...(alerts && { 'GET /api/alerts': list(alerts) }),
    ...(channels && { 'GET /api/channels': list(channels) }),
  });
  const { stdout, stderr } = await orion(['export', ...names, '--peers', api.url]);
  expect(stderr).toBe('');
  return stdout;
}

const owned = (name: string, owner: string, spec: Partial<Service['spec']> = {}): Service => {
  const one = service(name);
  return { ...one, metadata: { ...one.metadata, owner }, spec: { ...one.spec, ...spec } };
};

test('a service comes back as it is, without defaults', async () => {
  const web = owned('web', 'shop', { env: { A: '1' }, stop: { signal: 'SIGINT', graceSeconds: 10 } });
  const text = await exported([web, owned('db', 'shop')], ['web']);
  const [manifest] = parseManifests(text, 'yaml');
  expect(manifest).toEqual({ owner: 'shop', services: [{ name: 'web', labels: {}, spec: web.spec }] });
  expect(text).toContain('# "shop" has more services');
  expect(text).not.toMatch(/placement|restart|graceSeconds/);
});

test('files in the cluster and a stop are told in comments', async () => {
  const source = { digest: `sha256:${'a'.repeat(64)}`, bytes: 5 };
  const site = owned('site', 'site', { source, path: '/', stopped: true });
  const text = await exported([site], ['site']);
  expect(text).toMatch(/# .*stopped.* orion start site$/m);
  expect(text).toContain('# These files are in the cluster.');
  const { stopped: _stopped, ...spec } = site.spec;
  expect(parseManifests(text, 'yaml')[0]?.services[0]?.spec).toEqual(spec);
});

test('services of several owners are several manifests', async () => {
  const text = await exported([owned('a', 'one'), owned('b', 'two')], ['a', 'b']);
  expect(parseManifests(text, 'yaml').map(({ owner }) => owner)).toEqual(['one', 'two']);
});

test('a route without a service is exported by its name', async () => {
  const web = owned('web', 'home');
  const spec = {
    path: '/',
    tls: 'off',
    url: 'https://nas',
    verify: false,
    forwardAuth: { service: 'web' },
  } as const;
  const route: Route = { kind: 'Route', metadata: { ...web.metadata, name: 'nas' }, spec, status: {} };
  const [manifest] = parseManifests(await exported([web], ['route/nas'], { routes: [route] }), 'yaml');
  expect(manifest?.routes).toEqual([{ name: 'nas', spec }]);
  expect(await exported([web], ['web'], { routes: [route] })).toContain('# "home" has more routes');
});

const row = (name: string, owner: string, spec: object): object => ({ metadata: { name, owner }, spec });

test('the rules and channels of the owner are exported, except deleted rules', async () => {
  const [rule, channel] = [{ tcp: 'nas:22', forSeconds: 0 }, { ntfy: '${secrets.url}' }];
  const text = await exported([owned('web', 'shop')], ['web'], {
    alerts: [row('nas', 'shop', rule), row('deleted', 'shop', {}), row('foreign', 'other', rule)],
    channels: [row('phone', 'shop', channel), row('foreign', 'other', channel)],
  });
  expect(parseManifests(text, 'yaml')[0]?.sections).toEqual({
    alerts: [{ name: 'nas', ...rule }],
    channels: [{ name: 'phone', ...channel }],
  });
});
