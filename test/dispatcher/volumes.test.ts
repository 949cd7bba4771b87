// The orders about volumes that agents get, and the reports that the leader keeps.

import { expect, test } from 'vitest';
import type { Node, Volume } from '../../src/model/objects.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { clock, FakeAgent, hello, joined, peer, until, useGateway, volumes } from './harness.ts';

useGateway();

const id = { name: 'data', uid: 'c1-1-1' };

const volumeRow = (status: Partial<Volume['status']>): { after: Volume } => ({
  after: {
    kind: 'Volume',
    metadata: { ...nodeRow('data').metadata, ...id },
    spec: {},
    status: { phase: 'ready', node: 'n1', epoch: 1, usedBy: [], ...status },
  },
});

async function report(agent: FakeAgent, fields: object): Promise<void> {
  const lists = ['directories', 'missing', 'copies', 'kept', 'fences', 'progress', 'warnings', 'results'];
  const { states } = volumes;
  let hasArrived = false;
  const stop = states.onChange(() => (hasArrived = true));
  agent.say({ type: 'volumes.state', ...Object.fromEntries(lists.map((list) => [list, []])), ...fields });
  await until(() => hasArrived);
  stop();
  clock.settle();
}

test('an agent gets its orders when it connects and when they change', async () => {
  peer.write({ after: nodeRow('n1') }, { after: nodeRow('n2') }, volumeRow({ holders: ['n2'] }));
  const owner = await joined('n1');
  const holder = await joined('n2');
  clock.settle();
  const { groups } = await owner.next('volumes.orders');
  expect(groups).toMatchObject([{ owner: 'n1', volumes: [id], holders: [{ node: 'n2' }], everySeconds: 60 }]);
  expect((await holder.next('volumes.orders')).groups).toEqual(groups);

  await report(holder, {});
  await report(holder, { port: 7_000 });
  expect((await owner.next('volumes.orders')).groups[0]?.holders).toMatchObject([{ port: 7_000 }]);

  const { states } = volumes;
  holder.socket.terminate();
  await until(() => !states.current.has('n2'));
  expect(states.last.get('n2')?.port).toBe(7_000);
});

test('after a restore of the cluster, any agent learns what must not start before it gets its assignments', async () => {
  const inherited = volumeRow({ usedBy: ['db'] }).after;
  const volume = { ...inherited, metadata: { ...inherited.metadata, uid: 'earlier-1-1' } };
  const db = serviceRow('db');
  const user = { ...db, spec: { ...db.spec, volumes: [{ volume: 'data', target: '/data' }] } };
  peer.write({ after: nodeRow('n1') }, { after: nodeRow('n2') }, { after: user }, { after: volume });
  const agent = await new FakeAgent().open();
  agent.say(hello('n2'));
  await agent.next('welcome');
  expect((await agent.next('versions.awaited')).members).toEqual(['db']);
  await agent.next('assignments');
});

test('a new directory is not recorded while another node has data of the volume', async () => {
  peer.write({ after: nodeRow('n1') }, { after: nodeRow('n2') }, volumeRow({ phase: 'creating' }));
  const creator = await joined('n1');
  const other = await joined('n2');
  const recorded = (): number => peer.proposed.filter(({ kind }) => kind === 'volume.report').length;
  await report(other, { directories: [{ ...id, epoch: 1 }] });
  creator.say({ type: 'volumes', created: [{ ...id, epoch: 1 }], removed: [] });
  await report(creator, {});
  expect(recorded()).toBe(0);

  await report(other, {});
  creator.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 0, memory: 0 } });
  await until(() => recorded() === 1);
});

test('deletions precede the assignments, and orders follow them with their version', async () => {
  const node = nodeRow('n1');
  const deleting = (uid: string): Node => ({
    ...node,
    status: { ...node.status, deletedVolumes: [{ ...id, uid }] },
  });
  peer.write({ after: deleting('first') });
  const agent = await new FakeAgent().open();
  agent.say(hello('n1'));
  for (const type of ['welcome', 'volumes.remove', 'assignments', 'logs.keep'] as const)
    await agent.next(type);
  clock.settle();
  await agent.next('volumes.orders');

  peer.write({ after: assignmentRow('a', { node: 'n1' }) }, volumeRow({}), {
    before: deleting('first'),
    after: deleting('second'),
  });
  clock.settle();
  expect((await agent.next('volumes.remove')).volumes).toEqual([{ ...id, uid: 'second' }]);
  const { version } = await agent.next('assignments');
  expect((await agent.next('volumes.orders')).version).toMatchObject({ version });
});
