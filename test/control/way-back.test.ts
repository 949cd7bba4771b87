// The data from before a change of images: which replicas keep it, which nodes get it, and how an undo finds it.

import { expect, test } from 'vitest';
import { surplusOfRollouts } from '../../agent/volumes/history/retention.ts';
import { planRestore, revisionWithData } from '../../src/features/updates/control/way-back.ts';
import { appIn } from '../../src/features/updates/state/facts.ts';
import { keptDataTime } from '../../src/features/updates/state/kept-at.ts';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import { keptTransfersOf } from '../../src/features/volumes/control/kept-transfers.ts';
import { present } from '../../src/lib/assert.ts';
import { limits } from '../../src/lib/limits.ts';
import type { AssignmentReport, CommandBody } from '../../src/model/command.ts';
import { planUndo } from '../../src/model/services/undo-plan.ts';
import type { RolloutKeep } from '../../src/model/volumes/keep-schema.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { CopyWorld, mounting } from './copy-world.ts';

interface Settings {
  readonly volume?: object;
  readonly container?: object;
}

/** An app whose `db` has the volume, and whose `web` has none. The test plays the agents' part in keeping and sending data. */
class Story {
  readonly world: CopyWorld;
  /** What the tag `latest` resolves to. */
  latest = 'v1';
  readonly #settings: Settings;
  readonly #images = new Map<string, string>();
  /** By rollout: the step that began it. */
  readonly #names = new Map<string, string>();

  private constructor(world: CopyWorld, settings: Settings) {
    this.world = world;
    this.#settings = settings;
    const run = world.run.bind(world);
    world.run = (body) =>
      run(
        body.kind === 'assignment.report'
          ? { ...body, reports: body.reports.map((one) => this.#withImage(one)) }
          : body,
      );
  }

  static async begin(settings: Settings = {}): Promise<Story> {
    const story = new Story(await CopyWorld.with({ services: {} }), settings);
    await story.step('start', { web: 'latest' });
    return story;
  }

  async step(
    name: string,
    change: CommandBody | { readonly web: string; readonly level?: string },
  ): Promise<void> {
    const { world } = this;
    const { volume, container } = this.#settings;
    const before = new Set(world.rows('web').map(({ metadata }) => metadata.name));
    if ('kind' in change) world.run(change);
    else
      world.applyApp({
        services: {
          db: { image: 'db:1', ...mounting('data') },
          web: { image: `web:${change.web}`, env: { LEVEL: change.level ?? 'info' }, container },
        },
        volumes: [{ name: 'data', ...volume }],
        together: true,
      });
    await world.pass(15);
    for (const { metadata, spec } of world.rows('web'))
      if (spec.keep !== undefined && !before.has(metadata.name))
        this.#keep(name, spec.node, spec.keep, this.#images.get(metadata.name));
    await this.settle(1);
  }

  /** Lets time pass, and carries out the transfers. */
  async settle(seconds: number): Promise<void> {
    const { world } = this;
    await world.pass(seconds);
    for (const { id, from, to } of keptTransfersOf(world.facts)) {
      const entry = present(
        world.disk(from).kept.find((one) => one.id === id),
        'the sender has it',
      );
      world.disk(to).kept.push({ ...entry, isExpiring: true });
    }
    await world.pass(1);
    expect(keptTransfersOf(world.facts), 'the orders end').toEqual([]);
  }

  /** `step@node` of each entry on a connected node. */
  kept(): string[] {
    return [...this.world.states.current]
      .flatMap(([node, { kept }]) => kept.map(({ id }) => `${id}@${node}`))
      .sort();
  }

  /** The entry that an undo with data would restore, or why there is none. */
  undone(): string | undefined {
    const { facts } = this.world;
    const rows = rowsOf(facts.view);
    const app = present(appIn(rows, 'shop'), 'it runs');
    const sinceOf = (revision: number | undefined): number => {
      const plan = planUndo(app, facts.view, revision);
      return present('since' in plan ? plan.since : undefined, 'it can be undone');
    };
    const keptAt = keptDataTime(app, rows, sinceOf(revisionWithData(facts, app, sinceOf(undefined)))) ?? '';
    const restore = planRestore(facts, groupIn(facts.view, this.world.row()), keptAt);
    return typeof restore === 'object' ? `${this.#names.get(keptAt)}@${restore.request.to}` : restore;
  }

  #keep(id: string, node: string, keep: RolloutKeep, image: string | undefined): void {
    const { rollout, isExpiring, lastImage } = keep;
    if (isExpiring === true && (lastImage?.id ?? image) === image) return;
    const { name, uid } = this.world.row().metadata;
    const { kept } = this.world.disk(node);
    this.#names.set(rollout, id);
    kept.push({ name, uid, id, reason: 'rollout', time: rollout, path: '/', rollout, isExpiring });
    const { removed, expiring } = surplusOfRollouts(kept, { ...keep, uid, count: 1 });
    for (const entry of expiring) entry.isExpiring = true;
    for (const entry of removed) kept.splice(kept.indexOf(entry), 1);
  }

  #withImage(report: AssignmentReport): AssignmentReport {
    const spec = this.world.lab.state.assignments.get(report.assignmentId)?.spec;
    if (spec === undefined || report.state !== 'running') return report;
    const tag = spec.workload.image?.replace(/.*:/, '') ?? '';
    const id =
      this.#images.get(report.assignmentId) ?? spec.pin?.id ?? (tag === 'latest' ? this.latest : tag);
    this.#images.set(report.assignmentId, id);
    return { ...report, image: { id, digests: [`web@${id}`] } };
  }
}

test('it outlasts more edits than there are revisions, and the loss of its machine', async () => {
  const story = await Story.begin();
  await story.step('update', { web: 'v2' });
  expect(story.kept()).toEqual(['update@n1', 'update@n2']);
  for (let edit = 0; edit <= limits.revisionsMax; edit++)
    await story.step('edit', { web: 'v2', level: String(edit) });
  expect([story.kept(), story.undone()]).toEqual([['edit@n1', 'update@n1', 'update@n2'], 'edit@n1']);
  expect(story.world.lab.state.revisionsOf('web')).toHaveLength(limits.revisionsMax);
  story.world.kill('n1');
  await story.world.pass(30);
  expect(story.world.failOver()).toBeUndefined();
  await story.settle(20);
  expect([story.kept(), story.undone()]).toEqual([['update@n2', 'update@n3'], 'update@n2']);
});

test('the successor of a drained holder gets it, also under a new leader', async () => {
  const story = await Story.begin();
  await story.step('update', { web: 'v2' });
  story.world.run({ kind: 'node.drain', name: 'n2' });
  story.world.newTerm();
  await story.settle(20);
  expect(story.kept()).toContain('update@n3');
});

test.each([
  ['update', 1, ['n2']],
  ['update', 2, []],
  ['edit', 1, []],
])('after an %s with %d copies, the holders %j write a precopy', async (step, copies, expected) => {
  const story = await Story.begin({ volume: { copies } });
  await story.step(step, step === 'edit' ? { web: 'latest', level: 'debug' } : { web: 'v2' });
  const { world } = story;
  const [entry] = world.disk('n1').kept;
  for (const node of ['n2', 'n3'])
    world.disk(node).kept.splice(0, Infinity, { ...entry!, lacksPrecopy: true });
  await world.pass(1);
  expect(keptTransfersOf(world.facts).map(({ from, to }) => (from === to ? to : 'a transfer'))).toEqual(
    expected,
  );
});

test('once one of two holders is down, the other writes a precopy and the owner gets the data', async () => {
  const story = await Story.begin({ volume: { copies: 2 } });
  await story.step('update', { web: 'v2' });
  const { world } = story;
  const routes = (): string[] => keptTransfersOf(world.facts).map(({ from, to }) => `${from} to ${to}`);
  const [entry] = world.disk('n1').kept.splice(0);
  for (const node of ['n2', 'n3'])
    world.disk(node).kept.splice(0, Infinity, { ...entry!, lacksPrecopy: true });
  await world.pass(1);
  expect(routes()).toEqual([]);
  world.kill('n2');
  await world.pass(30);
  expect(routes()).toEqual(['n3 to n1', 'n3 to n3']);
});

test('a pull counts as a change only if it brings another image', async () => {
  const story = await Story.begin();
  const pull = { kind: 'service.restart', name: 'web', pull: true } as const;
  await story.step('same', pull);
  story.latest = 'v2';
  await story.step('other', pull);
  await story.step('edit', { web: 'latest', level: 'debug' });
  expect(story.kept()).toEqual(['edit@n1', 'other@n1', 'other@n2']);
});

test('an undo of the images keeps the data of the later version, and a restart keeps nothing', async () => {
  const story = await Story.begin();
  await story.step('update', { web: 'v2' });
  await story.step('restart', { kind: 'service.restart', name: 'web' });
  await story.step('undo', { kind: 'service.undo', name: 'web' });
  expect(story.kept()).toEqual(['undo@n1', 'undo@n2', 'update@n1', 'update@n2']);
});

test('with `pull: always`, each replica has its agent compare the images', async () => {
  const story = await Story.begin({ container: { pull: 'always' } });
  expect(story.world.rows('web')[0]?.spec.keep).toMatchObject({
    isExpiring: true,
    volumes: [{ name: 'data' }],
  });
  story.latest = 'v2';
  await story.step('restart', { kind: 'service.restart', name: 'web' });
  story.latest = 'v3';
  await story.step('stop', { kind: 'service.stop', name: 'web' });
  await story.step('start', { kind: 'service.start', name: 'web' });
  expect(story.kept()).toEqual(['restart@n1', 'restart@n2', 'start@n1', 'start@n2']);
});

test.each([
  [{ copies: 0 }, ['update@n1']],
  [{ keepBeforeRollout: 0 }, ['update@n1']],
  [{ copies: 2 }, ['update@n1', 'update@n2', 'update@n3']],
])('with %j, an entry of n1 ends up as %j', async (volume, expected) => {
  const story = await Story.begin({ volume });
  await story.step('update', { web: 'v2' });
  expect(story.kept()).toEqual(expected);
});

test.each([
  [1, ['update@n1', 'update@n2']],
  [2, ['update@n2', 'update@n3']],
])('with %i copies, large data that only holders have kept ends up as %j', async (copies, expected) => {
  const story = await Story.begin({ volume: { copies } });
  await story.step('update', { web: 'v2' });
  story.world.disk('n1').kept.length = 0;
  await story.settle(1);
  expect(story.kept()).toEqual(expected);
});
