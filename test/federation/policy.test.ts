// A member's responses to an untrusted hub.

import { once } from 'node:events';
import { type IncomingMessage, request, type RequestOptions } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { assertTarget, linkedCallerOf } from '../../src/features/federation/policy.ts';
import type { Cluster, Hub } from '../../src/features/federation/schema.ts';
import type { Role } from '../../src/model/security/roles.ts';
import { handleUpgrade } from '../../src/server/api/handle.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { buildTestApi, everyone } from '../api/rig.ts';
import { setting } from '../cli/objects.ts';
import { linkTo } from './ends.ts';

/** Routes that a developer may call, but not through a link. A new route belongs here, or says `linked`. */
const local = new Set([
  'get /api/docs',
  'get /api/discovery/prometheus',
  'get /api/volumes/{name}/export',
  'get /api/volumes/{name}/file',
  'get /api/volumes/{name}/text',
  'get /api/volumes/{name}/upload',
  'post /api/session/downloads',
  'put /api/certificates/{name}',
  'post /api/session',
  'post /api/session/links',
  'delete /api/session',
  'get /api/session/devices',
  'post /api/session/devices',
  'delete /api/session/devices/{name}',
  'get /metrics',
  'get /metrics/cluster',
  ...['get', 'put', 'post', 'delete'].map((method) => `${method} /clusters/{name}/api/{path}`),
]);

const accessOf = { readonly: ['readonly'], developer: ['readonly', 'developer', 'developerOrAgent'] };
const table = routeTable.map(({ method, path, access }) => ({
  name: `${method} ${path}`,
  method: method.toUpperCase(),
  path: path.replaceAll(/\{\w+\}/g, 'x'),
  access,
}));
const expectedFor = (role: keyof typeof accessOf): string[] =>
  table
    .filter(({ name, access }) => accessOf[role].includes(access) && !local.has(name))
    .map(({ name }) => name);

async function startMember(allow: Hub['spec']['allow'], role: Role) {
  const peer = new FakeControlPlane();
  const { app, serveLinked } = buildTestApi({
    controlPlane: peer,
    access: { ...everyone, isLocked: () => true },
    handlers: [handleUpgrade({ path: '/ws', access: 'agent' }, (_request, socket) => void socket.destroy())],
  });
  await app.ready();
  onTestFinished(() => app.close());
  const hub = { metadata: { name: 'home' }, spec: { allow } } as Hub;
  const link = await linkTo((connection, caller) => serveLinked(connection, linkedCallerOf(hub, caller)));
  const send = async (
    options: RequestOptions,
    body?: string,
  ): Promise<{ status: number | undefined; body: string }> => {
    const outgoing = request({ ...options, createConnection: () => link.openStream({ name: 'ann', role }) });
    const [response] = (await once(outgoing.end(body), 'response')) as [IncomingMessage];
    return { status: response.statusCode, body: await text(response) };
  };
  return { peer, send };
}

test.each([
  ['developer', 'admin', 'developer'],
  ['developer', 'readonly', 'readonly'],
  ['readonly', 'admin', 'readonly'],
] as const)(
  'with --allow %s, the role %s gets the listed routes of %s, and no others',
  async (allow, role, lower) => {
    const { send } = await startMember(allow, role);
    const served: string[] = [];
    for (const { name, method, path } of table) {
      // The unknown parameter ends an admitted request before it opens a stream.
      if ((await send({ method, path: `${path}?unknown` })).status !== 403) served.push(name);
    }
    expect(served).toEqual(expectedFor(lower));
  },
);

/** Each has `GET /api/COLLECTION` and `GET /api/COLLECTION/NAME`. */
const collections = `addresses alerts apps archives assignments backups backuptargets certificates channels clusters events hubs images jobs
  modelusages nodes plugins queues releases repositories routes runs secrets services settings silences upgrades volumes`;

/** What a link carries: paths below `/api/`, with `*` for a parameter. Adding one gives every hub a new right. */
const pathsByMethod = {
  GET: `${collections.replaceAll(/\w+/g, '$& $&/*')}
    audit cluster cluster/stats isolation objects openapi.json operations/* rebalance restrictions security usage watch whoami
    archives/*/content assignments/*/metrics files/*/upload jobs/*/logs runs/*/logs volumes/*/history
    apps/*/logs apps/*/undo-with-data apps/*/volumes/history nodes/*/loss nodes/*/usage queues/*/dead queues/*/messages queues/*/next
    services/*/logs services/*/revisions services/*/tunnel services/*/usage volumes/*/files volumes/*/path-restores/*`,
  POST: `apply deploy images silences archives/*/copies jobs/*/run jobs/*/unbind
    apps/*/volumes/backup apps/*/volumes/restore apps/*/volumes/test apps/*/undo-with-data apps/*/update updates/check plans/move plans/protection
    apps/*/compose-data apps/*/protect apps/*/rehearse apps/*/restart apps/*/start apps/*/stop apps/*/undo assistant/chat assistant/facts assistant/prompt
    queues/*/batch queues/*/messages queues/*/messages/*/extend queues/*/messages/*/release queues/*/requeue
    repositories/*/pause repositories/*/plan repositories/*/resume repositories/*/retry repositories/*/sync
    services/*/move services/*/restart services/*/rollout services/*/scale
    services/*/start services/*/stop services/*/unbind services/*/undo
    volumes/*/accept volumes/*/backup volumes/*/copy volumes/*/failover volumes/*/move volumes/*/restore volumes/*/test
    volumes/*/verify volumes/*/path-restores`,
  PUT: 'archives/*/content repositories/* secrets/* settings/*',
  DELETE: `alerts/* certificates/* images/* jobs/* repositories/* routes/* runs/* secrets/* services/* settings/* silences/*
    apps/* queues/* queues/*/dead queues/*/messages/* volumes/* volumes/*/history/*`,
};

test('exactly the listed routes are linked', () => {
  const listed = Object.entries(pathsByMethod).flatMap(([method, paths]) =>
    paths.split(/\s+/).map((path) => `${method} /api/${path}`),
  );
  const linked = routeTable
    .filter((route) => route.linked)
    .map(({ method, path }) => `${method.toUpperCase()} ${path.replaceAll(/\{\w+\}/g, '*')}`);
  expect(linked.toSorted()).toEqual(listed.toSorted());
});

test.each([
  '/api/services/',
  '/api/services//logs',
  '/api/services/a#b',
  '/api/services/a/b',
  '/api/tokens?/api/services',
])('the hub does not forward %s', (target) =>
  expect(() => assertTarget(routeTable, 'GET', target)).toThrow('A link carries no'),
);

test('the hub forwards the same routes', () => {
  const forwarded = table.filter(({ method, path }) => {
    try {
      assertTarget(routeTable, method, path);
      return true;
    } catch {
      return false;
    }
  });
  expect(forwarded.map(({ name }) => name)).toEqual(expectedFor('developer'));
});

test.each([
  ['/api/services/x/tunnel', 404],
  ['/api/volumes/x/export', 403],
  ['/clusters/x/api/watch', 403],
  ['/ws/clusters/x', 403],
  ['/ws', 403],
])('a WebSocket to %s gets %i', async (path, status) => {
  const { send } = await startMember('developer', 'admin');
  const headers = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  };
  expect(await send({ path, headers })).toMatchObject({ status });
});

test.each([
  '/api/%64ocs',
  '/api/services/../docs',
  '/api/services/..%2fdocs',
  '//api/docs',
  'http://localhost/api/docs',
])('%s does not bypass the list', async (path) => {
  const { send } = await startMember('developer', 'admin');
  expect([403, 404]).toContain((await send({ path })).status);
});

test('headers change neither the role nor the audit', async () => {
  const { peer, send } = await startMember('developer', 'admin');
  const headers = {
    'content-type': 'application/json',
    'orion-caller': 'admin root',
    'x-forwarded-for': '127.0.0.9',
    authorization: 'Bearer a.b.c',
  };
  await send({ method: 'PUT', path: '/api/settings/a', headers }, '{"data":"1"}');
  expect(peer.origins).toMatchObject([{ actor: 'hub/home/ann', from: 'hub/home', role: 'developer' }]);
});

test('a readonly hub sees neither the values of settings nor the members of its member', async () => {
  const { peer, send } = await startMember('readonly', 'admin');
  const row = setting('a', 'private');
  const cluster: Cluster = { ...row, kind: 'Cluster', spec: {}, status: { state: 'away', since: '' } };
  peer.view.tableOf('setting').rows.set('a', row);
  peer.view.tableOf('cluster').rows.set('a', cluster);
  expect((await send({ path: '/api/settings/a' })).body).toContain('(hidden)');
  expect(JSON.parse((await send({ path: '/api/clusters' })).body)).toMatchObject({ items: [] });
});
