// Holds on apps. test/fuzz/holds.test.ts has all crossings of holds and actions, of which each seed picks a part here.

import { describe, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { diagnose, diagnoseJob } from '../../src/views/explain/diagnosis.ts';
import { problemsOf } from '../../src/views/model/problems.ts';
import { World } from '../../src/views/model/world.ts';
import { freshSeed } from '../seed.ts';
import { asDeveloper, secure } from '../state/roles.ts';
import { applyingApp, type Members } from './app-world.ts';
import { mount } from './data-world.ts';
import { circumstances, crossings, expectCrossing } from './hold-crossing.ts';
import {
  beginUndo,
  crashVersion2,
  holdsIn,
  operation,
  runningShop,
  shop,
  shownHold,
  until,
  untilStep,
} from './hold-world.ts';
import { digestOf, UpdateWorld, versionOf } from './update-world.ts';

/** It shares no factor with the number of actions, so that each action and each step is among the picked ones. */
const pickEvery = 7;

describe('a crossing', () => {
  const picked = crossings.filter((_, at) => (at + freshSeed) % pickEvery === 0);
  const cases = picked.map(
    (one, at) => [one.title, circumstances[at % circumstances.length] ?? 'alone', one] as const,
  );
  test.each(cases)('%s, %s', (_title, circumstance, one) => expectCrossing(one, circumstance));
});

const cordon: CommandBody = { kind: 'node.schedule', name: 'n1', schedulable: false };

test('an update that a recovered volume interrupts names that cause', async () => {
  const world = await runningShop();
  world.start();
  await untilStep(world, 'update', 'preparing');
  const { metadata, status } = present(world.lab.state.table('volume').get('data'), 'the volume exists');
  const directory = { uid: metadata.uid, epoch: status.epoch };
  const volume = { name: 'data', ...directory };
  world.lab.run({ kind: 'volume.adopt', fence: world.lab.fence, volume, node: 'n2', directory });
  expect(world.lab.service('web').status.update?.run?.interruption).toMatch(/data was recovered/);
});

function objectsOf({ lab: { state, time } }: UpdateWorld): Parameters<typeof diagnoseJob>[1] {
  return {
    services: [...state.services.values()],
    jobs: [...state.table('job').values()],
    runs: [...state.table('run').values()],
    nodes: [...state.nodes.values()],
    assignments: [...state.assignments.values()],
    volumes: [...state.table('volume').values()],
    wallMs: time,
  };
}

describe('on a cordoned node', () => {
  const jobs = { cron: { image: 'db:1' } };

  test.each<[string, Members, object]>([
    ['a volume and a job', shop(), { jobs }],
    ['a directory', { ...shop(), db: { image: 'db:1', mounts: [mount] } }, { together: false }],
    ['no data', { web: { image: 'web:1', replicas: 2 } }, { together: false }],
    ['no data, on one node', { web: { image: 'web:1' } }, { jobs }],
  ])(
    'an app with %s is updated where it runs, and the cordon then holds again',
    async (_case, services, options) => {
      const world = await UpdateWorld.running(services, options);
      const before = world.where();
      for (const name of ['n1', 'n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
      world.start(2, { skipsTrial: true });
      expect([await world.finish(), world.where()]).toEqual(['updated', before]);
      world.run({ kind: 'app.stop', name: 'shop' });
      await world.pass(3);
      world.run({ kind: 'app.start', name: 'shop' });
      await world.pass(3);
      expect(world.running('web')).toEqual([]);
    },
  );

  test('a service with a directory is updated while its node is drained', async () => {
    const world = await UpdateWorld.running(
      { web: { image: 'web:1', mounts: [mount] } },
      { together: false },
    );
    world.readiness = ({ metadata }) => world.lab.time - Date.parse(metadata.createdAt) > 20_000;
    await world.pass(30);
    world.run({ kind: 'node.drain', name: 'n1' });
    world.start(2, { skipsTrial: true });
    expect([await world.finish(), world.where()]).toEqual(['updated', ['web@n1']]);
  });

  test('an update that has failed does not exempt its app from a later drain', async () => {
    const world = await UpdateWorld.running({ web: { image: 'web:1', mounts: [mount] } });
    crashVersion2(world);
    world.start(2, { skipsTrial: true });
    expect(await world.finish()).toBe('failed');
    for (const command of [{ kind: 'node.drain', name: 'n1' } as const, cordon]) {
      world.run(command);
      expect(world.lab.service('web').status.resumesOn).toBeUndefined();
    }
  });

  test.each<[string, object]>([
    ['an app with a job', { jobs }],
    ['separate services', { together: false }],
  ])('a start of %s goes on next to the data, and the cordon then holds', async (_case, options) => {
    const world = await UpdateWorld.running(shop(), options);
    const restart = async (...meanwhile: readonly CommandBody[]): Promise<number> => {
      world.run({ kind: 'app.stop', name: 'shop' });
      await world.pass(3);
      for (const command of [{ kind: 'app.start', name: 'shop' } as const, ...meanwhile]) world.run(command);
      await world.pass(10);
      return world.running('db').length;
    };
    expect([await restart(cordon), await restart()]).toEqual([1, 0]);
  });

  test('an app that was only unready for a moment is not exempt afterwards', async () => {
    const world = await UpdateWorld.running(shop());
    const replica = present(world.running('db')[0], 'it runs');
    const report = (ready: boolean): CommandBody =>
      world.lab.reporting(replica.metadata.name, 'running', { ready, data: world.data(replica) });
    const exempt = (): unknown => world.lab.service('web').status.resumesOn;
    for (const command of [report(false), cordon]) world.run(command);
    expect(exempt()).toEqual(['n1']);
    world.run(report(true));
    await world.pass(5);
    expect(exempt()).toBeUndefined();
  });

  test('a drain that begins in an update says that it waits, and then moves the app', async () => {
    const world = await runningShop();
    world.start();
    world.run({ kind: 'node.drain', name: 'n1' });
    await untilStep(world, 'update', 'keeping');
    expect(world.drain()).toMatch(/^Waiting: .*volume data: it waits for the update of the app shop/);
    expect([await world.finish(), world.where(), world.versions()]).toEqual([
      'updated',
      ['db@n2', 'web@n2'],
      [2],
    ]);
  });
});

test('an update does not stop an app that could not start again', async () => {
  const world = await UpdateWorld.running({
    ...shop({ dependsOn: ['db', 'cache'] }),
    cache: { image: 'db:1' },
  });
  world.run({ kind: 'service.stop', name: 'cache' });
  await world.pass(3);
  const before = world.running('web');
  world.start(2, { skipsTrial: true });
  expect([await world.finish(), world.running('web')]).toEqual(['unchanged', before]);
  expect(world.update().result?.message).toMatch(/web could not start again.*`orion start cache`/);
});

test.each([true, false])(
  'no other service takes the capacity of a suspended app (together: %s)',
  async (together) => {
    const large = { resources: { cpu: 3 }, placement: { labels: { size: 'large' } } };
    const world = await UpdateWorld.running({ web: { image: 'web:1', ...large } }, { together });
    world.connect('n1', { labels: { size: 'large' } });
    await world.pass(5);
    world.run(applyingApp({ greedy: { image: 'db:1', ...large } }, { name: 'second' }));
    world.start(2, { skipsTrial: true });
    expect([await world.finish(), world.versions(), world.running('greedy')]).toEqual(['updated', [2], []]);
  },
);

describe('an apply during an undo', () => {
  test.each<[string, object]>([
    ['a variable', { env: { A: '1' } }],
    ['a health check, which needs no revision', { health: { ready: { http: '/up' } } }],
  ])('keeps its change of %s, on the earlier image and data', async (_case, change) => {
    const world = await runningShop();
    await beginUndo(world);
    await untilStep(world, 'undo', 'restoring');
    world.run(applyingApp(shop(change)));
    expect([await world.finish(), world.versions(), world.schema]).toEqual(['undone', [1], 1]);
    expect(world.lab.service('web').spec).toMatchObject(change);
    expect(world.run(applyingApp(shop(change)))).not.toMatchObject({
      changes: expect.arrayContaining([expect.objectContaining({ action: 'updated' })]),
    });
  });

  test('does not keep the settings that the undo takes back', async () => {
    const world = await runningShop();
    const revision = world.lab.state.revisionsOf('web').at(-1)?.index ?? 0;
    world.start();
    await world.finish();
    world.run(applyingApp(shop({ env: { BAD: '1' } })));
    await world.pass(10);
    expect(world.run({ kind: 'update.undo', id: 'undo', name: 'shop', revision }).kind).toBe('done');
    world.run(applyingApp(shop({ env: { BAD: '1', A: '1' } })));
    expect([await world.finish(), world.lab.service('web').spec.env]).toEqual(['undone', { A: '1' }]);
  });

  /** The app has had `first`, an update, and then `second`. Their undo has stopped it. */
  async function undoing(first: object, second: object): Promise<UpdateWorld> {
    const world = await runningShop(shop(first));
    const revision = world.lab.state.revisionsOf('web').at(-1)?.index ?? 0;
    world.start(2, { skipsTrial: true });
    await world.finish();
    world.run(applyingApp(shop(second)));
    await world.pass(20);
    expect(world.run({ kind: 'update.undo', id: 'undo', name: 'shop', revision }).kind).toBe('done');
    await untilStep(world, 'undo', 'restoring');
    return world;
  }

  async function expectDropped(world: UpdateWorld, cause: string): Promise<void> {
    expect([await world.finish(), world.versions(), world.schema]).toEqual(['undone', [1], 1]);
    expect(world.update().result?.message).toContain(
      `the change of web during the undo was not applied, because ${cause}`,
    );
    expect(world.events()).toContain('EditNotApplied');
  }

  test('is reported as not applied if it refers to a port that the undo takes back', async () => {
    const ports = [
      { name: 'http', target: 80, publish: 8080 },
      { name: 'admin', target: 81 },
    ];
    const world = await undoing({}, { ports });
    world.run(applyingApp(shop({ ports, health: { ready: { tcp: 'admin' } } })));
    await expectDropped(world, 'it was checked together with fields that the undo has taken back');
    expect(world.lab.service('web').spec.health).toMatchObject({ ready: { http: '/' } });
  });

  test('by a developer does not get the privileges of the earlier revision', async () => {
    const world = await undoing({ container: { privileged: true } }, {});
    secure('locked', world.lab);
    expect(asDeveloper(world.lab, applyingApp(shop({ env: { A: '1' } })))).toBe('OK');
    await expectDropped(world, 'a developer made it');
    expect(world.lab.service('web').spec.env).toEqual({});
  });

  test('that names the earlier tag gets the digest that goes with the data', async () => {
    const world = await runningShop();
    const { index: revision = 0, image } = world.lab.state.revisionsOf('web').at(-1) ?? {};
    world.start(2, { tag: '2' });
    await world.finish();
    expect(world.run({ kind: 'update.undo', id: 'undo', name: 'shop', revision }).kind).toBe('done');
    for (const tag of ['web:3', 'web:1']) world.run(applyingApp(shop({ image: tag })));
    await untilStep(world, 'undo', 'starting');
    expect(world.lab.state.revisionsOf('web').at(-1)?.image?.id).toBe(present(image, 'it was pinned').id);
  });

  test('starts a new service only afterwards, and with the earlier image', async () => {
    const world = await runningShop();
    await beginUndo(world);
    await untilStep(world, 'undo', 'stopping');
    world.run(applyingApp({ ...shop(), worker: { image: 'web:1' } }));
    const isEarly = (): boolean => world.update().run?.step !== 'starting' && world.rows('worker').length > 0;
    expect(await world.finish(() => expect(isEarly()).toBe(false))).toBe('undone');
    expect([world.versions(), world.versions('worker')]).toEqual([[1], [1]]);
  });
});

test('an undo whose earlier image cannot be fetched leaves the app running on its data', async () => {
  const world = await runningShop();
  await beginUndo(world);
  const before = world.running('web');
  world.responders['images.prefetch'] = ({ replica }: { replica: Assigned }) =>
    versionOf(replica) === 1 ? { error: 'it is gone' } : {};
  expect([await world.finish(), world.running('web'), world.volume().epoch]).toEqual([
    'unchanged',
    before,
    1,
  ]);
  expect(world.update().result?.message).toBe(
    'nothing was changed: n1 could not fetch the image of web: it is gone',
  );
});

test.each([
  ['web:1', digestOf(2), 'unchanged'],
  ['web:1', digestOf(1), 'undone'],
  ['web:1', undefined, 'undone'],
])('an undo to data on which %s (%s) has run is %s', async (image, digest, outcome) => {
  const world = await runningShop();
  await beginUndo(world);
  const before = world.running('web');
  world.keptVersion = { name: 'web', image, digest, files: '', values: '' };
  expect(await world.finish()).toBe(outcome);
  if (outcome === 'undone') return;
  expect([world.running('web'), world.volume().epoch]).toEqual([before, 1]);
  expect(world.update().result?.message).toMatch(/new version of web has already run on the data that n1/);
});

test('an undo also refuses such data if it turns up after the stop', async () => {
  const world = await runningShop();
  await beginUndo(world);
  while (world.update().run?.step !== 'stopping') await world.pass(1);
  world.keptVersion = { name: 'web', image: 'web:1', digest: digestOf(2), files: '', values: '' };
  expect([await world.finish(), world.versions(), world.volume().epoch]).toEqual(['unchanged', [2], 1]);
});

describe('a hold that makes no progress ends', () => {
  test.each([
    ['preparing', 'updates.try', 36],
    ['keeping', 'updates.keep', 2],
  ] as const)('an update in the step %s, as `why` has said', async (step, request, hours) => {
    const world = await runningShop();
    world.responders[request] = () => new Promise(() => {});
    world.start();
    await untilStep(world, 'update', step);
    await world.pass(3);
    const { notes } = diagnose(world.lab.service('web'), { ...objectsOf(world), events: [] });
    expect(notes[0]).toContain(`it gives up after ${hours} h in this step`);
    world.now += hours * 3_600_000;
    for (const node of world.control.liveNodes) world.control.heartbeat(node);
    expect([await world.finish(), world.versions()]).toEqual(['unchanged', [1]]);
    expect(world.update().result?.message).toContain(`took more than ${hours} h`);
  });
});

test('a stop during an undo stays, and a start waits for it', async () => {
  const world = await runningShop();
  await beginUndo(world);
  await untilStep(world, 'undo', 'stopping');
  expect(world.lab.service('web').spec.stopped).toBeUndefined();
  world.run({ kind: 'app.stop', name: 'shop' });
  world.run({ kind: 'service.start', name: 'db' });
  expect([await world.finish(), world.where(), world.schema]).toEqual(['undone', ['db@n1'], 1]);
});

test('deleting an app in any step of its update leaves nothing running', async () => {
  for (const step of ['preparing', 'stopping', 'keeping', 'starting'] as const) {
    const world = await runningShop();
    world.start();
    await untilStep(world, 'update', step);
    expect(world.run({ kind: 'app.delete', name: 'shop' }).kind).toBe('applied');
    await world.pass(3);
    expect([step, world.where(), holdsIn(world)]).toEqual([step, [], []]);
  }
});

test('a failed rollout does not revert by itself while its update is judged', async () => {
  const world = await runningShop(shop({ rollout: { onFailure: 'revert' } }));
  crashVersion2(world);
  world.start();
  expect(await world.finish()).toBe('reverted');
  expect(world.lab.state.revisionsOf('web').filter(({ reverts }) => reverts !== undefined)).toEqual([]);
});

describe('the jobs of a stopped app', () => {
  const jobs = { cron: { image: 'db:1', schedule: '* * * * *', retries: 1 }, manual: { image: 'db:1' } };

  async function stopped(): Promise<UpdateWorld> {
    const world = await UpdateWorld.running(shop(), { jobs });
    await until(world, 'the schedule should start a run', () => world.running('job/cron').length > 0);
    world.run({ kind: 'app.stop', name: 'shop' });
    await world.pass(3);
    return world;
  }

  test('end, and get neither runs nor retries, also after an apply and under a new leader', async () => {
    const world = await stopped();
    world.run(applyingApp(shop(), { jobs: { ...jobs, cron: { ...jobs.cron, env: { A: '1' } } } }));
    world.changeLeader();
    await world.pass(3);
    const entries = world.lab.log.length;
    await world.pass(600, 20_000);
    expect([world.where(), world.lab.state.runsOf('cron').length]).toEqual([[], 1]);
    expect(world.lab.log).toHaveLength(entries);
    const job = present(world.lab.state.table('job').get('cron'), 'it exists');
    expect(diagnoseJob(job, objectsOf(world))).toMatchObject({
      state: 'stopped',
      cause: expect.stringContaining('`orion start app/shop`'),
    });
  });

  test.each([
    [0, ['cancelled'], 'cancelled'],
    [1, ['cancelled', 'pending'], 'pending'],
  ])(
    'do not fail, and with %d retries have the attempts %j after a start',
    async (retries, attempts, state) => {
      const world = await UpdateWorld.running(shop(), { jobs: { manual: { image: 'db:1', retries } } });
      world.run({ kind: 'job.run', name: 'manual' });
      await world.pass(3);
      const id = present(world.running('job/manual')[0], 'it runs').metadata.name;
      const startedAt = new Date(world.lab.time).toISOString();
      world.run(world.lab.reporting(id, 'running', { startedAt }));
      world.run({ kind: 'app.stop', name: 'shop' });
      world.run(world.lab.reporting(id, 'exited', { reason: 'STOPPED', startedAt }));
      await world.pass(3);
      world.run({ kind: 'app.start', name: 'shop' });
      await world.pass(15);
      const { status } = present(world.lab.state.runsOf('manual')[0], 'it has a run');
      expect([status.history.map((one) => one.state), status.state, status.attempts]).toEqual([
        attempts,
        state,
        1,
      ]);
    },
  );

  test('need attention after a partial start, if they would run by themselves', async () => {
    const world = await stopped();
    const attention = (): readonly boolean[] =>
      [...world.lab.state.table('job').values()].map(
        (one) => diagnoseJob(one, objectsOf(world)).needsAttention,
      );
    expect(attention()).toEqual([false, false]);
    world.run({ kind: 'service.start', name: 'db' });
    await world.pass(3);
    expect(attention()).toEqual([true, false]);
    const shown = new World();
    shown.reset([...objectsOf(world).services, ...objectsOf(world).jobs], 0);
    expect(problemsOf(shown, world.lab.time).filter(({ ref }) => ref.kind === 'Job')).toMatchObject([
      { ref: { name: 'cron' }, state: [{ text: 'stopped' }] },
    ]);
    expect(world.lab.state.runsOf('cron')[0]?.status.message).toContain('of which only a part runs again');
  });

  test('include one that is added later', async () => {
    const world = await stopped();
    world.run(applyingApp(shop(), { jobs: { ...jobs, added: jobs.cron } }));
    await world.pass(200, 20_000);
    expect(world.lab.state.runsOf('added')).toEqual([]);
  });

  test('still run on request', async () => {
    const world = await stopped();
    world.run({ kind: 'job.run', name: 'manual' });
    await world.pass(3);
    expect(world.where()).toEqual(['job/manual@n1']);
  });

  test.each<[string, CommandBody[]]>([
    ['the app', [{ kind: 'app.start', name: 'shop' }]],
    [
      'the deletion of its last stopped service',
      [
        { kind: 'service.start', name: 'db' },
        { kind: 'service.delete', name: 'web' },
      ],
    ],
    ['its last service', ['db', 'web'].map((name) => ({ kind: 'service.start', name }))],
  ])('start with %s, and have missed no ticks', async (_case, commands) => {
    const world = await stopped();
    await world.pass(600, 20_000);
    for (const command of commands) {
      expect(world.running('job/cron')).toEqual([]);
      world.run(command);
      await world.pass(3);
    }
    await until(world, 'the job should run', () => world.running('job/cron').length > 0);
    expect(world.lab.state.table('job').get('cron')?.status).toMatchObject({
      nextTick: expect.any(String),
      missedCount: 0,
    });
  });
});

test('a service that a move has stopped waits for it, and is not called down', async () => {
  const world = await runningShop();
  world.run(operation('move', 'move'));
  await untilStep(world, 'move', 'finishing');
  for (const name of ['db', 'web'])
    expect(diagnose(world.lab.service(name), { ...objectsOf(world), events: [] })).toMatchObject({
      state: 'waiting',
      cause: 'it waits for the move of the volume data',
      notes: expect.arrayContaining([
        expect.stringContaining('it gives up after 60 s without progress, or 5 min in this step'),
      ]),
    });
});

test('the hold is named with its step, and with what it waits for', async () => {
  const world = await runningShop();
  const texts = new Set<string | undefined>();
  await beginUndo(world);
  expect(shownHold(world)).toBe('the undo of the app shop is fetching the earlier images');
  await untilStep(world, 'undo', 'stopping');
  expect(diagnose(world.lab.service('web'), { ...objectsOf(world), events: [] })).toMatchObject({
    state: 'updating',
    notes: expect.arrayContaining([
      expect.stringMatching(/^the undo .* is stopping the app.*; it gives up after \d+ min in this step$/),
    ]),
  });
  world.readiness = () => false;
  await untilStep(world, 'undo', 'restoring').then(() => texts.add(shownHold(world)));
  await until(
    world,
    'it should start',
    () => world.running('db').length > 0,
    () => texts.add(shownHold(world)),
  );
  texts.add(shownHold(world));
  world.readiness = () => undefined;
  await world.finish();
  world.run(operation('move', 'move'));
  texts.add(shownHold(world));
  world.kill('n2');
  await until(
    world,
    'the move should fail',
    () => holdsIn(world).length === 0,
    () => texts.add(shownHold(world)),
  );
  expect([...texts]).toEqual(
    expect.arrayContaining([
      'the undo of the app shop is restoring its data, and waits for the restore of the volume data',
      expect.stringMatching(
        /^the undo of the app shop is starting the earlier images, and waits for .*web to become ready$/,
      ),
      'the move of the volume data is copying the data while the app runs',
      'the move of the volume data is copying the data while the app runs, and waits for n2, which does not respond',
    ]),
  );
});
