// A failed update restores images and data by itself, unless a client can have connected.

import { expect, test } from 'vitest';
import { undoWarnings } from '../../src/features/app-actions/undo-gaps.ts';
import { appIn } from '../../src/features/updates/state/facts.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { rolloutOf } from '../../src/model/services/rollout.ts';
import { planUndo, type UndoPlan } from '../../src/model/services/undo-plan.ts';
import { versionWarnings } from '../../src/server/api/resources/version-warnings.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { diagnose } from '../../src/views/explain/diagnosis.ts';
import { stepAfterUpdate } from '../../src/views/explain/next-step.ts';
import { applyingApp, appText, type Members } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { digestOf, UpdateWorld, versionOf } from './update-world.ts';

const sql = { name: 'sql', target: 5432 };

const shop = (db: object = {}, web: object = {}): Members => ({
  db: { image: 'db:1', ports: [sql], ...mounting('data'), ...db },
  web: { image: 'web:1', dependsOn: ['db'], ports: [{ name: 'http', target: 80, publish: 8080 }], ...web },
});

/** Version 2 of `web` crashes. */
async function prepared(world: UpdateWorld, ...commands: readonly CommandBody[]): Promise<UpdateWorld> {
  for (const command of commands) expect(world.run(command)).not.toHaveProperty('code');
  await world.pass(5);
  world.nodeFault = ({ spec }) =>
    versionOf(spec) === 2 ? { reason: 'CRASH_LOOP', message: 'no such table' } : undefined;
  return world;
}

/** The world expects that nothing runs while data is kept. */
const blog = (fields: object): CommandBody =>
  applyingApp({ blog: { replicas: 0, ...fields } }, { name: 'blog' });

const route: CommandBody = {
  kind: 'manifest.apply',
  manifests: parseManifests(
    JSON.stringify({
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: 'routes' },
      spec: { routes: [{ name: 'db', host: 'db.example.org', service: 'db', tls: 'off' }] },
    }),
    'json',
  ),
  prune: false,
};

test.for<[string, object, CommandBody[]]>([
  ['only declares a port', {}, [blog({})]],
  ['is alone on a shared network', { networks: [{ name: 'backend' }] }, [blog({})]],
])('it is reverted if the database %s', async ([, db, commands]) => {
  const world = await prepared(await UpdateWorld.running(shop(db)), ...commands);
  world.start();
  expect([await world.finish(), world.versions(), world.schema]).toEqual(['reverted', [1], 1]);
});

test.for<[string, object, CommandBody[]]>([
  ['publishes its port', { ports: [{ ...sql, publish: 5432 }] }, []],
  ['has a route', {}, [route]],
  ['is named by another app', {}, [blog({ env: { URL: 'postgres://db.orion/blog' } })]],
  ['is a dependency of another app', {}, [blog({ dependsOn: ['db'] })]],
  ['has another app on its network', { ports: [] }, [blog({ networks: [{ name: 'shop_default' }] })]],
])('it waits for a user if the database %s', async ([, db, commands]) => {
  const world = await prepared(await UpdateWorld.running(shop(db)), ...commands);
  world.start();
  expect([await world.finish(), world.versions(), world.schema]).toEqual(['failed', [], 2]);
  expect(world.update().result?.message).toMatch(/db has served again/);
});

test('a client that arrives while the new images start counts, too', async () => {
  const world = await prepared(await UpdateWorld.running(shop()));
  world.start();
  while (world.versions('db').length === 0 || world.update().run?.step !== 'starting') await world.pass(1);
  expect(world.update().run?.noReturn).toBeUndefined();
  world.run(route);
  expect(await world.finish()).toBe('failed');
});

test.for([
  ['has not run', 'web:1'],
  ['completes while the update fetches its image', 'web:1b'],
] as const)('after a failed rollout that %s, it returns to %s', async ([, image]) => {
  const world = await prepared(await UpdateWorld.running(shop()));
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
  world.run(applyingApp(shop({}, { image: 'web:1b', rollout: { onFailure: 'stop' } })));
  const result = (): string | undefined => world.lab.state.revisionsOf('web').at(-1)?.result;
  for (let minutes = 0; minutes < 30 && result() !== 'failed'; minutes++) await world.pass(60);
  expect([result(), world.running('web').length]).toEqual(['failed', 1]);

  let finishFetch = (): void => {};
  const fetched = new Promise((resolve) => (finishFetch = () => resolve({})));
  world.responders['images.prefetch'] = () => fetched;
  world.start(2, { skipsTrial: true });
  if (image === 'web:1b') {
    world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });
    await world.pass(20);
    expect([result(), world.update().run?.step]).toEqual(['complete', 'preparing']);
  }
  finishFetch();
  expect([await world.finish(), world.lab.service('web').spec.image]).toEqual(['reverted', image]);
});

test('after a failed rollout that has run, it returns to the revision that still served', async () => {
  const world = await UpdateWorld.running(shop());
  await world.pass(5);
  const image = { id: 'id-1b', digests: [`web@${digestOf(9)}`] };
  world.nodeFault = ({ spec }) =>
    spec.workload.image === 'web:1b' || versionOf(spec) === 2
      ? {
          reason: 'CRASH_LOOP',
          message: 'no such table',
          exitCode: 1,
          ...(versionOf(spec) === 1 && { image }),
        }
      : undefined;
  world.run(applyingApp(shop({}, { image: 'web:1b' })));
  const rows = () => world.lab.state.revisionsOf('web');
  for (let minutes = 0; minutes < 30 && rows().at(-1)?.result !== 'failed'; minutes++) await world.pass(60);
  expect([rows()[0]?.hasLaterImage, rows()[1]?.image?.id, world.running('web').length]).toEqual([
    true,
    'id-1b',
    1,
  ]);

  world.keptVersion = { name: 'web', image: 'web:1b', files: '', values: '' };
  world.start(2, { skipsTrial: true });
  expect([await world.finish(), world.lab.service('web').spec.image]).toEqual(['reverted', 'web:1']);
  expect(world.running('web')).toHaveLength(1);
});

test('an undo warns if it returns to a failed rollout', async () => {
  const world = await UpdateWorld.running(shop());
  world.nodeFault = ({ spec }) =>
    spec.workload.image === 'web:1b' ? { reason: 'CRASH_LOOP', message: 'no', exitCode: 1 } : undefined;
  const { state } = world.lab;
  const warningsAfter = async (image: string): Promise<readonly string[]> => {
    world.run(applyingApp(shop({}, { image })));
    while (state.revisionsOf('web').at(-1)?.result === 'progressing') await world.pass(60);
    const app = present(appIn(rowsOf(state), 'shop'), 'it exists');
    return undoWarnings(state, app, planUndo(app, state, undefined) as UndoPlan);
  };
  expect(await warningsAfter('web:1b')).toEqual([]);
  expect(await warningsAfter('web:1c')).toEqual([expect.stringMatching(/web returns to .* had failed/)]);
});

test('after a failed undo with data, it does not return to the version that was undone', async () => {
  const world = await UpdateWorld.running(shop());
  world.start();
  expect(await world.finish()).toBe('updated');
  world.nodeFault = ({ spec }) =>
    spec.service === 'web' && versionOf(spec) !== 2
      ? { reason: 'CRASH_LOOP', message: 'no space' }
      : undefined;
  world.run({
    kind: 'update.undo',
    id: 'undo',
    name: 'shop',
    revision: world.lab.state.revisionsOf('web')[0]?.index ?? 0,
  });
  expect(await world.finish()).toBe('failed');
  world.start(3, { skipsTrial: true });
  expect([await world.finish(), world.schema]).toEqual(['failed', 1]);
});

test.for([
  ['web:16.4', 'web:15', true],
  ['web:1.2.0-alpine', 'web:1.1.9-alpine', true],
  ['web:16.4', 'web:16', false],
  ['web:1', 'web:2', false],
  ['web:2', 'web:latest', false],
  ['web:2', 'other:1', false],
] as const)('a file that goes from %s to %s gets a warning: %s', async ([from, to, warns]) => {
  const world = await UpdateWorld.running(shop({}, { image: from }));
  const manifests = parseManifests(appText(shop({}, { image: to })), 'json');
  world.run({ kind: 'manifest.apply', manifests, prune: false });
  const { state } = world.lab;
  const warnings = versionWarnings(state, manifests, state.appliedIndex);
  expect(warnings).toEqual(warns ? [expect.stringContaining('web goes back from')] : []);
});

test('a file that goes back to the image of an update gets that warning, too', async () => {
  const world = await UpdateWorld.running(shop());
  world.start(2, { tag: '2', skipsTrial: true });
  expect(await world.finish()).toBe('updated');
  world.schema = 1; // This world's nodes find version 1 under every tag.
  world.run(applyingApp(shop({}, { image: 'web:4' })));
  await world.pass(15);
  const manifests = parseManifests(appText(shop()), 'json');
  world.run({ kind: 'manifest.apply', manifests, prune: false });
  const { state } = world.lab;
  expect(versionWarnings(state, manifests, state.appliedIndex)).toEqual([
    expect.stringContaining('web goes back from 4 to 2'),
  ]);
});

test('the hint of a failed update still goes back after an edit', async () => {
  const published = { ports: [{ ...sql, publish: 5432 }] };
  const world = await prepared(await UpdateWorld.running(shop(published)));
  world.start();
  await world.finish();
  const [, revision] = /--with-data --to-revision (\d+)`/.exec(world.update().result?.message ?? '') ?? [];
  world.run(applyingApp(shop(published, { env: { LEVEL: 'debug' } })));
  await world.pass(10);
  const { state, time: wallMs } = world.lab;
  const [services, nodes] = [[...state.services.values()], [...state.nodes.values()]];
  const { next } = diagnose(world.lab.service('web'), {
    services,
    nodes,
    jobs: [],
    assignments: [],
    events: [],
    wallMs,
  });
  expect(next).toContain(`\`orion rollout undo app/shop --with-data --to-revision ${revision}\``);
  world.run({ kind: 'update.undo', id: 'undo', name: 'shop', revision: Number(revision) });
  expect([await world.finish(), world.versions(), world.schema]).toEqual(['undone', [1], 1]);
});

test.for(['web', 'db'])(
  'a failed restart of %s does not offer the undo of an update that was fixed',
  async (name) => {
    const published = { ports: [{ ...sql, publish: 5432 }] };
    const world = await prepared(await UpdateWorld.running(shop(published)));
    world.start();
    await world.finish();
    world.run({ kind: 'service.restart', name: 'db' });
    await world.pass(10);
    world.nodeFault = () => undefined;
    world.run(applyingApp(shop(published, { env: { FIXED: 'yes' } })));
    expect(world.update().result?.outcome).toBe('failed');
    await world.pass(15);
    expect(world.versions()).toEqual([2]);

    world.nodeFault = ({ spec }) =>
      spec.service === name ? { reason: 'CRASH_LOOP', message: 'no space' } : undefined;
    world.run({ kind: 'service.restart', name });
    await world.pass(10);
    const service = world.lab.service(name);
    const { state, undoWithData } = rolloutOf(service, []);
    expect([state, undoWithData, stepAfterUpdate(service)]).toEqual(['failed', undefined, undefined]);
  },
);

test('a pull that fails after an earlier update, and a restart after a failed update, offer the undo with data', async () => {
  const published = { ports: [{ ...sql, publish: 5432 }] };
  const world = await prepared(await UpdateWorld.running(shop(published)));
  const hint = (): string | undefined => rolloutOf(world.lab.service('web'), []).undoWithData;
  world.start();
  await world.finish();
  world.run({ kind: 'service.restart', name: 'web' });
  await world.pass(10);
  expect(hint()).toBe('orion rollout undo app/shop --with-data');

  world.start(3);
  expect([await world.finish(), hint()]).toEqual(['updated', undefined]);
  const updatedAt = world.lab.state.revisionsOf('web').at(-1)?.index;
  world.schema = 1; // This world's pull finds version 1.
  world.nodeFault = ({ spec }) =>
    spec.pullsImage && { reason: 'CRASH_LOOP', message: 'no such table', exitCode: 1 };
  world.run({ kind: 'service.restart', name: 'web', pull: true });
  await world.pass(10);
  expect(hint()).toBe(`orion rollout undo app/shop --with-data --to-revision ${updatedAt}`);
});

test.for(['stopping', 'keeping', 'starting', 'restoring'])(
  'it is reverted if the drain of its node begins in the step %s',
  async (step) => {
    const world = await prepared(await UpdateWorld.copied(shop(), { name: 'data' }));
    world.start();
    while (world.update().run?.step !== step) await world.pass(1);
    world.run({ kind: 'node.drain', name: 'n1' });
    expect(await world.finish()).toBe('reverted');
    expect([world.where(), world.versions(), world.schema]).toEqual([['db@n1', 'web@n1'], [1], 1]);
  },
);

test('an edit keeps an updated image that was created again under an agent which reports no tags', async () => {
  const world = await UpdateWorld.running(shop());
  world.start();
  expect(await world.finish()).toBe('updated');
  const edited = applyingApp(shop({}, { env: { LEVEL: 'debug' } }));
  for (const command of [{ kind: 'app.delete', name: 'shop' } as const, applyingApp(shop()), edited]) {
    expect(world.run(command)).not.toHaveProperty('code');
    await world.pass(15);
  }
  expect(world.running('web').map(({ spec }) => [versionOf(spec), spec.knownTag])).toEqual([[2, undefined]]);
});
