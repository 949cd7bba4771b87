// How a route is compiled, and the order of its middleware.

import { expect, test } from 'vitest';
import type { RouteSpec } from '../../../src/model/network/route-schema.ts';
import type { Route } from '../../../src/proxy/http/route.ts';
import { compileRoute, type RouteContext } from '../../../src/proxy/http/router.ts';
import { Peers } from '../../../src/proxy/http/upstreams/peers.ts';
import { NetworkTable } from '../../../src/proxy/table.ts';
import { startRig } from './rig.ts';

const context: RouteContext = {
  certificates: { has: () => true },
  passwords: { allows: () => true },
  httpsPort: () => 443,
  isInOwnNetworks: () => false,
  forward: () => {},
  peers: new Peers(new NetworkTable(), () => undefined),
};
const compile = (spec: Partial<RouteSpec>): Route =>
  compileRoute('web', { path: '/', tls: 'off', service: 'web', ...spec }, context);

test.each<[Partial<RouteSpec>, boolean, number, number]>([
  [{}, false, 0, 0],
  [{ timeoutSeconds: 5, errorPage: 'Sorry' }, false, 0, 0],
  [{ tls: 'auto' }, true, 0, 0],
  [{ bodyMax: 0 }, true, 0, 0],
  [{ compress: true }, false, 1, 0],
  [{ headers: { a: 'b' } }, false, 1, 1],
  [{ sticky: true, compress: true }, true, 2, 0],
])('a route with %j keeps only the hooks that it uses', (spec, wrapsForward, responseHooks, switchHooks) => {
  const route = compile(spec);
  expect(route.handle !== context.forward).toBe(wrapsForward);
  expect(route.responseHooks).toHaveLength(responseHooks);
  expect(route.switchHooks).toHaveLength(switchHooks);
});

test('of all options that would respond, the first in the list does', async () => {
  const rig = await startRig();
  rig.setSecret('users', 'ann:secret');
  const order: [Partial<RouteSpec>, number][] = [
    [{ allow: ['10.0.0.0/8'] }, 403],
    [{ auth: 'users' }, 401],
    [{ maintenance: true }, 503],
    [{ bodyMax: 1 }, 413],
    [{ redirect: 'https://example.org' }, 308],
    [{ canary: { service: 'next', percent: 100 } }, 404],
  ];
  const spec: Partial<RouteSpec> = {};
  for (const [option, status] of order.toReversed()) {
    Object.assign(spec, option);
    rig.route({ ...spec }, 'web');
    expect((await rig.ask('/', { method: 'POST', body: 'ab' })).status).toBe(status);
  }
});

test("`headers` neither prevents compression nor removes the proxy's cookies", async () => {
  const rig = await startRig();
  await rig.serve('web', (_, response) => {
    response.setHeader('Content-Type', 'text/plain').setHeader('Set-Cookie', 'own=1').end('a'.repeat(2_000));
  });
  rig.route({
    service: 'web',
    compress: true,
    sticky: true,
    canary: { service: 'next', percent: 0 },
    headers: { 'Set-Cookie': '', 'Cache-Control': 'no-transform' },
  });
  const { headers } = await rig.ask('/', { headers: { 'accept-encoding': 'gzip' } });
  expect(headers['content-encoding']).toBe('gzip');
  expect(headers['content-length']).toBeUndefined();
  expect(headers['set-cookie']?.map((cookie) => cookie.split('=')[0])).toEqual([
    'orion-canary',
    'orion-replica',
  ]);
});
