import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { like } from '../wording.ts';
import { Lab } from './lab.ts';
import { lockedLab } from './locked-lab.ts';
import { responseTo, asked, service, web } from './written.ts';

test('a route is applied with its service, and pruned with its owner', () => {
  const lab = new Lab();
  const shop = asked('shop', `{ services: [${web}], routes: [{ host: shop.example.org, service: web }] }`);
  expect(responseTo(lab, shop)).toEqual([
    ['Service', 'web', 'created'],
    ['Route', 'shop-example-org', 'created'],
  ]);
  expect(lab.state.table('route').get('shop-example-org')).toMatchObject({
    metadata: { owner: 'shop', generation: 1 },
    spec: { host: 'shop.example.org', path: '/', service: 'web', tls: 'off' },
  });
  expect(responseTo(lab, shop)).toEqual([
    ['Service', 'web', 'unchanged'],
    ['Route', 'shop-example-org', 'unchanged'],
  ]);
  expect(responseTo(lab, asked('blog', '{ services: [] }', true))).toEqual([]);
  expect(responseTo(lab, asked('shop', `{ services: [${web}] }`, true))).toEqual([
    ['Service', 'web', 'unchanged'],
    ['Route', 'shop-example-org', 'deleted'],
  ]);
});

test('a host and path has one route', () => {
  const lab = new Lab();
  lab.run(asked('shop', `{ services: [${web}], routes: [{ host: a.example, path: /x/, service: web }] }`));
  const blog = (route: string): unknown =>
    responseTo(lab, asked('blog', `{ services: [], routes: [${route}] }`));
  expect(blog('{ host: A.example, path: /x, service: web }')).toEqual([
    'CONFLICT',
    'spec.routes[0]: the route "a-example-x" belongs to "shop", not to "blog"',
  ]);
  expect(blog('{ name: mine, host: a.example, path: /x, service: web }')).toEqual([
    'CONFLICT',
    like('spec.routes[0]: a.example/x … "a-example-x" of "shop"'),
  ]);
  expect(blog('{ host: a.example, path: /y, service: web }')).toEqual([['Route', 'a-example-y', 'created']]);
});

test.each([
  ['{ service: api }', 'service: … no service "api" … apply it …'],
  ['{ service: web, port: admin }', 'port: … "web" has no port … it has http'],
  [
    '{ service: web, forwardAuth: { service: web, port: sso } }',
    'forwardAuth.port: … "web" has no port … it has http',
  ],
  ['{ service: worker }', 'service: … "worker" has no port … ports: [{ name: http }] …'],
  ['{ host: a.example, service: web, tls: auto }', 'tls: … secrets … `orion cluster lock`.'],
  ['{ service: web, auth: users }', 'auth: … secrets … `orion cluster lock`.'],
])('what the route %s lacks is told', (route, message) => {
  const lab = new Lab();
  const request = asked('shop', `{ services: [${web}, ${service('worker', '[]')}], routes: [${route}] }`);
  expect(responseTo(lab, request)).toEqual(['INVALID', like(`spec.routes[0].${message}`)]);
});

test('a service goes although a route uses it, and a route is deleted on its own', () => {
  const lab = new Lab();
  lab.run(asked('shop', `{ services: [${web}], routes: [{ service: web }] }`));
  expect(lab.run({ kind: 'service.delete', name: 'web' })).toEqual({ kind: 'deleted' });
  const again = (host: string): unknown =>
    responseTo(lab, asked('shop', `{ services: [], routes: [{ name: any, ${host} service: web }] }`));
  expect(again('')).toEqual([['Route', 'any', 'unchanged']]);
  expect(again('host: a.example,')).toMatchObject(['INVALID', {}]);
  expect(lab.run({ kind: 'route.delete', name: 'any' })).toEqual({ kind: 'deleted' });
  expect(lab.run({ kind: 'route.delete', name: 'any' })).toMatchObject({ code: 'NOT_FOUND' });
});

test('a certificate and passwords are there, and stay while a route needs them', () => {
  const lab = lockedLab();
  const apply = (route: string): unknown =>
    responseTo(lab, asked('shop', `{ services: [${web}], routes: [{ service: web, ${route} }] }`));
  expect(apply('tls: shop, auth: users')).toEqual([
    'INVALID',
    like('spec.routes[0].auth: … no secret "users" … `orion secret set users -f FILE`'),
    like('spec.routes[0].tls: … no certificate "shop" … auto, off …'),
  ]);
  const sealed = { version: 'v1', data: 'data', key: 'key', generation: 1 };
  lab.run({ kind: 'secret.put', sealed: { name: 'users', ...sealed }, bytes: 7 });
  const dates = { notBefore: '2026-01-01T00:00:00.000Z', notAfter: '2026-04-01T00:00:00.000Z' };
  lab.run({
    kind: 'certificate.put',
    name: 'shop',
    hosts: ['*.example.org'],
    chain: 'PEM',
    sealed: { name: 'certificate/shop', ...sealed },
    ...dates,
  });
  expect(apply('host: a.b.example.org, tls: shop')).toEqual([
    'INVALID',
    'spec.routes[0].tls: the certificate "shop" is for *.example.org alone',
  ]);
  expect(apply('host: a.example.org, tls: shop, auth: users')).toMatchObject([{}, ['Route', {}, 'created']]);
  expect(lab.run({ kind: 'secret.delete', name: 'users' })).toMatchObject({
    code: 'CONFLICT',
    message: 'The secret "users" is used by the route "a-example-org": remove it there first.',
  });
});

const dashboard = asked('ops', '{ routes: [{ name: ui, host: orion.example, dashboard: true, tls: auto }] }');

test('the dashboard shares its host with no other route', () => {
  const other = asked('shop', '{ routes: [{ host: orion.example, path: /api, url: "http://nas" }] }');
  for (const [first, second] of [
    [dashboard, other],
    [other, dashboard],
  ] as const) {
    const lab = lockedLab();
    lab.run(first);
    expect(responseTo(lab, second)).toEqual([
      'CONFLICT',
      expect.stringContaining('cannot share orion.example'),
    ]);
  }
});

test('a developer cannot change what serves the host of the dashboard', () => {
  const lab = lockedLab();
  const asDeveloper = (body: CommandBody): unknown =>
    lab.state.dryRun(body, { term: 1, time: lab.time }, 'developer').result;
  expect(asDeveloper(dashboard)).toMatchObject({ code: 'FORBIDDEN' });
  lab.run(dashboard);
  for (const body of [
    asked('ops', '{ routes: [{ name: ui, host: orion.example, url: "http://nas", tls: auto }] }'),
    asked('ops', '{ services: [] }', true),
    { kind: 'route.delete', name: 'ui' } as const,
  ])
    expect(asDeveloper(body)).toMatchObject({ code: 'FORBIDDEN' });
});
