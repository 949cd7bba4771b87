// The leader's delivery of alerts and heartbeats.

import { expect, test } from 'vitest';
import { deliveryController } from '../../src/features/channels/controller.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { manifest, secret } from '../control/backup-world.ts';
import { startMs } from '../state/lab.ts';
import { ChannelWorld, url } from './world.ts';

const hook = (name: string): object => ({ name, webhook: url });

function leaderOf(
  { lab, options }: ChannelWorld,
  faults: { isBusy?: boolean; problem?: string } = {},
): ReturnType<typeof deliveryController> {
  const controller = deliveryController(
    {
      controlTerm: () => lab.term,
      quorumProblem: () => faults.problem,
      proposeAsLeader: async (_term, body) => {
        if (faults.isBusy === true) throw new OrionError('BUSY', 'busy');
        return { result: lab.run(body), index: lab.state.appliedIndex };
      },
    },
    options,
  );
  controller.start(lab.term);
  return controller;
}

/** All incidents claim the same start, which must not change their order. */
function setDown({ lab }: ChannelWorld, ...nodes: readonly string[]): void {
  const since = new Date(startMs).toISOString();
  const open = nodes.map(
    (subject) => ({ subject, state: 'firing', severity: 'warning', summary: 'down', since }) as const,
  );
  lab.run({ kind: 'alert.update', fence: lab.fence, updates: [{ name: 'node-down', spec: {}, open }] });
}

test('new leaders repeat nothing, and deliver in order what a channel has missed', async () => {
  const world = new ChannelWorld(hook('a'), hook('b'));
  world.faults.set('b', { error: 'refused' });
  for (const nodes of [['pi'], ['pi'], [], ['pi'], []]) {
    setDown(world, ...nodes);
    await world.pass(5, leaderOf(world));
  }
  world.faults.clear();
  await world.pass(10, leaderOf(world));
  const states = ['firing', 'resolved', 'firing', 'resolved'];
  expect(world.received).toEqual(['a', 'b'].flatMap((name) => states.map((state) => `${name}: ${state} pi`)));
  expect(world.lab.state.table('alert').size).toBe(0);
});

test('a channel that is deleted and created again gets the firing alerts again', async () => {
  const world = new ChannelWorld(hook('a'));
  const leader = leaderOf(world);
  setDown(world, 'pi');
  await world.pass(2, leader);
  world.lab.run({ kind: 'channel.delete', name: 'a' });
  world.lab.run(manifest({ channels: [hook('a')] }));
  await world.pass(2, leader);
  expect(world.received).toEqual(['a: firing pi', 'a: firing pi']);
});

test('a channel that hangs gets one request, and delays no other', async () => {
  const world = new ChannelWorld(hook('a'), hook('b'));
  world.faults.set('a', new Promise(() => undefined));
  setDown(world, 'n1', 'n2');
  await world.pass(5, leaderOf(world));
  expect([world.attempts, world.received]).toEqual([3, ['b: firing n1', 'b: firing n2']]);
});

test('retries back off, and a failure is written once, even across leaders', async () => {
  const world = new ChannelWorld(hook('a'));
  const { state } = world.lab;
  world.faults.set('a', { error: 'refused' });
  setDown(world, 'pi');
  const before = state.appliedIndex;
  await world.pass(100, leaderOf(world));
  expect(world.attempts).toBeLessThan(10);
  const next = leaderOf(world);
  await world.pass(100, next);
  expect(state.appliedIndex).toBe(before + 1);
  expect(state.table('channel').get('a')?.status.failure?.message).toBe('refused');
  world.faults.clear();
  await world.pass(30, next);
  expect(state.table('channel').get('a')?.status).toEqual({});
});

test('a failed test stays visible, without the words of the receiver, until another succeeds', async () => {
  const world = new ChannelWorld(hook('a'));
  const leader = leaderOf(world);
  const channels = world.lab.state.table('channel');
  world.faults.set('a', { error: 'refused', detail: 'chat not found' });
  expect(await leader.test(channels.get('a')!)).toMatch(/^refused.*chat not found/);
  await world.pass(5, leader);
  expect(channels.get('a')?.status.failure?.message).toBe('refused');
  world.faults.clear();
  await leader.test(channels.get('a')!);
  expect(channels.get('a')?.status).toEqual({});
});

test('Retry-After is honoured, until the channel changes', async () => {
  const world = new ChannelWorld(hook('a'));
  const leader = leaderOf(world);
  world.faults.set('a', { error: '429', retryAfterMs: 120_000 });
  setDown(world, 'pi');
  await world.pass(100, leader);
  expect(world.attempts).toBe(1);
  world.lab.run(secret('url'));
  world.lab.run(manifest({ channels: [{ name: 'a', webhook: '${secrets.url}' }] }));
  await world.pass(1, leader);
  expect(world.attempts).toBe(2);
});

test('a message is not sent again while its record is refused', async () => {
  const world = new ChannelWorld(hook('a'));
  const faults = { isBusy: true };
  const leader = leaderOf(world, faults);
  setDown(world, 'pi');
  await world.pass(5, leader);
  faults.isBusy = false;
  await world.pass(1, leader);
  await world.pass(5, leaderOf(world));
  expect(world.received).toEqual(['a: firing pi']);
});

test('a chat gets a burst as one message, without silenced and less severe alerts', async () => {
  const world = new ChannelWorld({ name: 'a', slack: url }, { ...hook('b'), minSeverity: 'critical' });
  world.lab.run({ kind: 'silence.put', silence: { alert: 'node-down', subject: 'n3', forSeconds: 600 } });
  for (const nodes of [['n1', 'n2', 'n3'], []]) {
    setDown(world, ...nodes);
    await world.pass(5, leaderOf(world));
  }
  expect(world.received).toEqual(['a: firing n1, firing n2', 'a: resolved n1, resolved n2']);
});

test('Alertmanager gets a firing alert every minute, without further writes', async () => {
  const world = new ChannelWorld({ name: 'a', alertmanager: url });
  setDown(world, 'pi');
  const before = world.lab.state.appliedIndex;
  await world.pass(150, leaderOf(world));
  expect(world.received).toEqual(['a: firing pi', 'a: firing pi', 'a: firing pi']);
  expect(world.lab.state.appliedIndex).toBe(before + 1);
});

test('a heartbeat carries no alerts, writes nothing, and stops when the leader cannot commit', async () => {
  const world = new ChannelWorld({ name: 'a', heartbeat: url, everySeconds: 2 });
  setDown(world, 'pi');
  const before = world.lab.state.appliedIndex;
  await world.pass(6, leaderOf(world));
  await world.pass(6, leaderOf(world, { problem: 'the disks are full' }));
  expect(world.received).toEqual(['a: ', 'a: ', 'a: ']);
  expect(world.lab.state.appliedIndex).toBe(before);
});

test('a resolution follows its firing message even after minSeverity was raised', async () => {
  const world = new ChannelWorld(hook('a'));
  const leader = leaderOf(world);
  setDown(world, 'n1');
  await world.pass(2, leader);
  world.lab.run(manifest({ channels: [{ ...hook('a'), minSeverity: 'critical' }] }));
  setDown(world, 'n2');
  await world.pass(3, leader);
  expect(world.received).toEqual(['a: firing n1', 'a: resolved n1']);
});

test.each(['webhook', 'slack', 'alertmanager'])(
  'a rejected message neither blocks %s nor gets lost',
  async (type) => {
    const world = new ChannelWorld({ name: 'a', [type]: url });
    const leader = leaderOf(world);
    const { state } = world.lab;
    world.unwanted.add('firing n2');
    setDown(world, 'n1', 'n2', 'n3');
    await world.pass(30, leader);
    expect(world.received).toEqual(expect.arrayContaining(['a: firing n1', 'a: firing n3']));
    const before = { index: state.appliedIndex, attempts: world.attempts };
    await world.pass(300, leader);
    expect(state.appliedIndex).toBe(before.index);
    expect(world.attempts - before.attempts).toBeLessThan(30);
    expect(state.table('channel').get('a')?.status.failure?.message).toBe('HTTP 400');
    world.unwanted.clear();
    await world.pass(35, leader);
    expect(world.received).toContain('a: firing n2');
    expect(state.table('channel').get('a')?.status).toEqual({});
  },
);

test('a rejected resolution is dropped when the next alert about its subject is accepted', async () => {
  const world = new ChannelWorld(hook('a'));
  const leader = leaderOf(world);
  world.unwanted.add('resolved pi');
  for (const nodes of [['pi'], [], ['pi']]) {
    setDown(world, ...nodes);
    await world.pass(40, leader);
  }
  world.unwanted.clear();
  await world.pass(40, leaderOf(world));
  expect(world.received).toEqual(['a: firing pi', 'a: firing pi']);
});
