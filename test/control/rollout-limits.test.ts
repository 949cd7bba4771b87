// Rollouts in any order of applies, scales, failures, lost nodes and leaders: they keep their limits, and end with what was asked for.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type RolloutAction, rolloutActions } from '../../src/model/command.ts';
import type { Assignment, ServiceSpec } from '../../src/model/objects.ts';
import { applying } from '../state/lab.ts';
import { stopsBelowLimit } from './limits.ts';
import { drained, World } from './world.ts';

const nodes = ['node1', 'node2', 'node3'] as const;

/** What replicas of a version do. */
type Version = 'good' | 'better' | 'crashing' | 'deaf';

type Event =
  | { readonly kind: 'apply'; readonly replicas: number; readonly version: Version }
  | { readonly kind: 'scale'; readonly replicas: number }
  | { readonly kind: 'ask'; readonly action: RolloutAction }
  | { readonly kind: 'restart' | 'commit' | 'tick' | 'wait' | 'newTerm' | 'unready' }
  | { readonly kind: 'agent' | 'reconnect' | 'lose'; readonly node: string };

const node = fc.constantFrom(...nodes);
const replicas = fc.nat(4);
const version = fc.constantFrom<Version>('good', 'better', 'crashing', 'deaf');
const event: fc.Arbitrary<Event> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('apply'), replicas, version }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('scale'), replicas }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('ask'), action: fc.constantFrom(...rolloutActions) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('restart', 'newTerm', 'unready') }) },
  { weight: 16, arbitrary: fc.record({ kind: fc.constantFrom('commit', 'commit', 'tick', 'wait') }) },
  { weight: 12, arbitrary: fc.record({ kind: fc.constant('agent'), node }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('reconnect', 'lose'), node }) },
);

type Rollout = NonNullable<ServiceSpec['rollout']>;

const rolling: fc.Arbitrary<Rollout> = fc
  .record({
    surge: fc.nat(2),
    unavailable: fc.nat(2),
    healthySeconds: fc.nat(3),
    deadlineSeconds: fc.constant(5),
    onFailure: fc.constantFrom('revert', 'stop'),
    canary: fc.option(fc.record({ replicas: fc.integer({ min: 1, max: 2 }), seconds: fc.constant(4) }), {
      nil: undefined,
    }),
  })
  .filter(({ surge, unavailable }) => surge + unavailable > 0);

const recreate: Rollout = {
  strategy: 'recreate',
  healthySeconds: 1,
  deadlineSeconds: 5,
  onFailure: 'revert',
};

const versionOf = ({ spec }: Assignment): string => spec.workload.args[0] ?? '';

class Story {
  readonly world = new World();
  readonly #rollout: Rollout;
  /** Replicas whose check fails for a while, though their version is good. */
  readonly #unready = new Set<string>();

  constructor(rollout: Rollout) {
    this.#rollout = rollout;
    const { world } = this;
    world.crashes = (row) => versionOf(row) === 'crashing';
    world.readiness = (row) => versionOf(row) !== 'deaf' && !this.#unready.has(row.metadata.name);
    world.control.start(1);
    for (const name of nodes) world.connect(name);
    this.apply(2, 'good');
  }

  apply(count: number, name: Version): void {
    const spec = {
      replicas: count,
      args: [name],
      health: { ready: { command: ['true'] } },
      rollout: this.#rollout,
    };
    this.world.run(applying('shop', { web: spec }));
  }

  async happen(event: Event): Promise<void> {
    const { world } = this;
    switch (event.kind) {
      case 'apply':
        this.apply(event.replicas, event.version);
        break;
      case 'scale':
        world.run({ kind: 'service.scale', name: 'web', replicas: event.replicas });
        break;
      case 'ask':
        world.run({ kind: 'service.rollout', name: 'web', action: event.action });
        break;
      case 'restart':
        world.run({ kind: 'service.restart', name: 'web' });
        break;
      case 'commit':
        await world.commit();
        break;
      case 'tick':
        await world.tick(300);
        break;
      case 'wait':
        await world.tick(1_500);
        break;
      case 'newTerm':
        world.newTerm(nodes);
        break;
      case 'unready':
        for (const row of world.running('web').slice(0, 1)) this.#unready.add(row.metadata.name);
        break;
      case 'agent':
        if (world.control.liveNodes.has(event.node)) world.agent(event.node);
        break;
      case 'reconnect':
        world.control.sessionClosed(event.node);
        world.connect(event.node);
        break;
      default:
        await world.losePower(event.node, 17_000); // its replicas are given up meanwhile
    }
    await drained();
  }

  /** Whatever was wrong for a while is over, and everything has time to end. */
  async end(): Promise<void> {
    this.#unready.clear();
    this.world.run({ kind: 'service.rollout', name: 'web', action: 'resume' });
    for (const name of nodes) this.world.connect(name);
    for (let round = 0; round < 3; round += 1) await this.world.settle();
  }

  /** Ready replicas that are asked to stop although their index is needed to keep `unavailable`. */
  stopsBelowLimit(): string[] {
    const { proposals, lab } = this.world;
    const service = lab.service('web');
    const { metadata } = service;
    const stopping = new Set(
      proposals.flatMap(({ body, term }) =>
        body.kind === 'assignment.stop' && term === lab.term && body.generation === metadata.generation
          ? [body.assignmentId]
          : [],
      ),
    );
    const unavailable = this.#rollout.unavailable ?? 0;
    return stopsBelowLimit(service, stopping, { view: lab.state, unavailable });
  }
}

const events = fc.array(event, { minLength: 10, maxLength: 60 });

test('a rollout never stops a ready replica that it needs to keep its limits', async () => {
  await fc.assert(
    fc.asyncProperty(rolling, events, async (rollout, happenings) => {
      const story = new Story(rollout);
      await story.world.settle();
      for (const happening of happenings) {
        const known = new Set(story.world.proposals);
        await story.happen(happening);
        const isNew = story.world.proposals.some((one) => !known.has(one));
        if (isNew) expect(story.stopsBelowLimit()).toEqual([]);
      }
    }),
    { numRuns: 100 },
  );
});

test('two versions of a service that is recreated never run at once, nor two copies of a replica', async () => {
  await fc.assert(
    fc.asyncProperty(events, async (happenings) => {
      const story = new Story(recreate);
      await story.world.settle();
      for (const happening of happenings) {
        await story.happen(happening);
        const running = story.world.running('web');
        expect(new Set(running.map(versionOf)).size).toBeLessThan(2);
        expect(new Set(running.map(({ spec }) => spec.index)).size).toBe(running.length);
      }
    }),
    { numRuns: 100 },
  );
});

test('from any story, what is asked for runs, or the rollout says that it failed; then nothing is written', async () => {
  await fc.assert(
    fc.asyncProperty(fc.oneof(rolling, fc.constant(recreate)), events, async (rollout, happenings) => {
      const story = new Story(rollout);
      const { world } = story;
      for (const happening of happenings) await story.happen(happening);
      await story.end();
      const { spec, status } = world.lab.service('web');
      const isGood = ['good', 'better'].includes(spec.args[0] ?? '');
      const indexes = Array.from({ length: spec.replicas }, (_, index) => index);
      const running = (): unknown[] =>
        world
          .running('web')
          .map(({ spec: own }) => [own.index, own.revision] as const)
          .toSorted(([a], [b]) => a - b);
      if (isGood) expect(running()).toEqual(indexes.map((index) => [index, status.revision]));
      // A version that was complete without a replica is rolled out: it is no matter of the rollout that it fails later.
      else if (world.lab.state.revisionsOf('web').at(-1)?.result !== 'complete')
        expect(world.condition('web', 'Progressing')).toMatch(/^False /);
      const { appliedIndex } = world.lab.state;
      await world.settle();
      expect(world.lab.state.appliedIndex).toBe(appliedIndex);

      story.apply(3, 'better');
      await story.end();
      const { revision } = world.lab.service('web').status;
      expect(running()).toEqual([0, 1, 2].map((index) => [index, revision]));
      expect(world.condition('web', 'Progressing')).toMatch(/^True Complete/);
      expect(world.lab.state.assignments.size).toBe(3);
      expect(world.errors).toEqual([]);
    }),
    { numRuns: 100 },
  );
});
