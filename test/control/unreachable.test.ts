// The replicas that an unreachable node loses, and its return.

import { expect, test } from 'vitest';
import type { CommandResult } from '../../src/model/command.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { DataWorld, mount } from './data-world.ts';

function declare(world: DataWorld, { resourceVersion } = world.lab.node('n1').metadata): CommandResult {
  world.control.sessionClosed('n1');
  return world.run({ kind: 'node.unreachable', fence: world.lab.fence, node: 'n1', resourceVersion });
}

async function running(spec: Partial<ServiceSpec> = {}): Promise<DataWorld> {
  const world = new DataWorld();
  world.providePaths(spec);
  await world.deploy(spec);
  return world;
}

const stateOf = (world: DataWorld): string | undefined =>
  world.lab.state.assignmentsOfNode('n1')[0]?.status.state;

test.each<[string, string, Partial<ServiceSpec>]>([
  ['no data', 'lost', {}],
  ['a read-only mount', 'lost', { mounts: [{ ...mount, readOnly: true }] }],
  ['a writable mount', 'running', { mounts: [mount] }],
  ['a VOLUME of its image', 'running', { image: 'volume:1' }],
  ['a volume', 'running', { volumes: [{ volume: 'data', target: '/data' }] }],
  ['onIsolation: stop', 'running', { onIsolation: 'stop' }],
  ['restart: never', 'running', { restart: 'never' }],
  ['everyNode', 'running', { everyNode: true }],
  ['an app', 'running', { app: 'db' }],
])('a replica with %s is %s', async (_, state, spec) => {
  const world = await running(spec);
  declare(world);
  expect([world.lab.node('n1').status.state, stateOf(world)]).toEqual(['unknown', state]);
});

test.each<[Partial<ServiceSpec>, Partial<ServiceSpec>]>([
  [{ onIsolation: 'stop' }, {}],
  [{}, { onIsolation: 'stop' }],
  [{ mounts: [mount] }, {}],
])('a replica stays during a rollout from %j to %j', async (from, to) => {
  const world = await running(from);
  world.apply({ ...to, args: ['2'] });
  declare(world);
  expect(stateOf(world)).toBe('running');
});

test('a verdict about an older version of the node is refused', async () => {
  const world = await running();
  const { metadata } = world.lab.node('n1');
  world.connect('n1', { cpu: 8 });
  expect(declare(world, metadata)).toMatchObject({ code: 'STALE' });
  expect(stateOf(world)).toBe('running');
});

test('a replica that was not replaced yet continues when its node returns', async () => {
  const world = await running();
  declare(world);
  world.connect('n1');
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:1']);
  expect(world.lab.node('n1').status.returnedAt).toBeDefined();
});

test('a service is recovering until the replacement is ready', async () => {
  const world = await running({ ports: [{ name: 'http' }] });
  declare(world);
  expect(networkRow('service/db', world.lab.state)).toMatchObject({ recovering: true, replicas: [] });
  await world.settle();
  expect(networkRow('service/db', world.lab.state)).not.toHaveProperty('recovering');
});
