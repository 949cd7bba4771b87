// Services run only where the agent supports what they use: agents of different builds share a cluster.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { whyOf } from '../../src/views/explain/why.ts';
import { namesAt, type Release } from '../releases.ts';
import { applying } from '../state/lab.ts';
import { like } from '../wording.ts';
import { World } from './world.ts';

const checked: Partial<ServiceSpec> = {
  health: { ready: { tcp: 'http' } },
};

/** pi-1 with an agent of this build, pi-2 with one of `release`. */
function worldWith(release: Release): World {
  const world = new World();
  world.lab.raiseLevel(3);
  world.control.start(1);
  world.connect('pi-1');
  world.connect('pi-2', { capabilities: namesAt(release) });
  return world;
}

test('a service with health checks avoids a node whose agent is too old; one without does not', async () => {
  const world = worldWith(1);
  world.run(applying('shop', { web: { replicas: 2, ...checked }, plain: { replicas: 2 } }));
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@pi-1', '1@pi-1']);
  expect(world.replicas('plain')).toContain('0@pi-2');
});

test('each field asks for the capability of its release, and `why` names the agent to upgrade', async () => {
  const world = worldWith(2);
  world.run(applying('shop', { web: { replicas: 1, ...checked, devices: [{ source: '/dev/ttyUSB0' }] } }));
  const { services, nodes } = world.lab.state;
  const why = whyOf('web', {
    services: [...services.values()],
    jobs: [],
    nodes: [...nodes.values()],
    assignments: [],
    events: [],
    wallMs: 0,
  });
  const verdicts = why?.nodes.map(({ filters }) => filters.find(({ filter }) => filter === 'agent')?.detail);
  expect(verdicts).toEqual(['supports health, devices', like('upgrade … pi-2 … support devices')]);
});

test('once the agent is upgraded, its node takes such services', async () => {
  const world = worldWith(1);
  world.run(applying('shop', { web: { replicas: 2, placement: apart, ...checked } }));
  await world.settle();
  expect(world.condition('web', 'Placed')).toContain('1 node(s) have an agent too old for health');
  world.connect('pi-2');
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@pi-1', '1@pi-2']);
});

const apart = { labels: {}, strategy: 'spread', apart: true } as const;
