// The images that may give way when a disk is nearly full, after real updates.

import { expect, test } from 'vitest';
import { spareImages } from '../../src/features/prefetch/control/spare-images.ts';
import { unusedImages } from '../../src/server/state/used-images.ts';
import { applyingApp } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { digestOf, UpdateWorld } from './update-world.ts';

const web = { image: 'web:1' };
const images = [1, 2, 3, 4, 5].map((version) => ({
  id: String(version),
  names: [`web@${digestOf(version)}`],
}));

const spareIn = ({ lab, states }: UpdateWorld): string =>
  spareImages({ view: lab.state, states }, images).join();

async function afterUpdates(services: Parameters<typeof UpdateWorld.running>[0]): Promise<UpdateWorld> {
  const world = await UpdateWorld.running(services);
  for (const version of [2, 3, 4]) {
    world.start(version, { tag: String(version) });
    expect(await world.finish()).toBe('updated');
  }
  return world;
}

test('without data, the current image, the one before it and that of a running update stay', async () => {
  const world = await afterUpdates({ web });
  expect([unusedImages(world.lab.state, images), spareIn(world)]).toEqual([['5'], '1,2,5']);
  for (const level of ['a', 'b']) {
    world.run(applyingApp({ web: { image: 'web:4', env: { LEVEL: level } } }));
    await world.pass(20);
  }
  expect(spareIn(world)).toBe('1,2,5');
  world.start(5, { tag: '5' });
  expect([unusedImages(world.lab.state, images), spareIn(world)]).toEqual([[], '1,2']);
});

test('an image stays while a node keeps data on which it has run, or may keep some', async () => {
  const world = await afterUpdates({ web, db: { image: 'db:1', ...mounting('data') } });
  expect(spareIn(world)).toBe('5');
  const report = world.states.current.get('n1');
  expect(report?.kept).toHaveLength(3);
  if (report !== undefined) world.states.onReport('n1', { ...report, kept: report.kept.slice(0, 1) });
  expect(spareIn(world)).toBe('2,5');
  world.states.reset();
  expect(spareIn(world)).toBe('5');
});
