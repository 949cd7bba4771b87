// How many replicas a service with `scale` gets.

import { expect, test } from 'vitest';
import { Autoscaler } from '../../src/features/autoscaling/autoscaler.ts';
import { scalingLimits } from '../../src/features/autoscaling/limits.ts';
import type { Load } from '../../src/features/autoscaling/replica-need.ts';
import { type Scale, scaleIssues } from '../../src/model/services/scaling.ts';
import { FleetUsage } from '../../src/server/dispatcher/usage.ts';
import { noAgents } from '../dispatcher/fake-agents.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

async function scaled(scale: Scale, cpu = 1) {
  const world = new World();
  world.control.start(1);
  for (const node of ['n1', 'n2', 'n3', 'n4']) world.connect(node, { cpu: 100 });
  const apply = (replicas: number) =>
    world.run(applying('web', { web: { replicas, resources: { cpu, memory: 100 }, scale } }));
  apply(1);
  await world.settle();
  let nowMs = 0; // settling takes no time
  const load: { -readonly [Figure in keyof Load]: Load[Figure] } = {};
  const scaler = new Autoscaler({
    view: world.lab.state,
    loadOf: () => load,
    propose: async (term, body) => {
      expect(term).toBe(1);
      const result = world.run(body);
      return { result };
    },
    nowMs: () => nowMs,
    onError: (error) => world.errors.push(error),
  });
  scaler.start(1);
  /** Lets it look for so many seconds. */
  const pass = async (seconds: number): Promise<number> => {
    for (let left = seconds * 1_000; left > 0; left -= scalingLimits.scaleEveryMs) {
      nowMs += scalingLimits.scaleEveryMs;
      scaler.tick();
      await world.settle();
    }
    expect(world.errors).toEqual([]);
    return world.running('web').length;
  };
  return { world, load, scaler, pass, apply };
}

test('more load brings more replicas, at most twice as many at once and never above max', async () => {
  const { load, pass, world } = await scaled({ min: 1, max: 6, requestsPerSecond: 100, downSeconds: 60 });
  expect(await pass(60)).toBe(1); // nobody tells of a load
  load.requestsPerSecond = 105;
  expect(await pass(30)).toBe(1); // within a tenth
  load.requestsPerSecond = 10_000;
  expect(await pass(10)).toBe(2);
  expect(await pass(10)).toBe(4);
  expect(await pass(20)).toBe(6);
  const messages = [...world.lab.state.events.values()]
    .filter(({ spec }) => spec.reason === 'Scaled')
    .map(({ spec }) => spec.message);
  expect(messages).toContain(
    'scaled from 1 to 2 replicas: its replicas answer 10000.0 requests/s on average, and should answer 100',
  );
});

test('fewer replicas are left only when they were enough for downSeconds, and by a leader that saw it', async () => {
  const { load, pass, scaler } = await scaled({ min: 2, max: 9, cpu: 50, downSeconds: 60 }, 2);
  expect(await pass(10)).toBe(2);
  load.cpu = 2;
  expect(await pass(30)).toBe(9);
  load.cpu = 0.1;
  expect(await pass(50)).toBe(9);
  scaler.start(1);
  expect(await pass(50)).toBe(9);
  delete load.cpu;
  expect(await pass(10)).toBe(9);
  load.cpu = 0.1;
  expect(await pass(50)).toBe(9); // what was needed in between is not known
  expect(await pass(30)).toBe(2);
});

/** The first replica fails its ready check. */
function makeUnready(world: World, reason?: 'NOT_READY'): string {
  const id = world.running('web')[0]?.metadata.name ?? '';
  world.readiness = ({ metadata }) => metadata.name !== id;
  world.run(world.lab.reporting(id, 'running', { ready: false, ...(reason && { reason }) }));
  return id;
}

test('an overloaded replica that fails its ready check is measured, and gets help', async () => {
  const { load, pass, world } = await scaled({ min: 1, max: 4, cpu: 50 });
  const assignmentId = makeUnready(world, 'NOT_READY');
  const usage = new FleetUsage({
    view: world.lab.state,
    nodes: () => [],
    agents: noAgents,
    wallMs: () => 0,
  });
  usage.onReport('n1', { type: 'usage', replicas: [{ assignmentId, cpu: 1, memory: 0 }] });
  load.cpu = usage.averageOf('web', 'cpu');
  expect(await pass(10)).toBe(2);
  expect(await pass(10)).toBe(4);
});

test('no replica is added while one is starting, and none is removed while one is unready', async () => {
  const { load, pass, world } = await scaled({ min: 1, max: 4, cpu: 50, downSeconds: 0 });
  load.cpu = 1;
  expect(await pass(10)).toBe(2);
  makeUnready(world);
  load.cpu = 2;
  expect(await pass(20)).toBe(2);
  makeUnready(world, 'NOT_READY');
  load.cpu = 0;
  expect(await pass(20)).toBe(2);
  world.readiness = () => true;
  expect(await pass(20)).toBe(1);
});

test('an apply keeps the number, and people cannot change it by hand', async () => {
  const { load, pass, apply, world } = await scaled({ min: 1, max: 9, requestsPerSecond: 10 });
  load.requestsPerSecond = 40;
  expect(await pass(30)).toBe(4);
  expect(apply(1)).toMatchObject({ changes: [{ action: 'unchanged' }] });
  expect(world.lab.service('web').spec.replicas).toBe(4);
  expect(world.lab.service('web').status.revision).toBe(1);
  expect(world.run({ kind: 'service.scale', name: 'web', replicas: 2 })).toMatchObject({ code: 'CONFLICT' });
});

test.each([
  [{ memory: 40 }, { memory: 80 }, 'its replicas use 80 % of their memory on average, and should use 40 %'],
  [
    { eventLoopLagMs: 50 },
    { eventLoopLagMs: 90 },
    'the event loops of its replicas lag 90 ms on average, and may lag 50 ms',
  ],
  [
    { queue: 'mail', queueLength: 4 },
    { queueLength: 7 },
    'the queue mail has 7 message(s), and should have 4 per replica',
  ],
])('the highest need decides, and the event names its figure: %o', async (target, figure, message) => {
  const { load, pass, world } = await scaled({ min: 1, max: 9, cpu: 50, ...target });
  Object.assign(load, { cpu: 0.1 }, figure);
  expect(await pass(10)).toBe(2);
  expect([...world.lab.state.events.values()].map(({ spec }) => spec.message)).toContain(
    `scaled from 1 to 2 replicas: ${message}`,
  );
});

test('a peak that is shorter than upSeconds starts no replica', async () => {
  const { load, pass } = await scaled({ min: 1, max: 9, requestsPerSecond: 10, upSeconds: 30 });
  load.requestsPerSecond = 20;
  expect(await pass(30)).toBe(1);
  load.requestsPerSecond = 5;
  expect(await pass(10)).toBe(1);
  load.requestsPerSecond = 20;
  expect(await pass(30)).toBe(1);
  expect(await pass(10)).toBe(2);
});

test('warm replicas come on top of the need, within max', async () => {
  const { load, pass } = await scaled({ min: 0, max: 6, warm: 2, requestsPerSecond: 10, downSeconds: 0 });
  for (const [requestsPerSecond, replicas] of [
    [0, 2],
    [30, 5],
    [90, 6],
    [0, 2],
  ]) {
    load.requestsPerSecond = requestsPerSecond;
    expect(await pass(30)).toBe(replicas);
  }
});

test('the memory of warm replicas does not ask for more replicas', async () => {
  const { load, pass } = await scaled({ min: 1, max: 9, warm: 2, memory: 80 });
  load.memory = 70;
  expect(await pass(60)).toBe(3);
});

test.each([
  [{ min: 0 }, 'scale.min'],
  [{ cpu: 50, warm: 3 }, 'scale.warm'],
  [{ memory: 50 }, 'scale.memory'],
  [{ eventLoopLagMs: 50 }, 'scale.eventLoopLagMs'],
  [{ cpu: 50, queueLength: 5 }, 'scale.queueLength'],
])('%o is refused where it cannot work', (fields, place) => {
  const issues = scaleIssues({ runtime: 'container', scale: { min: 1, max: 3, ...fields } });
  expect(issues.map(({ path }) => path.join('.'))).toEqual([place]);
});
