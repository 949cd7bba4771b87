import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import {
  type Capability,
  listNames,
  parseCapabilities,
  parseTolerant,
} from '../../src/model/capabilities.ts';
import { agentUpSchema } from '../../src/protocol/agent/agent.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { announced, headersAt, namesAt, type Release } from '../releases.ts';
import { clock, FakeAgent, hello, joined, liveness, peer, useGateway } from './harness.ts';

useGateway();

test('a session survives fields and messages that a later version may send', async () => {
  const agent = await joined('n1');
  agent.say({ type: 'fromTheFuture', value: 1 });
  const metrics = { cpu: 1, memory: 2, gpu: 3 };
  agent.say({ type: 'heartbeat', timestamp: 1, metrics, load: 4 });
  await expect.poll(() => liveness).toContain('heartbeat n1');
  expect(agent.socket.readyState).toBe(agent.socket.OPEN);
});

test('an agent of the first release, which names no capabilities, is served', async () => {
  const agent = await new FakeAgent().open();
  agent.say(hello('n1'));
  await expect(agent.next('welcome')).resolves.toMatchObject({ type: 'welcome' });
});

test('a new address of a peer is told once, to agents that ignore what they do not know', async () => {
  const tolerant = await joined('n1', {}, headersAt(2));
  const first = await joined('n2');
  clock.advance(limits.agentHeartbeatMs);
  const peers = [...peer.peerApis(), 'http://127.0.0.1:6062'];
  peer.peerApis = () => peers;
  clock.advance(2 * limits.agentHeartbeatMs);
  peer.write(
    { after: assignmentRow('a-0', { node: 'n1' }) },
    { after: assignmentRow('a-1', { node: 'n2' }) },
  );
  expect(await tolerant.next('peers')).toEqual({ type: 'peers', peers });
  await tolerant.next('assignments');
  await first.next('assignments');
});

test('unknown fields are left out wherever they stand, and a wrong one is no message', () => {
  const beat = { type: 'heartbeat', timestamp: 1, metrics: { cpu: 1, memory: 2 } };
  const later = { ...beat, load: 4, metrics: { ...beat.metrics, gpu: 3 } };
  expect(parseTolerant(agentUpSchema, later)).toEqual(beat);
  expect(later).toHaveProperty('load');
  expect(parseTolerant(agentUpSchema, { ...later, timestamp: 'now' })).toBeUndefined();
  expect(parseTolerant(agentUpSchema, { type: 'fromTheFuture' })).toBe('unknown');
  expect(parseTolerant(agentUpSchema, { value: 1 })).toBeUndefined();
});

test('capabilities of a later version mean nothing here', () => {
  expect([...parseCapabilities(`fromTheFuture,${announced[2]}`)]).toEqual(['level2']);
  expect([...parseCapabilities(undefined)]).toEqual([]);
});

test.each<[Release, Capability[]]>([
  [1, []],
  [2, ['level2']],
  [3, ['level2', 'level3']],
  [4, ['level2', 'level3', 'level4']],
  [5, ['level2', 'level3', 'level4', 'level5']],
])('the header of release %i means %j, and is stored as it came', (release, capabilities) => {
  expect([...parseCapabilities(announced[release])]).toEqual(capabilities);
  expect(listNames(capabilities)).toEqual(namesAt(release));
});

test('this build announces every name that a released one looks for', () => {
  expect(announced[5]).toBe(`${announced[4]},level5`);
});

test('from level 2 on, a node is registered with what its agent supports', async () => {
  await joined('n1', {}, headersAt(2));
  expect(peer.proposed.at(-1)).not.toHaveProperty('capabilities');
  peer.view.level = 2;
  await joined('n2', {}, headersAt(2));
  await joined('n3');
  expect(peer.proposed.slice(-2)).toMatchObject([{ capabilities: namesAt(2) }, { capabilities: [] }]);
});

test('from level 2 on, a node is registered with all its runtimes and what its machine has', async () => {
  const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [{ name: 'node', version: '22.4.0' }] };
  const fields = { runtimes: ['node', 'wasm'], facts };
  await joined('n1', fields);
  expect(peer.proposed.at(-1)).toMatchObject({ runtimes: ['node'] });
  expect(peer.proposed.at(-1)).not.toHaveProperty('facts');
  peer.view.level = 2;
  await joined('n2', fields);
  expect(peer.proposed.at(-1)).toMatchObject(fields);
});

test('when level 2 begins, the agents register again, each once', async () => {
  const agent = await joined('n1');
  peer.write({ after: nodeRow('n1') });
  clock.advance(limits.agentHeartbeatMs);
  expect(agent.isClosed).toBe(false);
  peer.view.level = 2;
  clock.advance(limits.agentHeartbeatMs);
  await agent.next('redirect');
  const row = nodeRow('n1');
  peer.write({ after: { ...row, status: { ...row.status, capabilities: [] } } });
  const again = await joined('n1');
  clock.advance(limits.agentHeartbeatMs);
  again.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 1, memory: 2 } });
  await expect.poll(() => liveness).toContain('heartbeat n1');
});

test('agents register again with the entry that raises the level', async () => {
  const agent = await joined('n1');
  peer.write({ after: nodeRow('n1') });
  peer.view.level = 2;
  peer.write();
  expect(await agent.next('redirect')).toMatchObject({ leader: null });
});

test('the weakness of a node is logged from level 5 on, for which its agent registers again', async () => {
  const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [], sync: { weakness: 'it has zfs' } };
  const row = nodeRow('n1');
  peer.write({ after: { ...row, status: { ...row.status, capabilities: [] } } });
  peer.view.level = 4;
  const agent = await joined('n1', { facts });
  expect(peer.proposed.at(-1)).toHaveProperty('facts.sync', {});
  peer.view.level = 5;
  peer.write();
  await agent.next('redirect');
  await joined('n1', { facts });
  expect(peer.proposed.at(-1)).toHaveProperty('facts.sync', facts.sync);
});

test('an agent that cannot open secrets is not told of replicas that need them', async () => {
  const usedSecrets = { env: {}, files: [], versions: { db: 'v' }, bytes: 0 };
  const toldTo = async (node: string, release: Release): Promise<number | undefined> => {
    const agent = await joined(node, {}, headersAt(release));
    const row = assignmentRow(`on-${node}`, { node });
    const workload = { ...row.spec.workload, usedSecrets };
    peer.write({ after: { ...row, spec: { ...row.spec, workload } } });
    return (await agent.next('assignments')).changes?.length;
  };
  expect(await toldTo('n1', 1)).toBe(0);
  expect(await toldTo('n2', 2)).toBe(1);
});

test('an agent registers again only for a device that a service names', async () => {
  const service = serviceRow('radio');
  const devices = [{ source: '/dev/ttyUSB0' }];
  peer.write({ after: nodeRow('n1') }, { after: { ...service, spec: { ...service.spec, devices } } });
  const agent = await joined('n1');
  agent.say({ type: 'devices', devices: ['/dev/dm-3'] });
  agent.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 1, memory: 2 } });
  await expect.poll(() => liveness).toContain('heartbeat n1');
  agent.say({ type: 'devices', devices: ['/dev/ttyUSB0'] });
  await agent.next('redirect');
});
