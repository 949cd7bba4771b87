// An app changes its version only when that is asked for, and no earlier image starts by itself on the data of a later one.

import { describe, expect, test } from 'vitest';
import { findServices } from '../../src/features/alerts/find-services.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { alertLimits } from '../../src/features/alerts/limits.ts';
import { keptDataTime } from '../../src/features/updates/state/kept-at.ts';
import { present } from '../../src/lib/assert.ts';
import { appNamed } from '../../src/model/apps.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { planUndo } from '../../src/model/services/undo-plan.ts';
import { pinFor } from '../../src/server/state/apply/image-pin.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { unusedImages } from '../../src/server/state/used-images.ts';
import { diagnose } from '../../src/views/explain/diagnosis.ts';
import { appText, type Members } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { mount } from './data-world.ts';
import { VersionWorld } from './version-world.ts';

const latest = (fields: object = {}): Members => ({ web: { image: 'app:latest', ...fields } });
const edit = (world: VersionWorld, value: string, fields: object = {}): Promise<void> =>
  world.deployApp(latest({ env: { LEVEL: value }, ...fields }));
const pull: CommandBody = { kind: 'service.restart', name: 'web', pull: true };

/** Version 1 runs on n1, and the registry has version 2 by now. */
async function installed(services = latest(), options = {}): Promise<VersionWorld> {
  const world = new VersionWorld();
  world.registry.set('app:latest', '1');
  await world.deployApp(services, options);
  expect([world.where(), world.versions()]).toEqual([expect.arrayContaining(['web@n1']), ['1']]);
  world.registry.set('app:latest', '2');
  return world;
}

describe('an edit keeps the version', () => {
  const departures: Readonly<Record<string, (world: VersionWorld) => Promise<unknown>>> = {
    move: (world) => world.moveTo('n2'),
    drain: (world) => world.submit({ kind: 'node.drain', name: 'n1' }),
    'lost node': (world) => world.pullPlug('n1'),
  };

  test.for(Object.keys(departures).flatMap((event) => ['none', '0', '3'].map((tag) => ({ event, tag }))))(
    'after a $event to a node whose tag is $tag, and under a new leader',
    async ({ event, tag }) => {
      const world = await installed();
      if (tag !== 'none') for (const node of ['n2', 'n3']) world.tagOn(node, tag);
      await departures[event]?.(world);
      world.newTerm([...world.control.liveNodes]);
      await edit(world, 'debug');
      await edit(world, 'info');
      expect(new Set(world.starts)).toEqual(new Set(['web:1']));
      await world.submit(pull);
      expect(world.versions()).toEqual(['2']);
    },
  );

  test.for([undefined, '3'])(
    'after a return to a node whose tag is stale, or became %s meanwhile',
    async (tag) => {
      const world = await installed();
      await world.moveTo('n2');
      await world.submit(pull);
      if (tag !== undefined) world.tagOn('n1', tag);
      await world.moveTo('n1');
      await edit(world, 'debug');
      expect(world.versions()).toEqual(['2']);
    },
  );

  test('after another app has pulled the tag', async () => {
    const world = await installed();
    for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
    await world.deployApp({ blog: { image: 'app:latest', container: { pull: 'always' } } }, { name: 'blog' });
    await edit(world, 'debug');
    expect([world.versions(), world.versions('blog')]).toEqual([['1'], ['2']]);
  });

  test('after a mistyped tag', async () => {
    const world = await installed();
    await world.moveTo('n2');
    await edit(world, 'debug', { image: 'app:missing' });
    await edit(world, 'debug');
    expect(world.versions()).toEqual(['1']);
  });

  test.for(['0', '3'])('after another image has failed, on a node whose tag is %s', async (tag) => {
    const world = await installed();
    world.tagOn('n2', tag);
    await world.moveTo('n2');
    world.broken.add('next');
    await edit(world, 'debug', { image: 'app:next' });
    expect(world.starts).toContain('web:next');
    await edit(world, 'debug');
    expect([world.starts.at(-1), world.versions()]).toEqual(['web:1', ['1']]);
  });

  test('after the undo of a tag that a user has moved', async () => {
    const world = await installed();
    world.tagOn('n1', '2');
    await edit(world, 'debug');
    await world.submit({ kind: 'service.undo', name: 'web' });
    await edit(world, 'trace');
    expect(world.starts).toEqual(['web:1', 'web:2', 'web:1', 'web:1']);
  });

  test('of a pull that has failed, on a node with an earlier tag', async () => {
    const world = await installed();
    await world.moveTo('n2');
    world.broken.add('2');
    await world.submit(pull);
    world.broken.clear();
    await world.submit({ kind: 'node.drain', name: 'n2' });
    await world.submit({ kind: 'service.restart', name: 'web' });
    expect([world.where(), world.versions()]).toEqual([['web@n1'], ['2']]);
  });

  test('and so does a new service with the same image', async () => {
    const world = await installed();
    await world.moveTo('n2');
    await world.deployApp({ ...latest(), worker: { image: 'app:latest' } });
    expect(world.versions('worker')).toEqual(['1']);
  });
});

describe('the version changes', () => {
  test.for(['n1', 'n2'])(
    'with the first edit after a user has moved the tag on its own node %s',
    async (node) => {
      const world = await installed();
      await world.moveTo(node);
      world.tagOn(node, '3');
      await world.submit({ kind: 'service.restart', name: 'web' });
      expect(world.versions()).toEqual(['1']);
      await edit(world, 'debug');
      await world.moveTo('n3');
      await edit(world, 'info');
      expect(world.starts.slice(-3)).toEqual(['web:3', 'web:3', 'web:3']);
    },
  );

  test('with a restart after a user has fixed the image of a failed rollout', async () => {
    const world = await installed();
    world.broken.add('2');
    await world.submit(pull);
    world.tagOn('n1', '3');
    await world.submit({ kind: 'service.restart', name: 'web' });
    expect(world.versions()).toEqual(['3']);
  });

  test('on every node, once a held replica has reported the moved tag', async () => {
    const world = await installed(latest({ mounts: [mount] }));
    world.agent = () => false;
    await edit(world, 'debug', { mounts: [mount] });
    const held = present(world.rows('web').at(-1), 'the edit has a replica');
    expect(held.spec.held).toBe(true);
    const image = { id: '3', digests: ['app@3'] };
    world.run(world.lab.reporting(held.metadata.name, 'starting', { image, tagged: '3' }));
    const [good, edited] = world.lab.state.revisionsOf('web');
    expect([pinFor(edited, 'n2').pin, good?.hasLaterImage]).toEqual([image, undefined]);
  });

  test('with a pull that an edit overtakes', async () => {
    const world = await installed();
    world.run(pull);
    await edit(world, 'debug');
    expect(world.versions()).toEqual(['2']);
  });

  test('with `pull: always`, and falls back to the last image if that pull fails', async () => {
    const world = await installed();
    await edit(world, 'debug', { container: { pull: 'always' } });
    expect([world.versions(), world.running('web')[0]?.spec.fallbackImage?.id]).toEqual([['2'], '1']);
  });
});

test.for<[string, Members, true | undefined]>([
  ['no data', latest(), undefined],
  ['a directory', latest({ mounts: [mount] }), true],
  ['a database', { db: { image: 'db:db', mounts: [mount] }, ...latest() }, true],
])(
  'the agent of a service with %s is told whether the tag may replace its image',
  async ([, file, needsExactImage]) => {
    const world = await installed(file);
    await world.submit(pull);
    const { spec } = present(world.running('web')[0], 'it runs');
    expect([spec.fallbackImage?.id, spec.needsExactImage]).toEqual(['1', needsExactImage]);
    await world.submit({ kind: 'service.restart', name: 'web' });
    expect(world.running('web').map(({ spec }) => spec.needsExactImage)).toEqual([needsExactImage]);
  },
);

describe('an app that is deleted and started again with its data', () => {
  const file = latest({ mounts: [mount] });

  test('keeps its version although the tag has moved, until a user moves it', async () => {
    const world = await installed(file);
    await world.submit(pull);
    await world.submit({ kind: 'service.undo', name: 'web' });
    for (const tag of [undefined, '3']) {
      await world.submit({ kind: 'app.delete', name: 'shop' });
      if (tag !== undefined) world.tagOn('n1', tag);
      await world.deployApp(file);
      expect(world.versions()).toEqual([tag ?? '1']);
    }
  });
});

describe('a job', () => {
  async function runJob(world: VersionWorld): Promise<string | undefined> {
    await world.submit({ kind: 'job.run', name: 'dump' });
    const [version] = world.versions('job/dump');
    await world.exit('job/dump');
    return version;
  }

  test('runs the version of the service with its image', async () => {
    const world = await installed(latest(), { jobs: { dump: { image: 'app:latest' } } });
    await world.moveTo('n2');
    expect(await runJob(world)).toBe('1');
    await world.submit(pull);
    await world.moveTo('n1');
    expect(await runJob(world)).toBe('2');
  });

  test('keeps an image of its own after a move, until a user moves the tag', async () => {
    const world = await installed(latest(), { jobs: { dump: { image: 'tool:latest' } } });
    world.registry.set('tool:latest', 'a');
    expect(await runJob(world)).toBe('a');
    world.tagOn('n2', 'b', 'tool:latest');
    await world.moveTo('n2');
    expect([await runJob(world), await runJob(world)]).toEqual(['a', 'a']);
    expect(unusedImages(world.lab.state, [{ id: 'a', names: [] }])).toEqual([]);
    world.tagOn('n2', 'c', 'tool:latest');
    expect(await runJob(world)).toBe('c');
  });

  test('keeps it when its app is deleted and started again', async () => {
    const [file, options] = [latest({ mounts: [mount] }), { jobs: { dump: { image: 'tool:latest' } } }];
    const world = await installed(file, options);
    world.registry.set('tool:latest', 'a');
    await runJob(world);
    await world.submit({ kind: 'app.delete', name: 'shop' });
    world.registry.set('tool:latest', 'b');
    for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
    await world.deployApp(
      { blog: { image: 'tool:latest', container: { pull: 'always' } } },
      { name: 'blog' },
    );
    await world.deployApp(file, options);
    expect([await runJob(world), world.versions('blog')]).toEqual(['a', ['b']]);
  });
});

describe('after a later image has failed', () => {
  const checked = { ports: [{ name: 'http', target: 80 }], health: { ready: { http: '/' } } };
  const db = { image: 'db:db', ...mounting('data') };
  /** By where the data of `web` is. */
  const layouts: Readonly<Record<string, (web: object) => Members>> = {
    'a volume': (web) => ({ web: { ...checked, ...mounting('data'), ...web } }),
    'a directory': (web) => ({ web: { ...checked, mounts: [mount], ...web } }),
    'its database': (web) => ({ db, web: { ...checked, dependsOn: ['db'], ...web } }),
    'a database that it does not name': (web) => ({ db, web: { ...checked, ...web } }),
    nowhere: (web) => ({ cache: { image: 'db:db' }, web: { ...checked, ...web } }),
    'a client': (web) => ({ db: { ...db, dependsOn: ['web'] }, web: { ...checked, ...web } }),
  };
  const withData = ['a volume', 'a directory', 'its database', 'a database that it does not name'];
  const fileOf = (layout: string, web: object): Members => present(layouts[layout], 'it is a layout')(web);

  async function failed(layout: string, web: object = {}): Promise<VersionWorld> {
    const world = new VersionWorld();
    world.broken.add('2');
    await world.deployApp(fileOf(layout, { image: 'app:1' }));
    await world.deployApp(fileOf(layout, { image: 'app:2', ...web }));
    return world;
  }

  const isReverted = (world: VersionWorld): boolean =>
    world.lab.state.revisionsOf('web').at(-1)?.reverts !== undefined;
  const startsOf = (world: VersionWorld): string =>
    world.starts.filter((one) => one.startsWith('web')).join(' ');

  async function reboot(world: VersionWorld): Promise<void> {
    await world.pullPlug('n1');
    world.connect('n1');
    await world.settle();
  }

  function hintOf({ lab }: VersionWorld): string | undefined {
    const [services, nodes] = [[...lab.state.services.values()], [...lab.state.nodes.values()]];
    return diagnose(lab.service('web'), {
      services,
      nodes,
      jobs: [],
      assignments: [],
      events: [],
      wallMs: lab.time,
    }).next;
  }

  test.for(withData)('the earlier one does not start on the data in %s', async (layout) => {
    const world = await failed(layout);
    world.newTerm(['n1', 'n2', 'n3']);
    const nowMs = world.lab.time + alertLimits.dependentRecoveryMs; // Until then, a database that has just started may be the cause.
    expect(findServices({ view: world.lab.state, nowMs } as unknown as Facts)).toContainEqual(
      expect.objectContaining({
        kind: 'problem',
        alert: 'rollout-failed',
        summary: expect.stringContaining('waits for you (see `orion why web`)'),
      }),
    );
    await world.submit({ kind: 'service.restart', name: 'web' });
    await world.deployApp(fileOf(layout, { image: 'app:missing' }));
    await reboot(world);
    expect(isReverted(world)).toBe(false);
    expect(startsOf(world)).toMatch(/^web:1( web:2)+$/);
    await world.deployApp(fileOf(layout, { image: 'app:3' }));
    expect(world.versions()).toEqual(['3']);
  });

  test.for<[string, string, object]>([
    ['the service has no data', 'nowhere', {}],
    ['only a member that depends on it has data', 'a client', {}],
    ['the user has asked for that', 'a volume', { rollout: { onFailure: 'revert' } }],
    ['it has never started', 'a volume', { image: 'app:missing' }],
  ])('the rollout reverts if %s', async ([, layout, web]) => {
    const world = await failed(layout, web);
    expect([isReverted(world), world.versions()]).toEqual([true, ['1']]);
  });

  test.for([
    [2, false],
    [1, true],
  ] as const)(
    'whether a process with the files %i is reverted on its volume: %s',
    async ([files, reverts]) => {
      const world = new VersionWorld();
      world.nodeFault = ({ spec }) =>
        spec.revision === 2 && spec.held !== true
          ? { reason: 'CRASH_LOOP', message: 'no table', exitCode: 1 }
          : undefined;
      for (const [at, version] of [1, files].entries()) {
        const source = { digest: `sha256:${String(version).repeat(64)}`, bytes: 1 };
        const process = {
          image: undefined,
          runtime: 'node',
          entry: 'server.js',
          source,
          health: { ready: { command: ['true'] } },
        };
        await world.deployApp(
          { web: { ...process, env: { EDIT: `${at}` }, mounts: [{ volume: 'data' }] } },
          { together: false },
        );
      }
      expect([world.lab.state.revisionsOf('web')[1]?.result, isReverted(world)]).toEqual(['failed', reverts]);
    },
  );

  test.for(withData)('a failed change of a variable still reverts, with data in %s', async (layout) => {
    const world = new VersionWorld();
    world.nodeFault = ({ spec }) =>
      spec.workload.env['LEVEL'] === 'typo' && spec.held !== true
        ? { reason: 'CRASH_LOOP', message: 'no such level', exitCode: 1 }
        : undefined;
    await world.deployApp(fileOf(layout, {}));
    await world.deployApp(fileOf(layout, { env: { LEVEL: 'typo' } }));
    expect([isReverted(world), world.versions()]).toEqual([true, ['1']]);
  });

  test.for(['a pull', 'a moved tag'])('the same holds for %s', async (cause) => {
    const world = await installed(fileOf('a volume', { image: 'app:latest' }));
    world.broken.add('2');
    if (cause === 'a moved tag') world.tagOn('n1', '2');
    if (cause === 'a pull') await world.submit(pull);
    else await world.deployApp(fileOf('a volume', { image: 'app:latest', env: { LEVEL: 'debug' } }));
    expect([isReverted(world), startsOf(world)]).toEqual([false, 'web:1 web:2']);
  });

  test('a replica that may have started without a report prevents the revert', async () => {
    const world = new VersionWorld();
    const rollout = { deadlineSeconds: 10 };
    await world.deployApp(fileOf('a volume', { rollout }));
    const agent = world.agent.bind(world);
    world.agent = (node) =>
      !world.rows('web').some(({ spec }) => spec.revision === 2 && spec.held !== true) && agent(node);
    await world.deployApp(fileOf('a volume', { rollout, image: 'app:2' }));
    world.run(world.lab.reporting(world.rows('web').at(-1)?.metadata.name ?? '', 'starting'));
    for (let round = 0; round < 4; round += 1) await world.settle();
    expect([world.condition('web', 'Progressing'), isReverted(world)]).toEqual([
      expect.stringMatching(/^False DeadlineExceeded/),
      false,
    ]);
  });

  test('so does one that may have started a moved tag before its node was lost', async () => {
    const world = await installed(fileOf('a volume', { image: 'app:latest' }));
    world.tagOn('n1', '2');
    const agent = world.agent.bind(world);
    world.agent = (node) =>
      !world.rows('web').some(({ spec }) => spec.revision === 2 && spec.held !== true) && agent(node);
    await world.deployApp(fileOf('a volume', { image: 'app:latest', env: { LEVEL: 'debug' } }));
    const hasLaterImage = (): true | undefined => world.lab.state.revisionsOf('web')[0]?.hasLaterImage;
    expect(hasLaterImage()).toBeUndefined();
    await world.pullPlug('n1');
    expect([hasLaterImage(), isReverted(world)]).toEqual([true, false]);
  });

  test('an earlier replica serves on, but is barred from a restart until a user aborts the rollout', async () => {
    const world = await failed('its database');
    const bars = (): unknown[] => world.running('web').map(({ spec }) => spec.mustNotRestart);
    expect([world.versions(), bars()]).toEqual([['1'], [true]]);
    await world.submit({ kind: 'service.rollout', name: 'web', action: 'abort' });
    expect([startsOf(world), bars()]).toEqual(['web:1 web:2', [undefined]]);
  });

  test('a failed migration in a step keeps the earlier image from its database', async () => {
    const file = (image: string): Members => ({
      db,
      migrate: { image, restart: 'never', dependsOn: ['db'] },
      web: { image, dependsOn: ['migrate'] },
    });
    const world = new VersionWorld();
    await world.deployApp(file('app:1'));
    await world.exit('migrate');
    await world.deployApp(file('app:2'));
    await world.exit('migrate', 1);
    await reboot(world);
    expect([world.where(), startsOf(world)]).toEqual([['db@n1'], 'web:1']);
    expect(hintOf(world)).toMatch(/--with-data/);
  });

  test('the hint offers no data if the volume keeps none', async () => {
    const world = new VersionWorld();
    world.broken.add('2');
    for (const image of ['app:1', 'app:2']) {
      const file = JSON.parse(appText(fileOf('a volume', { image }))) as { spec: object };
      const spec = { ...file.spec, volumes: [{ name: 'data', keepBeforeRollout: 0 }] };
      const manifests = parseManifests(JSON.stringify({ ...file, spec }), 'json');
      await world.submit({ kind: 'manifest.apply', manifests, prune: false });
    }
    expect(hintOf(world)).toContain('go back with `orion rollout undo web --to-revision 1 --keep-data`');
  });

  test('the hint returns to the last good image and to the data from before the first one that ran', async () => {
    const file = (image: string, db = 'db:db'): Members => ({
      web: { image, ...mounting('data') },
      db: { image: db },
    });
    const world = new VersionWorld();
    world.broken.add('2').add('3');
    for (const next of [
      file('app:1'),
      file('app:1', 'db:next'),
      ...['missing', '2', '3'].map((tag) => file(`app:${tag}`, 'db:next')),
    ])
      await world.deployApp(next);
    const [, revision] =
      /`orion rollout undo app\/shop --with-data --to-revision (\d+)`/.exec(hintOf(world) ?? '') ?? [];
    const { state } = world.lab;
    const app = present(appNamed('shop', [...state.services.values()]), 'it runs');
    const plan = planUndo(app, state, Number(revision));
    expect(plan).toMatchObject({ targets: [{ service: 'web', revision: 1 }] });
    expect(keptDataTime(app, rowsOf(state), Number(revision) + 1)).toBe(state.revisionsOf('web')[2]?.time);
  });
});
