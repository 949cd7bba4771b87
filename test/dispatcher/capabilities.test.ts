import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import { capabilitiesHeader, parseCapabilities, parseTolerant } from '../../src/model/capabilities.ts';
import { agentUpSchema } from '../../src/protocol/agent/agent.ts';
import { assignmentRow, nodeRow, serviceRow } from '../api/fake-rows.ts';
import { announcedBy } from '../releases.ts';
import { ownCapabilities } from '../state/lab.ts';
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

test('a new address of a peer is told once', async () => {
  const agent = await joined('n1');
  clock.advance(limits.agentHeartbeatMs);
  const peers = [...peer.peerApis(), 'http://127.0.0.1:6062'];
  peer.peerApis = () => peers;
  clock.advance(2 * limits.agentHeartbeatMs);
  peer.write({ after: assignmentRow('a-0', { node: 'n1' }) });
  expect(await agent.next('peers')).toEqual({ type: 'peers', peers });
  await agent.next('assignments');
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
  expect(parseCapabilities('fromTheFuture,level5')).toEqual(['level5']);
  expect(parseCapabilities(undefined)).toEqual([]);
});

test('a node is registered with what its agent supports, its runtimes and its machine', async () => {
  const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [], sync: { weakness: 'it has zfs' } };
  const fields = { runtimes: ['node', 'wasm'], facts };
  await joined('n1', fields);
  expect(peer.proposed.at(-1)).toMatchObject({ ...fields, capabilities: ownCapabilities });
});

test('an agent of the previous release is served', async () => {
  const agent = await new FakeAgent({ [capabilitiesHeader]: announcedBy['0.5.0'] }).open();
  agent.say(hello('n1'));
  await agent.next('welcome');
  expect(peer.proposed).toMatchObject([{ kind: 'node.register', node: 'n1' }]);
});

test.each(['0.1.0', '0.4.0'] as const)('an agent of %s is refused in words', async (release) => {
  const agent = await new FakeAgent({ [capabilitiesHeader]: announcedBy[release] }).open();
  agent.say(hello('n1'));
  expect(JSON.stringify(await agent.next('refused'))).toContain('0.5.0');
  await agent.closed;
  expect(peer.proposed).toEqual([]);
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
