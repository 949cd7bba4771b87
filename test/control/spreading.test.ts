// Replicas are spread again when a node returns.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const placement = { labels: {}, strategy: 'spread' } as const;
const zones: Readonly<Record<string, string>> = { a: 'east', b: 'east', c: 'west' };

class Fleet extends World {
  /** The node of each replica of `web` that was created after the power cut. */
  readonly moves: string[] = [];

  /** Only `up` have booted, and run all replicas. From then on, `web` must stay available, with at most one extra replica. */
  static async afterPowerCut(web: Partial<ServiceSpec> = {}, { up = ['a'] } = {}): Promise<Fleet> {
    const fleet = new Fleet();
    fleet.control.start(1);
    fleet.boot('a', 'b', 'c');
    fleet.newTerm(up);
    await fleet.pass(15);
    fleet.run(applying('web', { web: { replicas: 3, ...web } }));
    await fleet.pass(5);
    fleet.onChanges = (changes) => {
      for (const { before, after } of changes)
        if (before === undefined && after?.kind === 'Assignment') fleet.moves.push(after.spec.node);
      const { ready, desired } = fleet.lab.service('web').status;
      expect(ready).toBe(desired);
      expect(fleet.lab.state.assignments.size).toBeLessThanOrEqual(desired + 1);
    };
    return fleet;
  }

  boot(...nodes: readonly string[]): void {
    for (const node of nodes) this.connect(node, { labels: { zone: zones[node] ?? '' } });
  }

  /** Each entry takes a further second. */
  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await this.tick(1_000);
      while (await this.commit());
      for (const node of this.control.liveNodes) this.agent(node);
    }
    expect(this.errors).toEqual([]);
  }

  get layout(): string {
    return this.running('web')
      .map(({ spec }) => spec.node)
      .sort()
      .join('');
  }

  get spread(): string | undefined {
    return this.condition('web', 'Spread');
  }
}

test('after a staggered boot, each node gets a replica two minutes after its return, also from a new leader', async () => {
  const fleet = await Fleet.afterPowerCut();
  expect([fleet.layout, fleet.spread]).toEqual(['aaa', undefined]);
  fleet.boot('b');
  await fleet.pass(60);
  expect(fleet.spread).toContain('False Pending: 3 of 3 replicas share a');
  fleet.newTerm(['a']);
  fleet.boot('b', 'c');
  await fleet.pass(50);
  expect(fleet.moves).toEqual([]);
  await fleet.pass(30);
  expect(fleet.layout).toBe('aab');
  expect(fleet.spread).toContain('2 of 3 replicas share a');
  await fleet.pass(60);
  expect(fleet.layout).toBe('abc');
  expect(fleet.spread).toMatch(/^True/);
  const { appliedIndex } = fleet.lab.state;
  await fleet.pass(300);
  expect(fleet.lab.state.appliedIndex).toBe(appliedIndex);
});

test('any number of replicas ends evenly spread, whenever nodes return and leaders change', () =>
  fc.assert(
    fc.asyncProperty(
      fc.integer({ min: 2, max: 9 }),
      fc.nat(200),
      fc.nat(200),
      async (replicas, gap, term) => {
        const fleet = await Fleet.afterPowerCut({ replicas });
        fleet.boot('b');
        await fleet.pass(gap);
        fleet.boot('c');
        await fleet.pass(term);
        fleet.newTerm(['a', 'b', 'c']);
        await fleet.pass(250);
        const counts = ['a', 'b', 'c'].map((node) => fleet.processesOf(node).size);
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
        expect(fleet.moves.length).toBeLessThanOrEqual(replicas);
      },
    ),
    { numRuns: 8 },
  ));

test.each<[string, Partial<World>]>([
  [
    'cannot start',
    { nodeFault: ({ spec }) => (spec.node === 'b' ? { reason: 'SPAWN_FAILED', message: '' } : undefined) },
  ],
  ['crashes', { crashes: ({ spec }) => spec.node === 'b' }],
  ['never becomes ready', { readiness: ({ spec }) => spec.node !== 'b' }],
])('a node on which the replica %s is tried once for each return', async (_, fault) => {
  const fleet = Object.assign(await Fleet.afterPowerCut(), fault);
  fleet.boot('b', 'c');
  await fleet.pass(500);
  fleet.newTerm(['a', 'b', 'c']);
  await fleet.pass(500);
  expect([fleet.layout, fleet.moves]).toEqual(['aac', ['b', 'c']]);
  expect(fleet.spread).toContain('a move to b failed');
  expect(fleet.condition('web', 'Progressing')).toContain('True Complete');
  await fleet.losePower('b', 15_000);
  await fleet.pass(130);
  expect(fleet.moves).toEqual(['b', 'c', 'b']);
});

test('a node that keeps going down gets nothing', async () => {
  const fleet = await Fleet.afterPowerCut();
  for (let boots = 0; boots < 3; boots += 1) {
    await fleet.losePower('b', 15_000);
    await fleet.pass(90);
  }
  expect(fleet.moves).toEqual([]);
});

test('nothing moves while a replica is unready, or to a cordoned node', async () => {
  const fleet = await Fleet.afterPowerCut();
  fleet.onChanges = () => {};
  fleet.readiness = ({ spec }) => spec.index > 0;
  fleet.boot('b', 'c');
  fleet.run({ kind: 'node.schedule', name: 'b', schedulable: false });
  await fleet.pass(200);
  expect(fleet.layout).toBe('aaa');
  fleet.readiness = () => true;
  await fleet.pass(60);
  expect(fleet.layout).toBe('aac');
  fleet.run({ kind: 'node.schedule', name: 'b', schedulable: true });
  await fleet.pass(60);
  expect(fleet.layout).toBe('abc');
});

test('a later move by a user is not undone', async () => {
  const fleet = await Fleet.afterPowerCut({ replicas: 2 });
  fleet.boot('b');
  await fleet.pass(200);
  fleet.run({ kind: 'service.move', name: 'web', index: 1, node: 'a' });
  await fleet.pass(200);
  expect(fleet.moves).toEqual(['b', 'a']);
});

test('the values of `spreadBy` stay balanced', async () => {
  const web = { replicas: 6, placement: { ...placement, spreadBy: 'zone' } };
  const fleet = await Fleet.afterPowerCut(web, { up: ['a', 'c'] });
  fleet.boot('b');
  await fleet.pass(200);
  expect(fleet.layout).toBe('aabccc');
});

test.each<[Partial<ServiceSpec>, string]>([
  [{ placement: { ...placement, rebalance: false } }, 'orion rebalance'],
  [{ rollout: { strategy: 'recreate' } }, 'orion restart web'],
  [{ rollout: { surge: 0, unavailable: 1 } }, 'orion restart web'],
])('replicas stay, and a warning names the command: %j', async (web, command) => {
  const fleet = await Fleet.afterPowerCut(web);
  fleet.boot('b');
  await fleet.pass(200);
  expect(fleet.moves).toEqual([]);
  expect(fleet.spread).toContain(command);
});

test.each<Partial<ServiceSpec>>([
  { restart: 'never' },
  { app: 'web' },
  { mounts: [{ source: '/srv/web', target: '/data' }] },
  { placement: { ...placement, strategy: 'binpack' } },
])('replicas stay without a warning: %j', async (web) => {
  const fleet = await Fleet.afterPowerCut(web);
  fleet.boot('b');
  await fleet.pass(200);
  expect([fleet.layout, fleet.spread]).toEqual(['aaa', undefined]);
});
