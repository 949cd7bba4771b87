// Which replicas have their agent keep the data of volumes, and which of that data outlasts later rollouts.

import { expect, test } from 'vitest';
import { surplusOfRollouts } from '../../agent/volumes/history/retention.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { CopyWorld, mounting } from './copy-world.ts';

/** Keeps one generation for each rollout, as an agent does, and names it after the step that caused it. */
async function story(): Promise<{
  readonly world: CopyWorld;
  readonly step: (name: string, change: string | CommandBody) => Promise<string[]>;
}> {
  const world = await CopyWorld.with({ services: { db: { ...mounting('data'), image: 'db:1' } } });
  await world.pass(10); // Until the rollout is complete.
  world.crashes = ({ spec }) => spec.workload.image?.includes('bad') === true;
  let kept: { name: string; uid: string; reason: 'rollout'; time: string; rollout: string }[] = [];
  const step = async (name: string, change: string | CommandBody): Promise<string[]> => {
    if (typeof change !== 'string') world.run(change);
    else world.applyApp({ services: { db: { ...mounting('data'), image: change } } });
    await world.pass(15);
    const { revision } = world.lab.service('db').status;
    const replica = world.rows().find(({ spec }) => spec.revision === revision);
    expect(replica).toBeDefined();
    const { volumes = [], rollout = '', since = '' } = replica?.spec.keep ?? {};
    for (const { uid } of volumes) {
      kept.unshift({ name, uid, reason: 'rollout', time: rollout, rollout });
      const { removed } = surplusOfRollouts(kept, { uid, count: 1, since });
      kept = kept.filter((one) => !removed.includes(one));
    }
    return kept.map((one) => one.name);
  };
  return { world, step };
}

test('each rollout replaces the data that the previous one has kept', async () => {
  const { world, step } = await story();
  expect(world.rows().map(({ spec }) => spec.keep)).toEqual([undefined]);
  expect(await step('second', 'db:2')).toEqual(['second']);
  expect(await step('third', 'db:3')).toEqual(['third']);
});

test('an undo and a restart keep nothing, but a restart that pulls the image does', async () => {
  const { step } = await story();
  await step('migration', 'db:2');
  expect(await step('undo', { kind: 'service.undo', name: 'db' })).toEqual(['migration']);
  expect(await step('restart', { kind: 'service.restart', name: 'db' })).toEqual(['migration']);
  expect(await step('pull', { kind: 'service.restart', name: 'db', pull: true })).toContain('pull');
});

test('the data from before a failed rollout outlasts its retries, until the rollout after a success', async () => {
  const { step } = await story();
  await step('first try', 'db:bad-1');
  expect(await step('second try', 'db:bad-2')).toEqual(['second try', 'first try']);
  expect(await step('success', 'db:2')).toEqual(['success', 'first try']);
  expect(await step('next', 'db:3')).toEqual(['next']);
});

test.each<CommandBody>([
  { kind: 'service.restart', name: 'db' },
  { kind: 'setting.put', name: 'mode', data: 'second' },
])('$kind keeps the data only if its program has never completed a rollout', async (change) => {
  const app = (image: string, env = {}): Parameters<CopyWorld['applyApp']>[0] => ({
    services: { db: { ...mounting('data'), image, env } },
  });
  const env = { MODE: '${settings.mode}' };
  const keepsAfter = async (image: string): Promise<boolean> => {
    const world = await CopyWorld.with(app('db:1'));
    world.run({ kind: 'setting.put', name: 'mode', data: 'first' });
    world.applyApp(app('db:1', env));
    await world.pass(15);
    world.applyApp(app(image, env));
    world.run(change);
    await world.pass(15);
    return world.running('db')[0]?.spec.keep !== undefined;
  };
  expect([await keepsAfter('db:1'), await keepsAfter('db:2')]).toEqual([false, true]);
});

test('applying the earlier manifest again spares the data from before the migration', async () => {
  const { step } = await story();
  await step('migration', 'db:2');
  expect(await step('back', 'db:1')).toEqual(['back', 'migration']);
});

test('a member of an app that mounts nothing keeps all volumes of the app', async () => {
  const app = (image: string): Parameters<CopyWorld['applyApp']>[0] => ({
    services: { db: mounting('data', 'logs'), web: { image } },
    together: true,
  });
  const world = await CopyWorld.with(app('web:1'));
  world.applyApp(app('web:2'));
  await world.pass(5);
  expect(world.rows('web').map(({ spec }) => spec.keep?.volumes)).toMatchObject([
    [{ name: 'data' }, { name: 'logs' }],
  ]);
});

test('the orders require the keep only if the manifest asks for it', async () => {
  const volumes = [{ name: 'a' }, { name: 'b', keepBeforeRollout: 1 }, { name: 'c', keepBeforeRollout: 0 }];
  const world = await CopyWorld.with({ services: { db: mounting('a', 'b', 'c') }, volumes });
  const ordered = ordersByNode(world.facts).get('n1')?.groups[0]?.volumes ?? [];
  expect(ordered.map((one) => [one.keepBeforeRollout, one.isKeepRequired])).toEqual([
    [1, undefined],
    [1, true],
    [0, undefined],
  ]);
});
