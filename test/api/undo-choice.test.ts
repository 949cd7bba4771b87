// An undo that would start an earlier image on the data of a later one needs the user's choice, and no other undo does.

import { expect, test } from 'vitest';
import type { Members } from '../control/app-world.ts';
import { mounting } from '../control/copy-world.ts';
import { VersionWorld } from '../control/version-world.ts';
import { followerOf } from './volume-follower.ts';

const undoApp = ['post /api/apps/{name}/undo', { name: 'shop' }] as const;
const undoService = ['post /api/services/{name}/undo', { name: 'web' }] as const;
const refused = '409 CHOICE_REQUIRED';
const share = { mounts: [{ source: '/mnt/nas', target: '/data', shared: true }] };
const withVolume = (web: object): Members => ({ web: { ...mounting('data'), ...web } });

async function changed(fileOf: (web: object) => Members, web: object, broken = '') {
  const world = new VersionWorld();
  world.broken.add(broken);
  await world.deployApp(fileOf({ image: 'app:1' }));
  await world.deployApp(fileOf({ image: 'app:1', ...web }));
  return { world, ask: await followerOf(world) };
}

test.for<[string, (web: object) => Members, RegExp]>([
  ['a volume', withVolume, /--with-data.*--keep-data/],
  [
    'its database',
    (web) => ({ db: { image: 'db:db', ...mounting('data') }, web }),
    /--with-data.*--keep-data/,
  ],
  ['a share', (web) => ({ web: { ...share, ...web } }), /^(?!.*--with-data).*--keep-data/],
])('with data in %s, an earlier image needs keepData', async ([, fileOf, hints]) => {
  const { world, ask } = await changed(fileOf, { image: 'app:2' });
  for (const [route, path] of [undoApp, undoService])
    expect((await ask<{ detail: string }>(route, refused, { path, body: {} })).detail).toMatch(hints);
  await ask(undoApp[0], '202', { path: undoApp[1], body: { keepData: true } });
  expect(world.lab.service('web').spec.image).toBe('app:1');
});

test.for<[string, (web: object) => Members, object]>([
  ['the app has no data', (web) => ({ web }), { image: 'app:2' }],
  ['the images are the same', withVolume, { env: { LEVEL: 'debug' } }],
  ['the later image has never started', withVolume, { image: 'app:missing', rollout: { onFailure: 'stop' } }],
])('no choice is needed if %s', async ([, fileOf, web]) => {
  const { world, ask } = await changed(fileOf, web);
  await ask(undoService[0], '200', { path: undoService[1], body: {} });
  expect(world.lab.service('web').status.revision).toBe(3);
});

test('a tag that was pulled again is another image', async () => {
  const { world, ask } = await changed(withVolume, {});
  world.registry.set('app:1', '1b');
  await world.submit({ kind: 'service.restart', name: 'web', pull: true });
  await ask(undoApp[0], refused, { path: undoApp[1], body: {} });
  expect(world.versions()).toEqual(['1b']);
});

test('a rollout whose image has run on the data is not aborted', async () => {
  const { world, ask } = await changed(withVolume, { image: 'app:2' }, '2');
  const path = undoService[1];
  await ask('post /api/services/{name}/rollout', refused, { path, body: { action: 'abort' } });
  await ask(undoService[0], '200', { path, body: { keepData: true } });
  expect(world.lab.service('web').spec.image).toBe('app:1');
});

test('an undo with data is refused if it would restore none', async () => {
  const { ask } = await changed((web) => ({ web: { ...share, ...web } }), { image: 'app:2' });
  const request = { path: undoApp[1], body: {} };
  expect(await ask('post /api/apps/{name}/undo-with-data', '409 CONFLICT', request)).toMatchObject({
    detail: expect.stringContaining('--keep-data'),
  });
});
