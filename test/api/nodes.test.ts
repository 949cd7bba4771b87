import { beforeEach, expect, test, vi } from 'vitest';
import { demoCluster } from '../tui/demo-cluster.ts';
import { nodeRow } from './fake-rows.ts';
import { app, peer, problemIn, useApi } from './harness.ts';

useApi();

const post = (verb: string, payload?: object, headers: Record<string, string> = {}) =>
  app.inject({
    method: 'POST',
    url: `/api/nodes/pi-1/${verb}`,
    headers,
    ...(payload !== undefined && { payload }),
  });

beforeEach(() => {
  peer.answer = () => ({ kind: 'object', created: false, object: nodeRow('pi-1') });
});

test.each([
  ['cordon', undefined, { kind: 'node.schedule', schedulable: false }],
  ['uncordon', {}, { kind: 'node.schedule', schedulable: true }],
  ['trust', {}, { kind: 'node.trust', trusted: true }],
  ['untrust', {}, { kind: 'node.trust', trusted: false }],
  ['witness', {}, { kind: 'node.witness', witness: true }],
  ['unwitness', {}, { kind: 'node.witness', witness: false }],
  ['drain', undefined, { kind: 'node.drain' }],
  ['drain', { deadlineSeconds: 600 }, { kind: 'node.drain', deadlineSeconds: 600 }],
  [
    'labels',
    { labels: { disk: 'ssd', zone: null } },
    { kind: 'node.label', labels: { disk: 'ssd', zone: null } },
  ],
])('%s %j answers the node', async (verb, payload, command) => {
  const answer = await post(verb, payload, { 'if-match': '"1"' });
  expect([answer.statusCode, answer.json()]).toMatchObject([200, { kind: 'Node' }]);
  expect(peer.proposed).toEqual([{ ...command, name: 'pi-1', ifMatch: '1' }]);
});

test.each([
  ['cordon', { now: true }, 'now'],
  ['drain', { deadlineSeconds: -1 }, 'deadlineSeconds'],
  ['drain', { deadlineSeconds: '10m' }, 'deadlineSeconds'],
  ['drain', { deadline: 5 }, 'deadline'],
  ['labels', {}, 'labels'],
  ['labels', { labels: {} }, 'labels'],
  ['labels', { labels: { disk: 1 } }, 'labels.disk'],
  ['labels', { labels: { disk: 'a b' } }, 'labels.disk'],
  ['labels', { labels: { '-disk': 'ssd' } }, 'labels.-disk'],
])('%s %j is refused, with the place', async (verb, payload, path) => {
  const answer = await post(verb, payload);
  expect(problemIn(answer)).toEqual([422, 'INVALID']);
  expect(answer.json<{ errors: { path: string }[] }>().errors.map((issue) => issue.path)).toEqual([path]);
  expect(peer.proposed).toEqual([]);
});

test('a drain of a machine that the quorum needs takes `force`, which is not in the log', async () => {
  peer.write({ after: nodeRow('pi-1') }, { after: nodeRow('pi-2') });
  const peers = demoCluster.peers.map((one) => (one.id === 'pi-3' ? { ...one, lastContactMs: 60_000 } : one));
  vi.spyOn(peer, 'cluster').mockReturnValue({ ...demoCluster, peers });
  const refused = await post('drain');
  expect(problemIn(refused)).toEqual([409, 'CONFLICT']);
  expect(refused.body).toContain('pi-3 is down');
  expect((await post('drain', { force: true })).statusCode).toBe(200);
  expect(peer.proposed).toEqual([{ kind: 'node.drain', name: 'pi-1' }]);
});

test('of two drains at once, the second is refused if the quorum then needs its machine', async () => {
  peer.write({ after: nodeRow('pi-1') }, { after: nodeRow('pi-2') });
  vi.spyOn(peer, 'cluster').mockReturnValue(demoCluster);
  // The first is committed only after both have arrived.
  let arrived = 0;
  app.addHook('preHandler', async () => void (arrived += 1));
  peer.failures.push(vi.waitUntil(() => arrived === 2));
  peer.answer = () => {
    const row = nodeRow('pi-1');
    const after = { ...row, spec: { schedulable: false, drain: { since: row.metadata.createdAt } } };
    peer.write({ before: row, after });
    return { kind: 'object', created: false, object: after };
  };
  const [first, second] = await Promise.all([
    post('drain'),
    app.inject({ method: 'POST', url: '/api/nodes/pi-2/drain' }),
  ]);
  expect([first.statusCode, second.statusCode]).toEqual([200, 409]);
  expect(second.body).toContain('pi-1 is drained');
});

test('a follower leaves a drain to the leader, unless it is forced', async () => {
  peer.term = undefined;
  expect(problemIn(await post('drain'))).toEqual([503, 'NO_LEADER']);
  expect((await post('drain', { force: true })).statusCode).toBe(200);
});
