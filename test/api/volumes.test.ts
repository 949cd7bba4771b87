// The routes of copied volumes, asked on a follower that forwards to the leader. Every response is checked against the OpenAPI document.

import { expect, test } from 'vitest';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { volumeMetrics } from '../../src/features/volumes/metrics.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { LossResponse } from '../../src/protocol/api/api.ts';
import { whyOf } from '../../src/views/explain/why.ts';
import { CopyWorld } from '../control/copy-world.ts';
import { followerOf } from './volume-follower.ts';

test('reads have the live status, except stale ones', async () => {
  const world = await CopyWorld.with();
  const ask = await followerOf(world);
  const live = { copies: [{ node: 'n2' }], sizeBytes: 1e9 };
  const headers = { 'if-none-match': `"${world.row().metadata.resourceVersion}"` };
  expect(await ask('get /api/volumes/{name}', '200', { headers })).toMatchObject({ status: live });
  expect(await ask('get /api/volumes', '200')).toMatchObject({ items: [{ status: live }] });
  expect(await ask('get /api/volumes/{name}', '200', { query: 'consistency=stale' })).toEqual(world.row());
  const loss = await ask<LossResponse>('get /api/nodes/{name}/loss', '200', { path: { name: 'n1' } });
  expect(loss.volumes).toMatchObject([{ name: 'data', outcome: 'waits' }]);
  expect(loss.apps).toMatchObject([{ name: 'shop', node: 'n1' }]);
});

test('a follower asks the leader for the apps', async () => {
  const ask = await followerOf(await CopyWorld.with());
  const app = await ask('get /api/apps/{name}', '200', { path: { name: 'shop' } });
  expect(app).toMatchObject({ status: { nodes: ['n1'], services: ['db'], volumes: ['data'] } });
  expect(await ask('get /api/apps', '200')).toEqual({ items: [app] });
  await ask('get /api/apps/{name}', '404 NOT_FOUND');
});

test('a repeated request for a copy gets the same id', async () => {
  const world = await CopyWorld.with();
  const ask = await followerOf(world);
  const copy = 'post /api/volumes/{name}/copy';
  const headers = { 'idempotency-key': 'once' };
  const { id } = await ask<{ id: string }>(copy, '202', { headers });
  expect([await ask(copy, '202', { headers }), world.status().tasks]).toMatchObject([{ id }, [{ id }]]);
  await ask(copy, '409 CONFLICT');
  await ask(copy, '404 NOT_FOUND', { path: { name: 'other' } });
});

test('a verification is ordered from the owner, and runs once at a time', async () => {
  const world = await CopyWorld.with();
  const ask = await followerOf(world);
  const verify = 'post /api/volumes/{name}/verify';
  const { id } = await ask<{ id: string }>(verify, '202');
  expect(ordersByNode(world.facts).get('n1')?.groups).toMatchObject([{ verifyTasks: [id] }]);
  await ask(verify, '409 CONFLICT');
  await ask(verify, '404 NOT_FOUND', { path: { name: 'other' } });
});

test('a failover is refused until the node is down and the holders have reported, and is applied once', async () => {
  const world = await CopyWorld.with();
  const ask = await followerOf(world);
  const failover = 'post /api/volumes/{name}/failover';
  await ask(failover, '409 CONFLICT');
  await ask(failover, '404 NOT_FOUND', { path: { name: 'other' } });
  await ask(failover, '422 INVALID', { body: { generation: 7 } });
  world.kill('n1');
  await world.pass(12);
  world.newTerm();
  await ask(failover, '503 BUSY');
  await world.pass(1);
  expect(world.status().outage).toBe('its node n1 is down');
  await ask(failover, '409 CONFLICT', { body: { to: 'n3' } });
  const request = { body: { generation: { epoch: 1, number: 1 } }, headers: { 'idempotency-key': 'once' } };
  for (const _attempt of [1, 2])
    expect((await ask<Volume>(failover, '200', request)).status).toMatchObject({ node: 'n2', epoch: 2 });
});

test('the metrics and `why` show the age of the copy', async () => {
  const world = await CopyWorld.with();
  world.kill('n1');
  await world.pass(12);
  world.lab.time = Date.parse(world.status().copies?.[0]?.time ?? '') + 42_000;
  const read = (isLeading: boolean): unknown => volumeMetrics(world.facts, () => isLeading)[0]?.read();
  expect([read(true), read(false)]).toEqual([[{ labels: { volume: 'data', node: 'n2' }, value: 42 }], []]);

  const { services, nodes, assignments } = world.lab.state;
  const why = whyOf('db', {
    services: [...services.values()],
    nodes: [...nodes.values()],
    assignments: [...assignments.values()],
    volumes: [{ ...world.row(), status: world.status() }],
    jobs: [],
    events: [],
    wallMs: world.lab.time,
  });
  expect(why?.bindings).toContain(
    'volume data: its node n1 is down: `orion volume failover data` continues from the copy on n2, which is 42 s old',
  );
});
