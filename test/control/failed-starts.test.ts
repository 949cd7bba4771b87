// Nodes with full disks, and attempts that never started.

import { expect, test } from 'vitest';
import { DiskController } from '../../src/features/disk-space/controller.ts';
import type { Disk } from '../../src/protocol/agent/usage.ts';
import { like } from '../wording.ts';
import { JobWorld } from './job-world.ts';

const MiB = 1_024 * 1_024;
const size = 10_000 * MiB;

async function started(nodes: string[], fields: object = {}): Promise<JobWorld> {
  const world = await JobWorld.with({ a: fields }, nodes);
  await world.start('a');
  return world;
}

const failStart = (world: JobWorld, reason: string, message = ''): Promise<void> =>
  world.report('a-1', { state: 'failed', reason, message, startedAt: undefined });

/** A new leader gets this report from each node. Returns the number of its commands. */
async function reportDisk(world: JobWorld, disk: Disk | undefined): Promise<number> {
  const proposed: Promise<unknown>[] = [];
  const controller = new DiskController({
    view: world.state,
    diskOf: () => disk,
    propose: async (_, command) => proposed.push(world.submit(command)),
    onError: (error) => expect.unreachable(String(error)),
  });
  controller.start(world.lab.term);
  controller.tick();
  return (await Promise.all(proposed)).length;
}

test('a run waits for a node with a full disk, says why, and then has its first attempt', async () => {
  const world = await started(['n1']);
  await failStart(world, 'SET_NOT_SAVED');
  expect(await reportDisk(world, { size, used: size * 0.95, free: 0 })).toBe(1);
  await world.connect('n1');
  await world.pass(60);
  expect(world.why('a').summary).toEqual(like('run a-1 … no node: 1 … full disk'));
  expect(JSON.stringify(world.why('a').nodes)).toContain('until 96Mi are free');
  expect(await reportDisk(world, undefined)).toBe(0);
  expect(await reportDisk(world, { size, used: size - 80 * MiB })).toBe(0);
  expect(await reportDisk(world, { size, used: size - 96 * MiB })).toBe(1);
  expect(await reportDisk(world, { size, used: size - 80 * MiB })).toBe(0);
  expect(world.attempts('a-1')[0]?.spec.workload.env['ORION_ATTEMPT']).toBe('1');
  await world.exit('a-1', 0);
  expect(world.status('a-1')).toMatchObject({ state: 'succeeded', attempts: 1 });
});

test('a start that fails everywhere is tried on each node, and then uses the retries', async () => {
  const world = await started(['n1', 'n2'], { retries: 1 });
  for (let failures = 0; failures < 3; failures += 1) {
    await failStart(world, 'SPAWN_FAILED');
    await world.pass(2);
  }
  const { state, history } = world.status('a-1');
  expect([state, ...history.map(({ number, node }) => `${number}@${node}`)]).toEqual([
    'failed',
    '1@n1',
    '1@n2',
    '2@n1',
  ]);
});

test('attempts that do not count back off, and are bounded', async () => {
  const world = await started(['n1']);
  for (const seconds of [2, 4, 8, 16]) {
    await failStart(world, 'IMAGE_FAILED', 'write /var/lib/containers: no space left on device');
    await world.pass(seconds - 1);
    expect(world.attempts('a-1')).toEqual([]);
    await world.pass(1);
  }
  await failStart(world, 'SET_NOT_SAVED');
  expect(world.status('a-1')).toMatchObject({ state: 'failed', attempts: 1 });
});

test('an attempt that may run after all is not repeated', async () => {
  const running = await started(['n1', 'n2']);
  await running.report('a-1', { state: 'running' });
  await failStart(running, 'SPAWN_FAILED');
  expect(running.status('a-1').state).toBe('failed');
});
