// The data that is kept for a new image outside of a volume's group: of a job, or of a service without `together`.

import { expect, test } from 'vitest';
import { OtherGroupKeeper } from '../../src/features/volumes/other-groups.ts';
import { present } from '../../src/lib/assert.ts';
import type { Assignment, Volume } from '../../src/model/objects.ts';
import type { RolloutKeep } from '../../src/model/volumes/keep-schema.ts';
import type { KeepProgress } from '../../src/protocol/agent/keeping.ts';
import { keepWarnings } from '../../src/server/api/resources/keep-warnings.ts';
import type { Agents } from '../../src/server/dispatcher/agents.ts';
import { CopyWorld, mounting } from './copy-world.ts';

type App = Parameters<CopyWorld['applyApp']>[0];

/** Its replicas report their image's name as its id. */
async function worldWith(app: App): Promise<CopyWorld> {
  const world = await CopyWorld.with({ services: {} });
  const run = world.run.bind(world);
  world.run = (body) => {
    if (body.kind !== 'assignment.report') return run(body);
    const reports = body.reports.map((report) => {
      const id = world.lab.state.assignments.get(report.assignmentId)?.spec.workload.image;
      const startedAt = new Date(world.lab.time).toISOString();
      return id === undefined || report.state !== 'running'
        ? report
        : { startedAt, ...report, image: { id, digests: [] } };
    });
    return run({ ...body, reports });
  };
  world.applyApp(app);
  await world.pass(15);
  return world;
}

const shop = (web: object, db: object = {}): App => ({
  services: { db: { image: 'db:1', ...mounting('data'), ...db }, web: { image: 'web:1', ...web } },
});

const newestOf = (world: CopyWorld, service: string): Assignment =>
  present(
    world
      .rows(service)
      .toSorted((a, b) => a.metadata.createdAt.localeCompare(b.metadata.createdAt))
      .at(-1),
    'it is placed',
  );

/** Plays the agent of `replica`. Returns the orders that owners get, and the last response. */
async function request(
  world: CopyWorld,
  { metadata, spec }: Assignment,
  from = spec.node,
  rollout = spec.keep?.rollout ?? '',
) {
  const orders: (RolloutKeep & { readonly node: string })[] = [];
  const responses: KeepProgress[] = [];
  const agents = {
    call: async (node: string, _call: unknown, { keep }: { keep: RolloutKeep }) => (
      orders.push({ ...keep, node }),
      {}
    ),
    send: (_node: string, message: KeepProgress) => responses.push(message) > 0,
  } as unknown as Agents;
  const asked = { assignmentId: metadata.name, rollout, stage: 'final' } as const;
  await new OtherGroupKeeper(world.facts, agents).onRequest(from, asked);
  return { orders, response: responses.at(-1) };
}

test('a new image of a service without volumes has the owner keep the database, under any leader', async () => {
  const world = await worldWith(shop({}));
  expect(newestOf(world, 'web').spec.keep).toBeUndefined();
  world.applyApp(shop({ env: { LEVEL: 'debug' } }));
  await world.pass(15);
  expect(newestOf(world, 'web').spec.keep?.isNewImage).toBeUndefined();
  world.applyApp(shop({ image: 'web:2' }));
  world.run({ kind: 'node.schedule', name: world.row().status.node ?? '', schedulable: false });
  await world.pass(2);
  const web = newestOf(world, 'web');
  const { time } = present(world.lab.state.revisionsOf('web').at(-1), 'it has a revision');
  expect(web.spec.keep).toMatchObject({ volumes: [], isNewImage: true, hasOtherGroups: true });
  world.newTerm();
  expect(await request(world, web)).toMatchObject({ orders: [], response: { isDone: false } });
  await world.pass(1);
  expect(await request(world, web)).toMatchObject({
    orders: [{ node: world.row().status.node, volumes: [{ name: 'data' }], rollout: time, isExpiring: true }],
    response: { isDone: true },
  });
  const { orders } = await request(world, web, web.spec.node, '2099-01-01T00:00:00.000Z');
  expect(orders).toMatchObject([{ rollout: time }]);
  expect(await request(world, web, 'another')).toEqual({ orders: [], response: undefined });
});

test('the new image waits while the node of the database is lost, and goes on after the failover', async () => {
  const apart = { replicas: 3 };
  const world = await worldWith(shop(apart));
  world.kill(world.row().status.node ?? '');
  world.applyApp(shop({ ...apart, image: 'web:2' }));
  await world.pass(30);
  const web = newestOf(world, 'web');
  expect(await request(world, web)).toMatchObject({
    orders: [],
    response: { isDone: false, unavailable: ['data'] },
  });
  expect(world.failOver()).toBeUndefined();
  await world.pass(5);
  expect((await request(world, web)).orders).toMatchObject([{ node: world.row().status.node }]);
});

test('a keepBeforeRollout that a user has written counts the data from before the image of another group', async () => {
  const volumes = [{ name: 'data', keepBeforeRollout: 3 }];
  const world = await worldWith({ ...shop({}), volumes });
  world.applyApp({ ...shop({ image: 'web:2' }), volumes });
  await world.pass(2);
  const { orders, response } = await request(world, newestOf(world, 'web'));
  expect([orders.map(({ isExpiring }) => isExpiring), response?.isDone]).toEqual([[undefined], true]);
});

test('an edit of the database in the same apply is counted, and never taken for a mere edit', async () => {
  const world = await worldWith(shop({}));
  world.applyApp(shop({ image: 'web:2' }, { env: { LEVEL: 'debug' } }));
  await world.pass(15);
  const { orders } = await request(world, newestOf(world, 'web'));
  expect(orders.map(({ isExpiring, isNewImage }) => [isExpiring, isNewImage])).toEqual([[undefined, true]]);
  world.applyApp(shop({ image: 'web:2' }, { env: { LEVEL: 'info' } }));
  await world.pass(15);
  expect(newestOf(world, 'db').spec.keep?.edits).not.toContain(orders[0]?.rollout);
});

test.each([
  ['mounts the volume', mounting('data'), { volumes: [{ name: 'data' }] }],
  ['mounts nothing', {}, { volumes: [], hasOtherGroups: true }],
])('a job that %s keeps the data before its first run with another image', async (_, fields, expected) => {
  const app = (image: string): App => ({ ...shop({}), jobs: { migrate: { image, ...fields } } });
  const world = await worldWith(app('migrate:1'));
  const keepOfRun = async (): Promise<RolloutKeep | undefined> => {
    world.run({ kind: 'job.run', name: 'migrate' });
    await world.pass(3);
    const { metadata, spec } = newestOf(world, 'job/migrate');
    world.run({ kind: 'run.cancel', name: spec.workload.run?.name ?? metadata.name });
    await world.pass(3);
    return spec.keep;
  };
  expect(await keepOfRun()).toBeUndefined();
  world.applyApp(app('migrate:2'));
  expect(await keepOfRun()).toMatchObject({ ...expected, isExpiring: true, isNewImage: true });
  // Its agent compares the images, since the tag may move.
  const later = await keepOfRun();
  expect([later?.isNewImage, later?.lastImage?.id]).toEqual([undefined, 'migrate:2']);
});

test('a job with the image of a service shares the entry of its rollout', async () => {
  const app = (image: string): App => ({ ...shop({ image }), jobs: { cron: { image } }, together: true });
  const world = await worldWith(app('web:1'));
  world.crashes = ({ spec }) => spec.service === 'web' && spec.workload.image === 'web:2';
  world.applyApp(app('web:2'));
  await world.pass(2);
  world.run({ kind: 'job.run', name: 'cron' });
  await world.pass(2);
  const rollout = world.lab.state.revisionsOf('web').at(-1)?.time;
  expect(newestOf(world, 'job/cron').spec.keep).toMatchObject({ rollout, volumes: [{ name: 'data' }] });
});

test('an apply warns of the full copy of a large volume, but only with a new image and without a holder', async () => {
  const world = await worldWith(shop({}));
  const warningsAfter = (web: object, live: Partial<Volume['status']>): readonly string[] => {
    world.applyApp(shop(web));
    const { state } = world.lab;
    return keepWarnings(state, state.appliedIndex, (volume) => ({
      ...volume,
      status: { ...volume.status, ...live },
    }));
  };
  const large = { sizeBytes: 100 * 2 ** 30 };
  expect(warningsAfter({ env: { LEVEL: 'debug' } }, large)).toEqual([]);
  expect(warningsAfter({ image: 'web:2' }, { sizeBytes: 2 ** 30 })).toEqual([]);
  expect(warningsAfter({ image: 'web:3' }, { ...world.status(), ...large })).toEqual([]);
  expect(warningsAfter({ image: 'web:4' }, large)).toEqual([
    expect.stringContaining('data has 100 GiB and no copy'),
  ]);
});
