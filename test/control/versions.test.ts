// An app changes its version only when that is asked for, and no earlier image starts by itself on the data of a later one.

import { describe, expect, test } from 'vitest';
import { listNames } from '../../src/model/capabilities.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { Members } from './app-world.ts';
import { mount } from './data-world.ts';
import { VersionWorld } from './version-world.ts';

const latest = (fields: object = {}): Members => ({ web: { image: 'app:latest', ...fields } });
const edit = (world: VersionWorld, value: string, fields: object = {}): Promise<void> =>
  world.deployApp(latest({ env: { LEVEL: value }, ...fields }));
const pull: CommandBody = { kind: 'service.restart', name: 'web', pull: true };

/** Version 1 runs on n1, and the registry has version 2 by now. */
async function installed(services = latest(), options = {}, level = 5): Promise<VersionWorld> {
  const world = new VersionWorld(level);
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

  test.for([
    { node: 'n1', expected: '3' },
    { node: 'n2', expected: '1' },
  ])('on $node after an upgrade from level 4, only if it has never moved', async ({ node, expected }) => {
    const world = await installed(latest(), {}, 4);
    await world.moveTo(node);
    world.lab.raiseLevel(5);
    world.tagOn(node, '3');
    await edit(world, 'debug');
    expect(world.versions()).toEqual([expected]);
  });

  test('under an earlier agent, only on the node that has resolved the tag', async () => {
    const world = await installed();
    const capabilities = listNames(['level2', 'level3', 'level4']);
    for (const node of ['n1', 'n2']) world.connect(node, { capabilities });
    world.tagOn('n1', '3');
    await edit(world, 'debug');
    await world.moveTo('n2');
    await edit(world, 'info');
    expect(world.starts).toEqual(['web:1', 'web:3', 'web:3', 'web:3']);
  });
});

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
