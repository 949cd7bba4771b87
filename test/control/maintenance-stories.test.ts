// Random maintenance of nodes, with rollouts, lost nodes and leader changes in between: in the end everything runs where it may.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying } from '../state/lab.ts';
import { drained, World } from './world.ts';

const nodes = ['a', 'b', 'c'] as const;

type Event =
  | {
      readonly kind: 'drain' | 'cordon' | 'uncordon' | 'shutdown' | 'reconnect' | 'lose' | 'agent';
      readonly node: string;
    }
  | { readonly kind: 'scale'; readonly replicas: number }
  | { readonly kind: 'restart' | 'crash' | 'commit' | 'tick' | 'newTerm' };

const node = fc.constantFrom(...nodes);
const event: fc.Arbitrary<Event> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constantFrom('drain', 'drain', 'cordon', 'uncordon', 'shutdown', 'reconnect', 'lose'),
      node,
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('scale'), replicas: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('restart', 'crash', 'newTerm') }) },
  { weight: 10, arbitrary: fc.record({ kind: fc.constantFrom('commit', 'commit', 'tick') }) },
  { weight: 8, arbitrary: fc.record({ kind: fc.constant('agent'), node }) },
);

async function happen(world: World, event: Event): Promise<void> {
  switch (event.kind) {
    case 'drain':
      world.run({ kind: 'node.drain', name: event.node });
      break;
    case 'cordon':
    case 'uncordon':
      world.run({ kind: 'node.schedule', name: event.node, schedulable: event.kind === 'uncordon' });
      break;
    case 'shutdown': {
      const { fence } = world.lab;
      world.run({ kind: 'node.evict', fence, node: event.node, cause: 'shutdown' });
      break;
    }
    case 'reconnect':
      world.control.sessionClosed(event.node);
      world.connect(event.node);
      break;
    case 'lose':
      await world.losePower(event.node, 12_000); // it is given up meanwhile
      break;
    case 'agent':
      if (world.control.liveNodes.has(event.node)) world.agent(event.node);
      break;
    case 'scale':
      world.run({ kind: 'service.scale', name: 'web', replicas: event.replicas });
      break;
    case 'restart':
      world.run({ kind: 'service.restart', name: 'web' });
      break;
    case 'crash': {
      const { replicas, rollout, placement } = world.lab.service('web').spec;
      const failing = { onFailure: 'revert', deadlineSeconds: 5, healthySeconds: 0, ...rollout } as const;
      world.run(applying('shop', { web: { replicas, placement, args: ['crashing'], rollout: failing } }));
      break;
    }
    case 'newTerm':
      world.newTerm(nodes);
      break;
    case 'commit':
      await world.commit();
      break;
    default:
      await world.tick(300);
  }
  await drained();
}

test.each<[string, Partial<ServiceSpec>]>([
  ['plain', {}],
  ['apart', { placement: { labels: {}, strategy: 'spread', apart: true } }],
  ['recreated', { rollout: { strategy: 'recreate' } }],
])(
  'after any maintenance, replicas of a %s service run once each, and on drained nodes only for want of others',
  async (_what, spec) => {
    await fc.assert(
      fc.asyncProperty(fc.array(event, { minLength: 10, maxLength: 50 }), async (events) => {
        const world = new World();
        world.crashes = (row) => row.spec.workload.args[0] === 'crashing';
        world.control.start(1);
        for (const name of nodes) world.connect(name);
        world.run(applying('shop', { web: { replicas: 2, ...spec } }));
        await world.settle();
        for (const one of events) {
          await happen(world, one);
          if (spec.rollout === undefined) continue;
          const indexes = world.running('web').map((row) => row.spec.index);
          expect(new Set(indexes).size).toBe(indexes.length);
        }
        const { replicas } = world.lab.service('web').spec;
        if (world.lab.service('web').spec.args.length > 0) {
          world.run(applying('shop', { web: { replicas, ...spec } }));
        }
        for (const name of nodes) world.connect(name); // those that had shut down, too
        for (let round = 0; round < 3; round += 1) await world.settle();

        const isOpen = (name: string): boolean => world.lab.node(name).spec.schedulable !== false;
        const rows = [...world.lab.state.assignments.values()];
        const running = world.running('web');
        expect(rows.filter((row) => row.spec.successor ?? row.spec.replaces)).toEqual([]);
        // Of two rollouts that found no node, both may have left a replica.
        const copies = running.map((row) => `${row.spec.index} of revision ${row.spec.revision}`);
        expect(new Set(copies).size).toBe(copies.length);
        if (nodes.some(isOpen) && spec.placement === undefined) {
          expect(running.length).toBe(replicas);
          expect(running.filter((row) => world.lab.node(row.spec.node).spec.drain !== undefined)).toEqual([]);
        }
        if (nodes.every(isOpen))
          expect(running.length).toBe(spec.placement ? Math.min(3, replicas) : replicas);
        const { appliedIndex } = world.lab.state;
        await world.settle();
        expect(world.lab.state.appliedIndex).toBe(appliedIndex);
        expect(world.errors).toEqual([]);
      }),
      { numRuns: 40 },
    );
  },
);
