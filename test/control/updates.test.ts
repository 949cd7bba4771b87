// The steps of updates, on the real state. test/apps/updates.test.ts has them with a real registry, engine and data.

import { describe, expect, test } from 'vitest';
import { findUpdates } from '../../src/features/alerts/find-updates.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { repositoryBodySchema } from '../../src/features/git/schema.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { listUpdates } from '../../src/model/services/updates.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { applyingApp, appText, type Members } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { mount } from './data-world.ts';
import { ableAgent, synchronous } from './mirror-world.ts';
import { digestOf, UpdateWorld, versionOf } from './update-world.ts';

const shop = (web: object = {}, db: object = {}): Members => ({
  db: { image: 'db:1', ...mounting('data'), ...db },
  web: {
    image: 'web:1',
    dependsOn: ['db'],
    ports: [{ name: 'http', target: 80, publish: 8080 }],
    health: { ready: { http: '/' } },
    ...web,
  },
});

function crashes(
  world: UpdateWorld,
  isBroken = ({ spec }: Parameters<UpdateWorld['crashes']>[0]) => versionOf(spec) === 2,
) {
  world.nodeFault = (one) => (isBroken(one) ? { reason: 'CRASH_LOOP', message: 'no such table' } : undefined);
}

const undo = (world: UpdateWorld) =>
  world.run({
    kind: 'update.undo',
    id: 'undo',
    name: 'shop',
    revision: world.lab.state.revisionsOf('web')[0]?.index ?? 0,
  });

const noticesOf = (world: UpdateWorld): string[] =>
  [...findUpdates({ view: world.lab.state, nowMs: world.lab.time } as unknown as Facts)].map(
    ({ alert }) => alert,
  );

test('an update fetches and tries the images, stops the app, keeps its data, and can be undone with it', async () => {
  const world = await UpdateWorld.running(shop());
  expect(world.start().kind).toBe('done');
  expect(world.start(3)).toMatchObject({ code: 'CONFLICT' });
  expect(await world.finish()).toBe('updated');
  expect(world.calls).toEqual(['images.prefetch', 'updates.try', 'updates.draft', 'updates.keep']);
  expect([world.versions(), world.versions('db'), world.schema]).toEqual([[2], [1], 2]);
  expect(world.running('web')[0]?.spec.keep).toBeUndefined();
  expect(noticesOf(world)).toEqual(['update-done']);
  expect(undo(world).kind).toBe('done');
  expect(await world.finish()).toBe('undone');
  expect([world.versions(), world.schema]).toEqual([[1], 1]);
  expect(world.events()).toEqual(expect.arrayContaining(['Updated', 'UpdateUndone']));
});

test.each([{}, { container: { pull: 'always' } }])(
  'with %j, the control of a trial is the image that runs',
  async (web) => {
    const world = await UpdateWorld.running(shop(web));
    let tried: readonly TrialService[] = [];
    world.responders['updates.try'] = ({ services }: { services: TrialService[] }) => {
      tried = services;
      return { obstacle: 'the running version does not work' };
    };
    world.start();
    expect([await world.finish(), world.update().rejected]).toEqual(['unchanged', undefined]);
    expect(tried.map(({ running, service }) => [running?.pin?.id, service.pin?.id])).toEqual([
      [undefined, 'id-1'],
      ['id-1', digestOf(2)],
    ]);
    const live = ['db', 'web'].map((name) => world.running(name)[0]?.spec.workload);
    expect(tried.map(({ running, service }) => (running ?? service).workload)).toEqual(live);
  },
);

test.each([
  ['updates.try', { failure: 'no such table' }, 'rejected', /failed the trial.*no such table/],
  [
    'updates.try',
    { obstacle: 'too little memory' },
    'unchanged',
    /cannot be tried .on n1, too little memory.*--no-trial/,
  ],
  ['updates.try', undefined, 'unchanged', /does not respond/],
  ['images.prefetch', { error: 'not found' }, 'unchanged', /n1 could not fetch/],
])('after %s gives %j, the app has never stopped', async (request, response, outcome, message) => {
  const world = await UpdateWorld.running(shop());
  const before = world.running('web');
  world.responders[request] = () => response;
  world.start();
  expect(await world.finish()).toBe(outcome);
  expect(world.update().result?.message).toMatch(message);
  expect(world.running('web')).toEqual(before);
  expect(noticesOf(world)).toEqual(['update-failed']);
});

test.each([
  [2, 'updated'],
  [3, 'unchanged'],
])('after %i failed copies for the trial, the app is %s', async (failures, outcome) => {
  const world = await UpdateWorld.copied(shop(), { name: 'data' });
  const ids = new Set<string>();
  world.taskError = (id) => ([...ids.add(id)].indexOf(id) < failures ? 'the pause took too long' : undefined);
  world.responders['updates.try'] = (_body, node) =>
    node === world.volume().node ? { obstacle: 'it is too large' } : {};
  world.start();
  expect(await world.finish()).toBe(outcome);
});

test('a large volume without the space for its copy ends the update before the app stops', async () => {
  const world = await UpdateWorld.running(shop());
  const before = world.running('web');
  world.responders['updates.draft'] = () => ({ error: 'it is too large' });
  world.start();
  expect([await world.finish(), world.running('web')]).toEqual(['unchanged', before]);
});

test('data that cannot be kept ends the update, and the app runs again as it was', async () => {
  const world = await UpdateWorld.running(shop());
  world.responders['updates.keep'] = () => ({ error: 'the disk is full' });
  world.start();
  expect(await world.finish()).toBe('unchanged');
  expect([world.versions(), world.versions('db')]).toEqual([[1], [1]]);
});

test('a version that fails before it serves is replaced by the earlier images and data', async () => {
  const world = await UpdateWorld.running(shop());
  crashes(world);
  world.start(2, { skipsTrial: true });
  expect(await world.finish()).toBe('reverted');
  expect(world.calls).not.toContain('updates.try');
  expect([world.versions(), world.schema, world.volume().epoch]).toEqual([[1], 1, 2]);
});

describe('after a failure', () => {
  const running = (services: Members): Promise<UpdateWorld> => UpdateWorld.running(services);
  const reachable = (name: string, target: number): object => ({ name, target, publish: target });

  test.each<[string, object, RegExp]>([
    ['other apps can reach its database', { ports: [reachable('sql', 5432)] }, /db has served again/],
    [
      'it has data in a directory',
      { mounts: [mount, { volume: 'data', target: '/more' }] },
      /not in a volume/,
    ],
  ])('if %s, a failure neither restores the data nor reverts the image', async (_case, db, why) => {
    const world = await running(shop({}, db));
    crashes(world);
    world.start();
    expect(await world.finish()).toBe('failed');
    expect(world.update().result?.message).toMatch(why);
    await world.pass(400);
    expect([world.versions(), world.schema, world.volume().epoch]).toEqual([[], 2, 1]);
    expect(undo(world).kind).toBe('done');
    expect(await world.finish()).toBe('undone');
    expect([world.versions(), world.schema]).toEqual([[1], 1]);
  });

  test.each<[string, object, CommandBody | undefined]>([
    ['has no volume', { mounts: [mount] }, undefined],
    ['is restarted', { ports: [reachable('sql', 5432)] }, { kind: 'service.restart', name: 'web' }],
  ])(
    'an app that %s does not revert to the image from before its failed update',
    async (_case, db, command) => {
      const world = await running(shop({}, db));
      crashes(world);
      world.start();
      expect(await world.finish()).toBe('failed');
      if (command !== undefined) expect(world.run(command).kind).toBe('object');
      await world.pass(400);
      expect([world.versions(), world.schema]).toEqual([[], 2]);
    },
  );

  test('a replica that serves while a failed update stops the app keeps its data from being restored', async () => {
    const db = { ports: [reachable('sql', 5432)], health: { ready: { http: '/' } } };
    const world = await running(shop({}, db));
    world.start();
    while (world.update().run?.step !== 'keeping') await world.pass(1);
    world.readiness = () => false;
    await world.pass(5);
    const [{ id = '' } = {}, [replica]] = [world.update().run, world.running('db')];
    world.run({
      kind: 'update.fail',
      fence: { term: world.lab.term },
      id,
      step: 'starting',
      message: 'late',
    });
    expect(world.update().run).toMatchObject({ step: 'stopping', isUndo: true });
    world.run(world.lab.reporting(replica?.metadata.name ?? '', 'running', { ready: true }));
    expect([await world.finish(), world.volume().epoch]).toEqual(['failed', 1]);
    expect(world.update().result?.message).toMatch(/stays because db has served again/);
  });

  test('an updated app that is not ready gets no client at its published port, also while it is stopped', async () => {
    const world = await running(
      shop({}, { ports: [reachable('sql', 5432)], health: { ready: { http: '/' } } }),
    );
    const row = () => networkRow('service/db', world.lab.state);
    world.start();
    while (world.update().run?.step !== 'keeping') await world.pass(1);
    world.readiness = () => false;
    await world.pass(5);
    expect([world.running('db').length, row()]).toMatchObject([1, { waitsForReady: true, replicas: [] }]);
    const { id = '' } = world.update().run ?? {};
    world.run({
      kind: 'update.fail',
      fence: { term: world.lab.term },
      id,
      step: 'starting',
      message: 'late',
    });
    expect(row()).toMatchObject({ waitsForReady: true, replicas: [] });
    while (world.update().run?.step !== 'starting') await world.pass(1);
    await world.pass(5);
    expect(row()).toMatchObject({ unready: { index: 0 } });
  });

  test('the data from before a failed update outlasts the next one', async () => {
    const world = await running(shop({ ports: [reachable('http', 8080)] }));
    const before = world.lab.state.revisionsOf('web').at(-1)?.time;
    world.nodeFault = ({ spec }) =>
      spec.service === 'other' && world.schema === 2
        ? { reason: 'CRASH_LOOP', message: 'too new' }
        : undefined;
    world.run(
      applyingApp({
        ...shop({ ports: [reachable('http', 8080)] }),
        other: { image: 'db:1', dependsOn: ['web'] },
      }),
    );
    await world.pass(10);
    world.start();
    expect([await world.finish(), world.versions()]).toEqual(['failed', [2]]);
    const keeps: unknown[] = [];
    world.responders['updates.keep'] = ({ keep }: { keep: unknown }) => (
      keeps.push(keep),
      { error: 'enough' }
    );
    world.start(3);
    await world.finish();
    expect(keeps).toMatchObject([{ since: before }]);
  });
});

test('an update ends when one of its services is deleted', async () => {
  const world = await UpdateWorld.running({ ...shop(), other: { image: 'db:1' } });
  world.start();
  expect(world.run({ kind: 'service.delete', name: 'other' }).kind).not.toBe('refused');
  expect([await world.finish(), world.calls.includes('updates.keep')]).toEqual(['unchanged', false]);
});

test('a service that crashes until its database is ready fails no update', async () => {
  const world = await UpdateWorld.running(shop({ dependsOn: [] }));
  let isReady = false;
  world.readiness = ({ spec }) => spec.service !== 'db' || isReady;
  crashes(world);
  world.start();
  await world.pass(120);
  expect(world.update().run?.step).toBe('starting');
  isReady = true;
  const [crashed] = world.rows('web');
  world.nodeFault = () => undefined;
  world.run(world.lab.reporting(crashed?.metadata.name ?? '', 'starting'));
  expect(await world.finish()).toBe('updated');
});

const phases = [
  'preparing',
  'stopping',
  'keeping',
  'starting',
  'stopping to undo',
  'restoring to undo',
  'starting to undo',
];

/** Runs an update, with `fault` once in `phase`. The new version crashes if that phase needs it. */
async function updateWith(
  world: UpdateWorld,
  phase: string,
  fault: () => unknown,
): Promise<string | undefined> {
  if (phase.endsWith('undo')) crashes(world);
  world.start();
  let hasStruck = false;
  const outcome = await world.finish(() => {
    const { step, isUndo } = world.update().run ?? {};
    if (hasStruck || `${step}${isUndo ? ' to undo' : ''}` !== phase) return undefined;
    hasStruck = true;
    return fault();
  });
  expect(hasStruck).toBe(true);
  return outcome;
}

describe.each(phases)('in the step %s', (phase) => {
  async function strike(
    fault: (world: UpdateWorld) => unknown,
  ): Promise<[string | undefined, number[], number]> {
    const world = await UpdateWorld.running(shop());
    const outcome = await updateWith(world, phase, () => fault(world));
    expect(world.versions('db')).toEqual([1]);
    return [outcome, world.versions(), world.schema];
  }
  const expected = phase.endsWith('undo') ? ['reverted', [1], 1] : ['updated', [2], 2];

  test('a new leader goes on', async () => {
    expect(await strike((world) => world.changeLeader())).toEqual(expected);
  });

  test('it outlasts a short power cut of the node', async () => {
    const result = await strike(async (world) => {
      world.kill('n1');
      await world.pass(15);
      world.connect('n1');
    });
    expect(result).toEqual(expected);
  });
});

describe('if the node stays lost', () => {
  const volumes = { manual: { name: 'data' }, auto: { name: 'data', failover: 'auto' }, sync: synchronous };

  async function lostIn(phase: string, volume: keyof typeof volumes): Promise<UpdateWorld> {
    const world = await UpdateWorld.copied(shop(), volumes[volume]);
    await updateWith(world, phase, () => world.kill('n1'));
    await world.pass(60);
    return world;
  }

  test.each([
    ['preparing', 'auto', 'unchanged', 1],
    ['stopping', 'auto', 'unchanged', 1],
    ['keeping', 'auto', 'unchanged', 1],
    ['keeping', 'sync', 'unchanged', 1],
    ['starting', 'auto', 'updated', 2],
    ['starting', 'sync', 'updated', 2],
    ['starting to undo', 'auto', 'reverted', 1],
  ] as const)(
    'from the step %s, the app fails over (%s), and is %s',
    async (phase, volume, outcome, version) => {
      const world = await lostIn(phase, volume);
      expect([world.update().result?.outcome, world.where()]).toEqual([outcome, ['db@n2', 'web@n2']]);
      expect([world.versions(), world.schema]).toEqual([[version], version]);
      // The kept data is lost with n1, so n2 keeps it again before the new image starts.
      expect(world.running('web')[0]?.spec.keep !== undefined).toBe(outcome === 'updated');
    },
  );

  test.each([
    ['starting', 'manual'],
    ['stopping to undo', 'auto'],
    ['restoring to undo', 'auto'],
    ['restoring to undo', 'sync'],
  ] as const)('from the step %s (%s), the earlier image waits for the kept data', async (phase, volume) => {
    const world = await lostIn(phase, volume);
    const message = expect.stringMatching(/no connected node has the data.*--with-data/);
    expect([world.update().result, world.versions()]).toMatchObject([{ outcome: 'failed', message }, []]);
    world.connect('n1', ableAgent);
    await world.pass(20);
    expect(undo(world).kind).toBe('done');
    const outcome = await world.finish();
    expect([outcome, world.versions(), world.schema]).toEqual(['undone', [1], 1]);
  });
});

test('an app with a synchronous volume is updated and undone, and keeps a current mirror', async () => {
  const world = await UpdateWorld.copied(shop(), synchronous);
  const facts = (): unknown[] => [world.versions(), world.schema, world.volume().mirror?.state];
  expect(facts()).toEqual([[1], 1, 'current']);
  world.start();
  expect([await world.finish(), ...facts()]).toEqual(['updated', [2], 2, 'current']);
  undo(world);
  expect([await world.finish(), ...facts()]).toEqual(['undone', [1], 1, 'current']);
});

test('a change of the app ends its update, and a stopped service starts only with it', async () => {
  const world = await UpdateWorld.running(shop());
  world.start();
  await world.pass(1);
  expect(world.update().run?.step).toBe('stopping');
  expect(world.run({ kind: 'app.start', name: 'shop' })).toMatchObject({
    changes: [{ action: 'unchanged' }, { action: 'unchanged' }],
  });
  world.run(applyingApp(shop({ env: { A: '1' } })));
  expect(await world.finish()).toBe('unchanged');
  expect([world.versions(), world.versions('db')]).toEqual([[1], [1]]);

  world.start();
  await world.pass(1);
  world.run({ kind: 'app.stop', name: 'shop' });
  await world.finish();
  expect(world.where()).toEqual([]);
});

const tags = ['1', '2'];

test.each(tags)(
  'after an update to the tag %s, the earlier file neither undoes it nor starts the earlier image',
  async (tag) => {
    const jobs = { cron: { image: 'web:1' } };
    const world = await UpdateWorld.running(shop(), { jobs });
    world.start(2, { tag });
    await world.pass(1);
    world.run({ kind: 'job.run', name: 'cron' });
    await world.finish(() => expect(world.rows('job/cron')).toEqual([]));
    expect(world.rows('job/cron').map(({ spec }) => [spec.workload.image, versionOf(spec)])).toEqual([
      [`web:${tag}`, 2],
    ]);
    expect(world.run(applyingApp(shop(), { jobs }))).toMatchObject({
      changes: Array.from({ length: 4 }, () => ({ action: 'unchanged' })),
    });
    for (const command of [
      applyingApp(shop({ env: { A: '1' } }), { jobs }),
      { kind: 'service.restart', name: 'web' } as const,
      applyingApp(shop({ env: { A: '2' } }), { jobs }),
      applyingApp(shop({ env: { A: '3' }, image: `web:${tag}` }), { jobs }),
    ]) {
      world.run(command);
      await world.pass(15);
      expect([world.lab.service('web').spec.image, world.versions()]).toEqual([`web:${tag}`, [2]]);
    }
    world.run(
      applyingApp(
        { ...shop({ env: { A: '3' }, image: `web:${tag}` }), worker: { image: `web:${tag}` } },
        { jobs },
      ),
    );
    await world.pass(15);
    expect(world.versions('worker')).toEqual([2]);
    world.run(applyingApp(shop({ image: 'web:0' }), { jobs }));
    expect(world.lab.state.revisionsOf('web').at(-1)).not.toHaveProperty('image');
  },
);

test('the deployment of a commit notes that an update overrides its tag', async () => {
  const world = await UpdateWorld.running(shop());
  world.start(2, { tag: '2', skipsTrial: true });
  expect(await world.finish()).toBe('updated');
  const spec = repositoryBodySchema.parse({ url: '/srv/git/shop' });
  expect(world.run({ kind: 'repository.put', name: 'shop', spec })).not.toHaveProperty('code');
  const repository = () => present(world.lab.state.table('repository').get('shop'), 'it is followed');
  const { uid, generation } = repository().metadata;
  const commit = { id: 'a'.repeat(40), author: 'Ada', message: 'Go back' };
  const manifests = parseManifests(appText(shop()), 'json');
  const result = world.run({
    kind: 'deployment.start',
    fence: world.lab.fence,
    name: 'shop',
    uid,
    generation,
    target: { branch: 'main', owner: 'shop', commit },
    content: { manifests, secrets: [], settings: [], notes: ['another note'] },
  });
  expect(result).toMatchObject({ kind: 'applied' });
  expect(repository().status.deployments[0]?.notes).toEqual([
    expect.stringContaining('"web" runs web:2, with which an update has replaced web:1'),
    'another note',
  ]);
});

describe('after several updates', () => {
  const naming = (tag: string): CommandBody => applyingApp(shop({ image: `web:${tag}`, env: { A: tag } }));
  const deleteApp: CommandBody = { kind: 'app.delete', name: 'shop' };

  /** Returns the image of `web` after the commands. Its file has named version 1, and the updates have led to 2 and 3. */
  async function imageAfter(...commands: readonly CommandBody[]): Promise<string | undefined> {
    const world = await UpdateWorld.running(shop());
    for (const version of [2, 3]) {
      world.start(version, { tag: String(version), skipsTrial: true });
      expect(await world.finish()).toBe('updated');
    }
    crashes(world, ({ spec }) => spec.workload.image === 'web:4');
    for (const command of commands) {
      world.schema = 1; // This world's nodes find version 1 under every tag.
      expect(world.run(command)).not.toHaveProperty('code');
      await world.pass(15);
    }
    const { image = '' } = world.lab.service('web').spec;
    expect(world.versions()).toEqual([image === 'web:3' ? 3 : expect.any(Number)]);
    return image;
  }

  test.for<[string, CommandBody[]]>([
    ['a tag from the middle', [naming('2')]],
    ['that tag after a deletion', [deleteApp, naming('1'), deleteApp, naming('2')]],
    ['its first tag after one that has failed', [naming('4'), naming('1')]],
    ['its first tag after one that has failed and a deletion', [naming('4'), deleteApp, naming('1')]],
  ])('a file with %s keeps the updated image', async ([, commands]) => {
    expect(await imageAfter(...commands)).toBe('web:3');
  });

  test.for<[string, CommandBody[], boolean]>([
    ['1', [], true],
    ['2', [], true],
    ['1', [deleteApp], false],
  ])(
    'the updated tag %s is pulled again once another image has run well (%#)',
    async ([tag, between, hasFallback]) => {
      const world = await UpdateWorld.running(shop());
      world.start(2, { tag });
      expect(await world.finish()).toBe('updated');
      for (const command of [naming('4'), ...between, naming('1')]) {
        world.schema = 1; // This world's nodes find version 1 under every tag.
        expect(world.run(command)).not.toHaveProperty('code');
        await world.pass(15);
      }
      const { workload, pin, pullsImage, fallbackImage } = world.running('web')[0]?.spec ?? {};
      expect([workload?.image, pin, pullsImage]).toEqual([`web:${tag}`, undefined, true]);
      expect(fallbackImage?.digests).toEqual(
        hasFallback ? [expect.stringContaining(digestOf(2))] : undefined,
      );
    },
  );

  test.for<[string, CommandBody[]]>([
    ['it has named the updated image', [naming('3')]],
    ['it has named a digest', [naming(`1@${digestOf(1)}`)]],
    ['an undo of all updates', [{ kind: 'service.undo', name: 'web', revision: 1 }]],
  ])('the file decides again after %s', async ([, commands]) => {
    expect(await imageAfter(...commands, naming('2'))).toBe('web:2');
  });
});

describe.each(tags)('after an update to the tag %s and a deletion', (tag) => {
  const deleteApp: CommandBody = { kind: 'app.delete', name: 'shop' };
  const oneByOne = ['db', 'web'].map((name): CommandBody => ({ kind: 'service.delete', name }));

  async function updated(services: Members): Promise<UpdateWorld> {
    const world = await UpdateWorld.running(services);
    world.start(2, { tag, skipsTrial: true });
    expect(await world.finish()).toBe('updated');
    return world;
  }

  async function runAll(world: UpdateWorld, ...commands: readonly CommandBody[]): Promise<void> {
    for (const command of commands) {
      expect(world.run(command)).not.toHaveProperty('code');
      await world.pass(15);
    }
  }

  test.each<[string, object, CommandBody[]]>([
    ['a volume', {}, [deleteApp]],
    ['a directory', { mounts: [mount] }, [deleteApp]],
    ['a volume whose service went first', {}, oneByOne],
    ['a directory whose service went first', { mounts: [mount] }, oneByOne],
  ])('the earlier file starts the updated image on %s', async (_case, db, deletion) => {
    const file = applyingApp(shop({}, db));
    const world = await updated(shop({}, db));
    await runAll(world, ...deletion, file, file, ...deletion);
    world.connect('n1');
    await runAll(world, file);
    expect([world.lab.service('web').spec.image, world.versions()]).toEqual([`web:${tag}`, [2]]);
    expect(world.versions('db')).toEqual([1]);
  });

  test('a renamed service keeps the update, and another image does not', async () => {
    const world = await updated(shop());
    const { db = {}, web = {} } = shop();
    await runAll(world, deleteApp, applyingApp({ db, front: web, other: { image: 'web:0' } }));
    expect([world.versions('front'), world.versions('other')]).toEqual([[2], [1]]);
  });

  test('a service that returns follows the members that have run on', async () => {
    const withWorker = { ...shop(), worker: { image: 'web:1' } };
    const world = await updated(shop());
    await runAll(world, applyingApp(withWorker), { kind: 'service.delete', name: 'worker' });
    world.start(3, { skipsTrial: true });
    expect(await world.finish()).toBe('updated');
    await runAll(world, applyingApp(withWorker));
    expect(world.versions('worker')).toEqual([3]);
  });

  test.each([
    ['updated', 3, (world: UpdateWorld) => world.start(3, { skipsTrial: true })],
    ['undone', 1, (world: UpdateWorld) => undo(world)],
  ])(
    'a service that left earlier returns with the version of an app that was %s',
    async (result, version, change) => {
      const file = applyingApp({ ...shop(), worker: { image: 'web:1' } });
      const world = await updated(shop());
      await runAll(world, file, { kind: 'service.delete', name: 'worker' });
      change(world);
      expect(await world.finish()).toBe(result);
      await runAll(world, deleteApp, file);
      expect([world.versions(), world.versions('worker')]).toEqual([[version], [version]]);
    },
  );

  test('the update goes with the volume', async () => {
    const world = await updated(shop());
    await runAll(world, deleteApp, { kind: 'volume.delete', name: 'data' });
    world.schema = 1;
    await runAll(world, applyingApp(shop()));
    expect(world.versions()).toEqual([1]);
  });

  test('an update that was undone does not return', async () => {
    const world = await updated({ ...shop(), other: { image: 'db:1' } });
    await runAll(world, { kind: 'service.delete', name: 'other' });
    undo(world);
    expect(await world.finish()).toBe('undone');
    await runAll(world, deleteApp, applyingApp(shop()));
    expect(world.versions()).toEqual([1]);
  });
});

describe('checks', () => {
  test('run about once a day, and write only news', async () => {
    const world = await UpdateWorld.running(shop({ update: { tags: '^1' } }, { update: 'off' }));
    const entries = world.lab.log.length;
    await world.check();
    expect(world.lab.log).toHaveLength(entries);
    world.calls.length = 0;
    world.registry.set('1.5', 2).set('2', 3);
    await world.pass(50 * 3_600, 600_000);
    expect(world.calls).toEqual(['updates.check', 'updates.check', 'updates.check']);
    expect(
      world.lab.log.slice(entries).filter((one) => JSON.stringify(one).includes('update.found')),
    ).toHaveLength(1);
    expect(listUpdates(world.lab.state.services.values())).toMatchObject([
      { service: 'web', current: `web:1@${digestOf(1)}`, available: `web:1.5@${digestOf(2)}` },
    ]);
    expect(world.versions()).toEqual([1]);
  });

  test('`auto` applies each version once: not again after a failed trial or an undo', async () => {
    const world = await UpdateWorld.running(shop({ update: 'auto' }));
    const publish = async (version: number): Promise<string | undefined> => {
      world.registry.set('1', version);
      await world.check();
      await world.pass(3);
      return world.finish();
    };
    const trials = (): number => world.calls.filter((one) => one === 'updates.try').length;
    world.responders['updates.try'] = () => ({ failure: 'no such table' });
    expect([await publish(2), await publish(2), trials()]).toEqual(['rejected', 'rejected', 1]);
    delete world.responders['updates.try'];
    expect([await publish(3), world.versions()]).toEqual(['updated', [3]]);
    undo(world);
    await world.finish();
    expect([await publish(3), world.versions(), trials()]).toEqual(['undone', [1], 2]);
  });

  test('`auto` updates all services with the image', async () => {
    const world = await UpdateWorld.running({
      ...shop({ update: 'auto' }),
      worker: { image: 'web:1', update: 'off' },
    });
    world.registry.set('1', 2);
    await world.check();
    await world.pass(3);
    expect([await world.finish(), world.versions('worker')]).toEqual(['updated', [2]]);
  });

  test('`auto` waits for its schedule', async () => {
    const world = await UpdateWorld.running(shop());
    const hour = (new Date(world.lab.time).getUTCHours() + 3) % 24;
    world.run(applyingApp(shop({ update: { mode: 'auto', schedule: `CRON_TZ=UTC 0 ${hour} * * *` } })));
    world.registry.set('1', 2);
    await world.check();
    expect(noticesOf(world)).toEqual(['update-available']);
    await world.pass(2 * 3_600 - 120, 120_000);
    expect(world.versions()).toEqual([1]);
    await world.pass(3_600 + 600, 60_000);
    expect(world.versions()).toEqual([2]);
  });

  test('`auto` only notifies if the data is not in volumes', async () => {
    const world = await UpdateWorld.running(shop({ update: 'auto' }, { mounts: [mount] }));
    world.registry.set('1', 2);
    await world.check();
    await world.pass(30);
    expect([world.update().available?.obstacle, world.versions(), noticesOf(world)]).toEqual([
      expect.stringMatching(/^db writes to \S+, which no trial sees/),
      [1],
      ['update-available'],
    ]);
  });
});
