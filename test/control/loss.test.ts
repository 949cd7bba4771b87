// What the loss of a node would mean, without losing it.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import type { PlannedReplica } from '../../src/protocol/api/dry-run.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

async function worldOf(services: Readonly<Record<string, Partial<ServiceSpec>>>): Promise<World> {
  const world = new World();
  world.control.start(1);
  for (const node of ['a', 'b']) world.connect(node);
  for (const [name, spec] of Object.entries(services)) {
    world.run(applying(name, { [name]: spec }));
    await world.settle();
  }
  return world;
}

function without(world: World, node: string): readonly PlannedReplica[] {
  const before = world.lab.state.hash();
  const steps = planLoss(world.lab.state, node, { liveNodes: undefined, wallMs: world.lab.time });
  for (;;) {
    const step = steps.next();
    if (step.done !== true) continue;
    expect(world.lab.state.hash()).toBe(before);
    return step.value;
  }
}

const cpu = (cores: number): Partial<ServiceSpec> => ({ resources: { cpu: cores, memory: 0 } });

test('each replica of the node is placed among what the others run, or has a reason', async () => {
  const world = await worldOf({ web: { replicas: 4, ...cpu(1.5) }, log: { everyNode: true, replicas: 0 } });
  expect(without(world, 'a')).toEqual([
    { service: 'web', index: 0, node: null, reason: '1 node(s) lack cpu' },
    { service: 'web', index: 2, node: null, reason: '1 node(s) lack cpu' },
  ]);
  world.connect('c');
  expect(without(world, 'a').map(({ node }) => node)).toEqual(['c', 'c']);
});

test('what makes room for a higher priority is placed after it', async () => {
  const world = await worldOf({ web: { priority: 1, ...cpu(3) }, batch: cpu(2) });
  expect(world.replicas('web')).toEqual(['0@a']);
  expect(without(world, 'a')).toEqual([
    { service: 'web', index: 0, node: 'b' },
    { service: 'batch', index: 0, node: null, reason: '1 node(s) lack cpu' },
  ]);
  expect(without(world, 'b')).toEqual([
    { service: 'batch', index: 0, node: null, reason: '1 node(s) lack cpu' },
  ]);
});
