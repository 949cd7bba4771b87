// When the leader polls, deploys and reports.

import { expect, test } from 'vitest';
import { repositoryView } from '../../src/features/git/view.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { noResponse } from '../../src/server/dispatcher/agent-calls.ts';
import { World } from '../../src/views/model/world.ts';
import { following, FollowRig } from './follow-rig.ts';

const app = (version: number): object => ({ services: [{ name: 'web', image: `web:${version}` }] });
const unreachable = { kind: 'failed', message: 'connection refused' } as const;

test('a commit is applied once, even if its leader never learns the outcome', async () => {
  const rig = new FollowRig();
  rig.propose.mockImplementationOnce(async (body, origin) => {
    rig.run(body, origin);
    throw new OrionError('OUTCOME_UNKNOWN', 'timed out');
  });
  expect(await rig.push(app(1))).toMatchObject({ state: 'deploying', rollouts: { web: 1 } });
  expect(rig.controller.lastPoll('shop')).toBeUndefined();
  expect(rig.run(rig.propose.mock.calls[0]![0])).toMatchObject({ code: 'STALE' });
  rig.elect();
  rig.run(rig.lab.saying('web', 'complete'));
  await rig.pass();
  expect(rig.shop.status.deployments).toMatchObject([{ state: 'deployed' }]);
  expect(rig.git.prepare).toHaveBeenCalledOnce();
});

test('polls write nothing, and an outage is not a failure of the commit', async () => {
  const rig = new FollowRig();
  await rig.push(app(1));
  const index = rig.state.appliedIndex;
  await rig.pass();
  for (const call of [rig.git.list, rig.git.prepare]) {
    call.mockResolvedValueOnce(unreachable);
    await rig.push(app(2));
    expect(rig.controller.lastPoll('shop')?.error).toBe('connection refused (on a)');
  }
  expect(rig.state.appliedIndex).toBe(index);
  await rig.pass();
  expect(rig.lab.service('web').spec.image).toBe('web:2');
  expect(rig.controller.lastPoll('shop')).not.toHaveProperty('error');
});

test('a commit waits for the update of its app', async () => {
  const rig = new FollowRig();
  await rig.push(app(1));
  rig.run(rig.lab.saying('web', 'complete'));
  const targets = [{ service: 'web', image: `web:1@sha256:${'2'.repeat(64)}` }];
  expect(rig.run({ kind: 'update.start', id: 'update', name: 'shop', targets }).kind).toBe('done');
  await rig.push(app(2));
  expect(rig.lab.service('web').spec.image).toBe('web:1');
  expect(rig.controller.lastPoll('shop')?.error).toBeUndefined();
  rig.run({
    kind: 'update.fail',
    fence: rig.lab.fence,
    id: 'update',
    step: 'preparing',
    message: 'it failed',
  });
  await rig.pass();
  expect(rig.lab.service('web').spec.image).toBe('web:2');
});

test('another node takes over a call that fails', async () => {
  const rig = new FollowRig();
  rig.lab.register('b');
  rig.git.prepare.mockResolvedValueOnce(unreachable);
  expect(await rig.push(app(1))).toMatchObject({ state: 'deploying' });
  expect(rig.git.prepare.mock.calls.map(([node]) => node)).toEqual(['a', 'b']);
});

test('a sync outlasts one lost session of the agent, and reports the second', async () => {
  const rig = new FollowRig();
  rig.git.list.mockResolvedValue({ kind: 'failed', message: noResponse });
  await rig.pass();
  expect(rig.git.list).toHaveBeenCalledOnce();
  expect(rig.controller.lastPoll('shop')).toBeUndefined();
  await rig.pass();
  expect(rig.controller.lastPoll('shop')?.error).toBe('the agent did not respond (on a)');
});

test('a new leader waits for agents before it reports that none has git', async () => {
  const rig = new FollowRig();
  rig.git.canUse.mockReturnValue(false);
  await rig.pass(1_000);
  expect(rig.controller.lastPoll('shop')).toBeUndefined();
  await rig.pass();
  expect(rig.controller.lastPoll('shop')?.error).toContain('no connected node has git');
});

test.each([
  [{ services: [] }, 'no services, jobs or routes'],
  [{ volumes: [{ name: 'data' }] }, 'no services, jobs or routes'],
  [{ services: [{ name: 'new', image: 'new', replicas: -1 }] }, 'spec.services[0].replicas'],
])('%j fails, prunes nothing, and is tried again only on request', async (spec, message) => {
  const rig = new FollowRig({ prune: true });
  await rig.push(app(1));
  expect((await rig.push(spec))?.message).toContain(message);
  rig.elect();
  await rig.pass();
  expect(rig.git.prepare).toHaveBeenCalledTimes(2);
  rig.run({ kind: 'repository.retry', name: 'shop' });
  await rig.pass();
  await rig.pass();
  expect(rig.git.prepare).toHaveBeenCalledTimes(3);
  expect(rig.lab.service('web').spec.image).toBe('web:1');
});

test('a deployment outlasts a restart, but fails with an undo', async () => {
  const rig = new FollowRig();
  await rig.push(app(1));
  await rig.push(app(2));
  for (const [kind, state] of [
    ['service.restart', 'deploying'],
    ['service.undo', 'failed'],
  ] as const) {
    rig.run({ kind, name: 'web' });
    await rig.pass();
    expect(rig.shop.status.deployments).toMatchObject([{ state }]);
  }
});

test('a commit that leaves a failed service as it is fails too', async () => {
  const rig = new FollowRig();
  await rig.push(app(1));
  rig.run(rig.lab.saying('web', 'failed'));
  expect(await rig.push(app(1))).toMatchObject({ state: 'failed', message: 'service/web: it failed' });
});

test('a retry repeats a failed rollout that had nothing to revert to', async () => {
  const rig = new FollowRig();
  await rig.push(app(1));
  rig.run(rig.lab.saying('web', 'failed'));
  await rig.pass();
  rig.run({ kind: 'repository.retry', name: 'shop' });
  await rig.pass();
  expect(rig.shop.status.deployments).toMatchObject([{ state: 'deploying', rollouts: { web: 2 } }]);
});

test('a server that hangs delays neither another repository nor a corrected URL', async () => {
  const rig = new FollowRig();
  rig.git.list.mockReturnValueOnce(new Promise(() => undefined));
  rig.run(following('wiki'));
  await rig.push(app(1));
  expect(rig.lab.service('web').metadata.owner).toBe('wiki');
  expect(rig.controller.lastPoll('shop')).toBeUndefined();
  rig.run(following('shop', { url: '/srv/git/moved' }));
  await rig.pass(0);
  expect(rig.controller.lastPoll('shop')).toBeDefined();
});

test('webhooks cause one poll per second, and none while paused', async () => {
  const rig = new FollowRig();
  await rig.push(app(1));
  for (let count = 0; count < 40; count += 1) {
    if (count === 20) rig.run({ kind: 'repository.pause', name: 'shop', paused: true });
    rig.controller.wake('shop');
    await rig.pass(100);
  }
  expect(rig.git.list).toHaveBeenCalledTimes(3);
});

test('a sync ignores the result of a poll that began before it', async () => {
  const rig = new FollowRig();
  rig.controller.tick();
  rig.controller.sync('shop');
  await rig.pass(0);
  expect(rig.controller.lastPoll('shop')).toBeUndefined();
  await rig.pass(0);
  expect(rig.controller.lastPoll('shop')?.error).toContain('no default branch');
});

test('each commit gets its final status, despite an outage of the forge and a new leader', async () => {
  const rig = new FollowRig({ credentials: 'token' });
  for (const { metadata } of rig.state.nodes.values())
    rig.run({ kind: 'node.trust', name: metadata.name, trusted: true });
  const sent = (): unknown => rig.git.report.mock.calls.map(([, , { commit, state }]) => [commit, state]);
  const first = (await rig.push(app(1)))?.commit.id;
  expect(sent()).toEqual([[first, 'pending']]);
  rig.git.report.mockResolvedValue(unreachable);
  const second = (await rig.push(app(2)))?.commit.id;
  rig.run(rig.lab.saying('web', 'complete'));
  await rig.pass();
  expect(rig.controller.lastPoll('shop')?.warnings.join()).toContain('cannot report a commit status');
  rig.git.report.mockReset();
  rig.elect();
  await rig.pass();
  expect(sent()).toEqual([
    [first, 'failure'],
    [second, 'success'],
  ]);
  expect(rig.git.report.mock.calls[0]?.[2]).toMatchObject({ branch: 'main', isCancelled: true });
  expect(rig.shop.status.unreported).toEqual([]);
});

test('the first SSH host key is used until the URL changes', async () => {
  const rig = new FollowRig();
  rig.git.list.mockResolvedValueOnce({ kind: 'listed', branches: [], knownHosts: 'key' });
  await rig.pass();
  rig.elect();
  await rig.pass();
  rig.run(following('shop', { url: '/srv/git/moved' }));
  await rig.pass();
  expect(rig.git.list.mock.calls.map(([, { knownHosts }]) => knownHosts)).toEqual([
    undefined,
    'key',
    undefined,
  ]);
});

test('the UIs list a failed poll among the problems, although watches lack it', async () => {
  const rig = new FollowRig();
  rig.git.list.mockResolvedValue(unreachable);
  await rig.pass();
  const { shop } = rig;
  const world = new World();
  world.reset([shop], 1);
  world.refreshLiveStatus(
    [{ ...shop, status: { ...shop.status, poll: rig.controller.lastPoll('shop') } }],
    0,
  );
  const shown = world.objects.Repository.get('shop')!;
  expect(repositoryView.problem?.(shown, world, 0)?.why).toBe('connection refused (on a)');
});

test.each([
  [{ credentials: 'token' }, false],
  [{ role: 'admin' as const }, false],
  [{}, true],
])('a repository with %j is polled by a node that is not trusted: %s', async (body, isPolled) => {
  const rig = new FollowRig(body);
  rig.run({ kind: 'node.trust', name: 'a', trusted: false });
  await rig.push(app(1));
  expect(rig.git.list.mock.calls.length > 0).toBe(isPolled);
  expect(rig.controller.lastPoll('shop')?.error?.includes('`orion node trust a`') ?? false).toBe(!isPolled);
  rig.lab.register('b');
  rig.run({ kind: 'node.trust', name: 'b', trusted: true });
  await rig.pass();
  expect(rig.git.list.mock.lastCall?.[0]).toBe('b');
});

test('after an outage of the server, a trusted node polls again', async () => {
  const rig = new FollowRig();
  rig.lab.register('b');
  await rig.push(app(1));
  rig.git.list.mockClear().mockResolvedValueOnce({ kind: 'failed', message: 'connection refused' });
  await rig.push(app(2));
  await rig.push(app(3));
  expect(rig.git.list.mock.calls.slice(0, 3).map(([node]) => node)).toEqual(['a', 'b', 'a']);
});
