// Whatever happens, an app is never on two nodes (app-world.ts checks each entry), and it runs once a node fits.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { unreachable } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { nodeOfApp } from '../../src/model/scheduling/app.ts';
import { isTrial } from '../../src/model/services/replica.ts';
import { applyingApp, AppWorld } from './app-world.ts';
import { mount, nodes } from './data-world.ts';
import { drained } from './world.ts';

const kinds = [
  ...(['lose', 'partition', 'connect', 'drain', 'cordon', 'uncordon', 'leader'] as const),
  ...(['apply', 'separate', 'scale', 'move', 'unbind', 'run', 'rival'] as const),
  ...(['commit', 'commit', 'commit', 'agent', 'agent', 'finish', 'replay', 'stray', 'stray'] as const),
  ...(['progress', 'progress', 'progress', 'progress', 'advance', 'advance', 'connect', 'uncordon'] as const),
];

const stepArbitrary = fc.record({
  kind: fc.constantFrom(...kinds),
  node: fc.constantFrom(...nodes),
  number: fc.nat(99),
});

type Step = typeof stepArbitrary extends fc.Arbitrary<infer T> ? T : never;

class Story {
  readonly world: AppWorld;
  /** Commands of the controllers so far. */
  readonly #past: CommandBody[] = [];
  readonly #hasData: boolean;

  constructor(hasData: boolean) {
    this.world = new AppWorld();
    this.#hasData = hasData;
  }

  apply(version: number, together = true): void {
    const resources = { cpu: 0.5 };
    const services = {
      db: { resources, args: [String(version % 2)], mounts: this.#hasData ? [mount] : [] },
      migrate: { restart: 'never', dependsOn: ['db'], args: [String(version % 3)] },
      web: { resources, replicas: 2, dependsOn: ['migrate'], args: [String(version)] },
      cache: { resources },
    };
    this.world.run(applyingApp(services, { together, jobs: { backup: { dependsOn: ['db'] } } }));
  }

  async #commit(): Promise<boolean> {
    this.#past.push(...this.world.proposals.slice(0, 1).map(({ body }) => body));
    return this.world.commit();
  }

  /** One round of controllers and agents. */
  async #progress(): Promise<void> {
    const { world } = this;
    await world.tick();
    while (await this.#commit());
    for (const node of world.control.liveNodes) world.agent(node);
  }

  /** The same, after the step has succeeded if it runs. */
  advance(): Promise<void> {
    this.world.end('migrate');
    return this.#progress();
  }

  async take({ kind, node, number }: Step): Promise<unknown> {
    const { world } = this;
    const { fence } = world.lab;
    switch (kind) {
      case 'lose':
      case 'partition': {
        if (kind === 'lose') world.processesOf(node).clear();
        world.control.sessionClosed(node);
        const { resourceVersion } = world.lab.node(node).metadata;
        return world.run({
          kind: 'node.state',
          fence,
          node,
          resourceVersion,
          state: 'down',
          reason: 'Silent',
        });
      }
      case 'connect':
        return world.connect(node);
      case 'drain':
        return world.run({
          kind: 'node.drain',
          name: node,
          deadlineSeconds: number % 2 === 0 ? undefined : 1,
        });
      case 'cordon':
      case 'uncordon':
        return world.run({ kind: 'node.schedule', name: node, schedulable: kind === 'uncordon' });
      case 'leader':
        return world.newTerm([...world.control.liveNodes]);
      case 'apply':
        return this.apply(number);
      case 'separate':
        return this.apply(number, false);
      case 'scale':
        return world.run({ kind: 'service.scale', name: 'web', replicas: number % 4 });
      case 'move':
        return world.run({ kind: 'service.move', name: 'web', index: 0, node });
      case 'unbind':
        return world.run({ kind: 'service.unbind', name: 'db', node: number % 2 === 0 ? node : undefined });
      case 'run':
        return world.run({ kind: 'job.run', name: 'backup' });
      case 'rival':
        return world.apply(
          { priority: number % 2, replicas: 1 + ((number % 3) % 2), resources: { cpu: 3, memory: 0 } },
          'rival',
        );
      case 'commit':
        return this.#commit();
      case 'agent':
        return world.control.liveNodes.has(node) && world.agent(node);
      case 'finish':
        return world.end(number % 2 === 0 ? 'migrate' : 'job/backup');
      case 'progress':
        return this.#progress();
      case 'advance':
        return this.advance();
      case 'stray':
        // A reconciler that knows the current spec of its service, but not the node of the app.
        return ['cache', 'web'].map((name) => world.run(world.lab.creation(name, 0, node)));
      case 'replay': {
        // An outdated plan, with a valid fence and perhaps another node.
        const body = this.#past[number % this.#past.length];
        const isPlacing =
          body?.kind === 'assignment.create' || body?.kind === 'run.place' || body?.kind === 'app.place';
        if (body?.kind === 'assignment.createSome')
          return world.run({ ...body, fence, replicas: body.replicas.map(({ index }) => ({ index, node })) });
        return isPlacing && world.run({ ...body, fence, node });
      }
      default:
        return unreachable(kind);
    }
  }

  /** All nodes are usable again, and every program that ends by itself does so. */
  async heal(): Promise<void> {
    const { world } = this;
    for (const name of nodes) {
      if (!world.control.liveNodes.has(name)) world.connect(name);
      world.run({ kind: 'node.schedule', name, schedulable: true });
    }
    if (this.#hasData) world.run({ kind: 'service.delete', name: 'rival' }); // it may have taken the only permitted node
    this.apply(100);
    world.run({ kind: 'service.restart', name: 'migrate' }); // its result may be unknown
    await world.settle();
    while (world.running('migrate').length + world.running('job/backup').length > 0) {
      world.end('job/backup');
      await world.exit('migrate');
    }
  }
}

test('an app is never split, and runs in the end, under node losses, drains, rollouts and outdated commands', async () => {
  const property = fc.asyncProperty(
    fc.boolean(),
    fc.nat(12),
    fc.array(stepArbitrary, { maxLength: 80, size: 'max' }),
    async (hasData, headStart, steps) => {
      const story = new Story(hasData);
      const { world } = story;
      story.apply(0);
      for (let round = 0; round < headStart; round += 1) await story.advance();
      for (const step of steps) {
        await drained();
        await story.take(step);
      }
      await story.heal();
      const node = nodeOfApp({ members: world.lab.state.membersOf('shop') });
      expect(world.where()).toEqual(['cache', 'db', 'web', 'web'].map((name) => `${name}@${node}`));
      expect(world.condition('web', 'Progressing')).toMatch(/^True Complete/);
      expect([...world.lab.state.assignments.values()].filter(isTrial)).toEqual([]);
    },
  );
  await fc.assert(property, { numRuns: 30 });
});
