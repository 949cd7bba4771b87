// Images that share a version move together or not at all, a database keeps its major version, and some versions are only reported.

import { describe, expect, test } from 'vitest';
import { findUpdates } from '../../src/features/alerts/find-updates.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { checkOnRequest } from '../../src/features/updates/check-response.ts';
import type { CheckBody, Checked } from '../../src/features/updates/schema.ts';
import { versionGroups } from '../../src/features/updates/state/shared-versions.ts';
import type { Service } from '../../src/model/objects.ts';
import { partsOfImage } from '../../src/model/services/updates.ts';
import { applyingApp, type Members } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { UpdateWorld } from './update-world.ts';

test.each([
  ['ghcr.io/photos/server:v2.0.3', 'ghcr.io/photos/learning:v2.0.3-cuda', true],
  ['ghcr.io/photos/server:release', 'ghcr.io/photos/learning:release-cuda', true],
  ['photos/server:2', 'docker.io/photos/worker:2', true],
  ['photos/server:2.0', 'photos/worker:2.0@sha256:abc', true],
  ['nas:5000/server:2.0', 'nas:5000/worker:2.0', true],
  ['elastic.example/logstash/logstash:8.15.0', 'elastic.example/kibana/kibana:8.15.0', true],
  ['trails/web:v0.20.0', 'trails/db:v0.20.0', true],
  ['nginx', 'docker.io/library/nginx:latest', true],
  ['photos/server:2.0', 'photos/worker:2.1', false],
  ['node:16', 'library/python:16', false],
  ['ann/notes:1.0.0', 'bob/wiki:1.0.0', false],
  ['lscr.io/linuxserver/sonarr', 'lscr.io/linuxserver/radarr', false],
  ['photos/server:7', 'photos/redis:7', false],
  ['photos/server:7.2.4', 'redis:7.2.4', false],
])('%s and %s share their version: %s', (a, b, isShared) => {
  const services = [a, b].map((image, at) => ({ metadata: { name: `s${at}` }, spec: { image } }) as Service);
  expect(versionGroups(services)).toHaveLength(isShared ? 1 : 2);
});

const auto = { update: { mode: 'auto', tags: '^2' } };

const photos = (web: object = {}, worker: object = web, db: object = {}): Members => ({
  web: { image: 'photos/server:v2.0', ...web },
  worker: { image: 'photos/worker:v2.0-cuda', ...worker },
  db: { image: 'postgres:16.3', ...mounting('data'), ...db },
});

/** The first tag is the one that runs, and each further one has a new image. */
function publish(world: UpdateWorld, repository: string, tags: string): void {
  world.repositories.set(repository, new Map(tags.split(' ').map((tag, at) => [tag, at + 1])));
}

async function released(services: Members): Promise<UpdateWorld> {
  const world = await UpdateWorld.running(services);
  publish(world, 'photos/server', 'v2.0 v2.1');
  publish(world, 'photos/worker', 'v2.0-cuda v2.1-cuda');
  return world;
}

async function request(world: UpdateWorld, body: CheckBody): Promise<Checked> {
  const checked = checkOnRequest({ view: world.lab.state, checks: world.checks, term: world.lab.term }, body);
  return (await Promise.all([checked, world.pass(1)]))[0];
}

const tagsIn = (items: Checked['items'] = []): string[] =>
  items.map(({ service, available }) => `${service} ${partsOfImage(available).tag}`).sort();

/** The tags of the server and the worker after a check, and after the automatic update that may follow. */
async function tagsAfterCheck(world: UpdateWorld): Promise<string> {
  await world.check();
  await world.pass(3);
  await world.finish();
  return ['web', 'worker'].map((name) => world.lab.service(name).spec.image?.split(':')[1]).join(' ');
}

const noticesOf = (world: UpdateWorld): unknown[] =>
  [...findUpdates({ view: world.lab.state, nowMs: world.lab.time } as unknown as Facts)].map(
    ({ summary }) => summary,
  );

describe('`auto`', () => {
  test.each([
    ['lacks the release', new Map([['v2.0-cuda', 1]]), 'does not have this release yet'],
    ['cannot be checked', 'the registry responds with status 500', 'could not be checked'],
  ])('waits while one image %s', async (_case, worker, note) => {
    const world = await released(photos(auto));
    world.repositories.set('photos/worker', worker);
    expect(await tagsAfterCheck(world)).toBe('v2.0 v2.0-cuda');
    expect(world.update().higher?.note).toBe(`worker shares its version, and ${note}`);
    expect((await request(world, { service: 'web' })).items).toEqual([]);
    publish(world, 'photos/worker', 'v2.0-cuda v2.1-cuda');
    expect([await tagsAfterCheck(world), world.update().higher]).toEqual(['v2.1 v2.1-cuda', undefined]);
  });

  test('takes the latest release that all images have', async () => {
    const world = await released(photos(auto));
    publish(world, 'photos/server', 'v2.0 v2.1 v2.2');
    expect(await tagsAfterCheck(world)).toBe('v2.1 v2.1-cuda');
  });
});

test('`auto` gives the new tag to an image that has not changed', async () => {
  const world = await released(photos(auto));
  world.repositories.set('photos/worker', new Map(['v2.0-cuda', 'v2.1-cuda'].map((tag) => [tag, 1])));
  expect(await tagsAfterCheck(world)).toBe('v2.1 v2.1-cuda');
});

test('a new image under the same tag needs none for the others', async () => {
  const world = await UpdateWorld.running(photos({ update: 'auto' }));
  world.repositories.set('photos/server', new Map([['v2.0', 2]]));
  await tagsAfterCheck(world);
  expect([world.versions(), world.versions('worker')]).toEqual([[2], [1]]);
});

test.each([
  [{ update: { tags: '^2' } }, 'is not updated automatically'],
  [{ update: 'auto' }, 'does not follow the same range; run `orion update app/shop --to v2.1`'],
  [{ image: `photos/worker:v2.0@sha256:${'1'.repeat(64)}` }, 'names its image by a digest'],
])('`auto` only notifies if the worker has %j', async (worker, note) => {
  const world = await released(photos(auto, worker));
  expect(await tagsAfterCheck(world)).toMatch(/^v2\.0 v2\.0/);
  expect(noticesOf(world)).toEqual([expect.stringContaining(`worker shares its version, and ${note}`)]);
});

test('an update of a service without a tag takes its group along', async () => {
  const world = await released(photos({ update: { tags: '^2' } }));
  expect(tagsIn((await request(world, { service: 'web' })).items)).toEqual(['web v2.1', 'worker v2.1-cuda']);
});

describe('a named tag', () => {
  test('moves the images of an app that share their version, and never its database', async () => {
    const world = await released(photos());
    publish(world, 'postgres', '16.3 v2.1');
    const { items, warnings } = await request(world, { app: 'shop', to: 'v2.1' });
    expect([tagsIn(items), warnings]).toEqual([['web v2.1', 'worker v2.1-cuda'], []]);
    publish(world, 'photos/worker', 'v2.0-cuda');
    expect((await request(world, { app: 'shop', to: 'v2.1' })).problems).toEqual([
      'worker: the registry has no such image or tag',
    ]);
  });

  test('moves one service, with a warning', async () => {
    const { items, warnings } = await request(await released(photos()), { service: 'web', to: 'v2.1' });
    expect([tagsIn(items), warnings]).toEqual([
      ['web v2.1'],
      [
        'worker shares this version, and stays at v2.0-cuda; `orion update app/shop --to v2.1` moves them together',
      ],
    ]);
  });

  test('lets the others catch up after that', async () => {
    const world = await released(photos({ image: 'photos/server:v2.1' }, { image: 'photos/worker:v2.0' }));
    publish(world, 'photos/server', 'v2.1');
    publish(world, 'photos/worker', 'v2.0 v2.1');
    expect(tagsIn((await request(world, { app: 'shop', to: 'v2.1' })).items)).toEqual(['worker v2.1']);
  });

  test('leaves another program alone, and is refused if that may be meant', async () => {
    const others = { proxy: { image: 'proxy:v3.0' }, mail: { image: 'mail:v1.0' } };
    const world = await released({ ...photos(), ...others });
    publish(world, 'proxy', 'v3.0 v2.1');
    const body = { app: 'shop', to: 'v2.1' };
    expect(tagsIn((await request(world, body)).items)).toEqual(['web v2.1', 'worker v2.1-cuda']);
    publish(world, 'mail', 'v1.0 v2.1');
    await expect(request(world, body)).rejects.toThrow('needs one of its services');
  });
});

test.each([
  ['postgres', '16.3 16.4 17.0', '*', '16.4'],
  ['mariadb', '10.6.1 10.6.2 10.11.0', '*', '10.6.2'],
  ['unknown', '1.1 1.2 2.0', '*', '1.2'],
  ['postgres', '16.3 16.4 17.0', '>=16', '17.0'],
])(
  'beside an app with the range *, %s with the tags %s and the range %s gets %s',
  async (image, tags, range, tag) => {
    const world = await released({
      web: {
        image: 'photos/server:v2.0',
        dependsOn: image === 'unknown' ? ['store'] : [],
        update: { tags: '*' },
      },
      store: { image: `${image}:${tags.split(' ')[0]}`, ...mounting('data'), update: { tags: range } },
    });
    publish(world, 'photos/server', 'v2.0 v3.0');
    publish(world, image, tags);
    expect(tagsIn((await request(world, { app: 'shop' })).items)).toEqual([`store ${tag}`, 'web v3.0']);
  },
);

test.each(['*', '>=1'])('a database keeps its major version if only it has the range %s', async (tags) => {
  const world = await released(photos({ update: { tags: '^2' } }, undefined, { update: { tags } }));
  publish(world, 'postgres', '16.3 16.4 17.0');
  expect(tagsIn((await request(world, { service: 'db' })).items)).toEqual(['db 16.4']);
});

test('a service with the image of a database does not take it to another major version', async () => {
  const update = { tags: '*' };
  const world = await released({
    ...photos({ update }, undefined, { image: 'store:1.1', update }),
    backup: { image: 'store:1.1', update },
  });
  publish(world, 'store', '1.1 1.2 2.0');
  expect(tagsIn((await request(world, { service: 'db' })).items)).toEqual(['backup 1.2', 'db 1.2']);
});

test.each([
  ['^2', 'v2.1'],
  ['~2.0', 'v2.0'],
  [undefined, 'v2.0'],
])('if the range becomes %s after a check, `auto` leads to %s', async (tags, tag) => {
  const world = await released(photos({ update: { tags: '*' } }));
  await world.check();
  world.run(applyingApp(photos({ update: { mode: 'auto', tags } })));
  await world.pass(3);
  await world.finish();
  expect(world.lab.service('web').spec.image).toBe(`photos/server:${tag}`);
});

test.each([
  ['photos/server:v2.0', 'v2.1 v2.1-cuda', undefined],
  ['photos/cron:v2.0', 'v2.0 v2.0-cuda', expect.stringContaining('the job cron shares its version')],
])('beside a job with the image %s, `auto` leads to %s', async (image, tags, obstacle) => {
  const world = await released(photos(auto));
  world.run(applyingApp(photos(auto), { jobs: { cron: { image } } }));
  expect([await tagsAfterCheck(world), world.update().available?.obstacle]).toEqual([tags, obstacle]);
});

test.each([
  ['16.4', expect.stringContaining('run `orion update db --to 16.4`')],
  ['18.1', 'a new major version of a database may need a migration by hand'],
])('a database without a range has a note for the version %s', async (tag, note) => {
  const world = await released(photos());
  publish(world, 'postgres', `16.3 ${tag}`);
  expect((await request(world, { service: 'db' })).higher).toMatchObject([{ note }]);
});

test('without a range, a higher version is reported once, and never applied', async () => {
  const world = await released(photos({ update: 'auto' }));
  expect(await tagsAfterCheck(world)).toBe('v2.0 v2.0-cuda');
  expect(noticesOf(world)).toEqual([expect.stringContaining('run `orion update app/shop --to v2.1`')]);
  const entries = world.lab.log.length;
  const { items, higher } = await request(world, { app: 'shop' });
  expect([items, tagsIn(higher)]).toEqual([[], ['web v2.1', 'worker v2.1-cuda']]);
  expect(world.lab.log).toHaveLength(entries);
});
