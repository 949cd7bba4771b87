// When a service with `scale.min: 0` sleeps and wakes, with the real state, controllers and sum of the proxies' reports.

import { expect, test } from 'vitest';
import { FleetDemand } from '../../src/features/autoscaling/demand.ts';
import { Sleeper } from '../../src/features/autoscaling/scale-to-zero.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import type { Demand } from '../../src/protocol/agent/traffic.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { serviceState } from '../../src/views/model/service-state.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const nodes = ['n1', 'n2'];
const idle: Demand = { used: {}, drained: [] };
const used: Demand = { used: { web: 3 }, drained: [] };
const drained: Demand = { used: {}, drained: ['web'] };
const scale = { min: 0, max: 3, downSeconds: 60 };
const ports = [{ name: 'http' }];

async function onDemand(spec: Partial<ServiceSpec> = { scale, ports }) {
  const world = new World();
  const { lab } = world;
  world.control.start(1);
  const demand = new FleetDemand(lab.state);
  const report = (one: Demand): void => nodes.forEach((node) => demand.onReport(node, one));
  for (const node of nodes) {
    world.connect(node);
    world.run({ kind: 'node.proxy', fence: lab.fence, node, proxy: { port: 7_000 } });
  }
  report(idle);
  world.run(applying('web', { web: { replicas: 1, ...spec } }));
  await world.settle();
  let nowMs = 0;
  const queue = { length: 0 };
  const sleeper = new Sleeper({
    view: lab.state,
    demand,
    wallMs: () => lab.time,
    queueLength: () => queue.length,
    propose: async (_term, body) => ({ result: world.run(body) }),
    nowMs: () => nowMs,
    onError: (error) => world.errors.push(error),
  });
  demand.onUsed((service) => sleeper.onUsed(service));
  sleeper.start(1);
  /** Answers how many replicas are desired afterwards, and how many run. */
  const pass = async (seconds: number): Promise<readonly number[]> => {
    for (const stepMs of [0, seconds * 1_000, 0]) {
      nowMs += stepMs;
      sleeper.tick();
      await world.settle();
    }
    expect(world.errors).toEqual([]);
    return [lab.service('web').spec.replicas, world.running('web').length];
  };
  const fallAsleep = async (): Promise<void> => {
    await pass(60);
    report(drained);
    expect(await pass(0)).toEqual([0, 0]);
  };
  const events = (): string[] => [...lab.state.events.values()].map((one) => one.spec.message);
  const row = () => networkRow('service/web', lab.state);
  return { world, demand, sleeper, queue, report, pass, fallAsleep, events, row };
}

test('an unused service sleeps, and a request wakes it without waiting for a tick', async () => {
  const { world, demand, pass, fallAsleep, events, row } = await onDemand();
  expect(await pass(59)).toEqual([1, 1]);
  await fallAsleep();
  expect(world.condition('web', 'Available')).toBe('True Sleeping: it sleeps until a request arrives');
  expect(serviceState(world.lab.service('web'), []).word).toBe('sleeping');
  expect(row()).toMatchObject({ onDemand: 'asleep' });
  const { appliedIndex } = world.lab.state;
  await pass(600);
  expect(world.lab.state.appliedIndex).toBe(appliedIndex);
  demand.onReport('n2', used);
  expect(row()).toMatchObject({ onDemand: 'waking' });
  expect(await pass(600)).toEqual([1, 1]);
  expect(events()).toContain('scaled from 1 to 0 replicas: it was not used for 60 s');
  expect(events()).toContain('scaled from 0 to 1 replicas: 3 request(s) arrived on n2');
});

test('the replica stays until every proxy has drained it, and serves a request that came in between', async () => {
  const { world, demand, pass } = await onDemand();
  const before = world.running('web');
  expect(await pass(60)).toEqual([0, 1]);
  demand.onReport('n1', drained);
  expect(await pass(60)).toEqual([0, 1]);
  demand.forget('n2');
  expect(await pass(60)).toEqual([0, 1]);
  demand.onReport('n2', used);
  expect(await pass(0)).toEqual([1, 1]);
  expect(world.running('web')).toEqual(before);
});

test('idle time counts only while this leader hears from every proxy', async () => {
  const { demand, sleeper, report, pass } = await onDemand();
  demand.forget('n2');
  expect(await pass(600)).toEqual([1, 1]);
  report(idle);
  await pass(59);
  sleeper.start(1);
  expect(await pass(59)).toEqual([1, 1]);
  expect(await pass(1)).toEqual([0, 1]);
});

test('messages wake a consumer, and keep it awake', async () => {
  const { queue, pass, events } = await onDemand({ scale: { ...scale, queue: 'mail' }, ports: [] });
  expect(await pass(60)).toEqual([0, 0]);
  queue.length = 2;
  expect(await pass(600)).toEqual([1, 1]);
  expect(events()).toContain('scaled from 0 to 1 replicas: the queue mail has 2 message(s)');
});

test('a new revision wakes the service, which stays awake if the revision fails', async () => {
  const { world, pass, fallAsleep, row } = await onDemand();
  await fallAsleep();
  expect(world.run(applying('web', { web: { scale, ports } }))).toMatchObject({
    changes: [{ action: 'unchanged' }],
  });
  world.crashes = () => true;
  world.run(applying('web', { web: { scale, ports, args: ['broken'] } }));
  expect(await pass(600)).toEqual([1, 0]);
  expect(world.condition('web', 'Progressing')).toMatch(/^False/);
  expect(row()).not.toHaveProperty('onDemand');
});

test('an undo to a revision without scale leaves a replica', async () => {
  const { world, pass, fallAsleep } = await onDemand({ ports });
  world.run(applying('web', { web: { scale, ports, args: ['second'] } }));
  await world.settle();
  await fallAsleep();
  world.run({ kind: 'service.undo', name: 'web' });
  expect(await pass(0)).toEqual([1, 1]);
});

test('a sleeping service satisfies dependsOn, and a stopped one is not woken', async () => {
  const { world, report, pass, fallAsleep, row } = await onDemand();
  await fallAsleep();
  world.run(applying('shop', { shop: { replicas: 1, dependsOn: ['web'] } }));
  await world.settle();
  expect(world.running('shop')).toHaveLength(1);
  world.run({ kind: 'service.stop', name: 'web' });
  report(used);
  expect(await pass(1)).toEqual([0, 0]);
  expect(row()).not.toHaveProperty('onDemand');
});
