// A service with a directory of its node first goes to the node that has files there.

import { expect, test } from 'vitest';
import { HomeFinder } from '../../src/features/paths/home-finder.ts';
import { AppWorld } from './app-world.ts';

const mount = (source: string) => ({ mounts: [{ source, target: '/data' }] });
const db = mount('/srv/db');

class HomeWorld extends AppWorld {
  /** `files`: what identifies them, by `NODE:PATH`. */
  constructor(files: Readonly<Record<string, string>>) {
    super();
    const finder = new HomeFinder({
      view: this.lab.state,
      ask: async (node, paths) =>
        this.control.liveNodes.has(node) ? paths.map((path) => files[`${node}:${path}`] ?? null) : undefined,
      propose: (term, body) => this.propose(term, body),
      nowMs: () => this.now,
      onError: (error) => this.errors.push(error),
    });
    finder.start(this.lab.term);
    this.waitForHome = (service) => finder.waitOf(service);
  }

  progress(name = 'db') {
    return this.lab.state.services.get(name)?.status.conditions.find(({ type }) => type === 'Progressing');
  }
}

test.each([
  ['no node has files', {}, 'n1'],
  ['one has', { 'n3:/srv/db': 'a' }, 'n3'],
  ['two see the same ones', { 'n2:/srv/db': 'a', 'n3:/srv/db': 'a' }, 'n2'],
  ['all see the same ones', { 'n1:/srv/db': 'a', 'n2:/srv/db': 'a', 'n3:/srv/db': 'a' }, 'n1'],
])('it starts if %s', async (_title, files, node) => {
  const world = new HomeWorld(files);
  await world.deploy(db);
  expect(world.created).toEqual([`db@${node}`]);
});

test('it waits for a cordoned node that has its files', async () => {
  const world = new HomeWorld({ 'n2:/srv/db': 'a' });
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: false });
  await world.deploy(db);
  expect(world.created).toEqual([]);
  await world.submit({ kind: 'node.schedule', name: 'n2', schedulable: true });
  expect(world.created).toEqual(['db@n2']);
});

test('if several nodes have files, its rollout fails until a user chooses, and writes nothing meanwhile', async () => {
  const world = new HomeWorld({ 'n2:/srv/db': 'a', 'n3:/srv/db': 'b' });
  await world.deploy(db);
  expect([world.created, world.progress()?.status]).toEqual([[], 'False']);
  expect(world.progress()?.message).toContain(
    'n2, n3 have files in /srv/db: run `orion unbind db --to NODE`',
  );
  await world.submit({ kind: 'service.unbind', name: 'db', node: 'n3' });
  expect([world.created, world.progress()?.status]).toEqual([['db@n3'], 'True']);
});

test('each replica gets a node with files', async () => {
  const world = new HomeWorld({ 'n2:/srv/db': 'a', 'n3:/srv/db': 'b' });
  await world.deploy({ ...db, replicas: 2 });
  expect(world.replicas('db')).toEqual(['0@n2', '1@n3']);
});

test('an old copy is not chosen while another node is down', async () => {
  const world = new HomeWorld({ 'n2:/srv/db': 'old', 'n3:/srv/db': 'a' });
  await world.pullPlug('n3');
  await world.deploy(db);
  expect([world.created, world.lab.service('db').status.bindings]).toEqual([[], undefined]);
});

test('it waits for a node that is down, and may have its files', async () => {
  const world = new HomeWorld({ 'n3:/srv/db': 'a' });
  await world.pullPlug('n3');
  await world.deploy(db);
  expect([world.created, world.progress()?.message]).toEqual([
    [],
    expect.stringContaining('n3, which may have files'),
  ]);
  world.connect('n3');
  await world.settle();
  expect(world.created).toEqual(['db@n3']);
});

test('a running service that gains a directory moves to its files', async () => {
  const world = new HomeWorld({ 'n3:/srv/db': 'a' });
  await world.deploy({});
  await world.deploy(db);
  expect(world.replicas('db')).toEqual(['0@n3']);
});

test('a whole app goes to the files of one member, and a share on all nodes decides nothing', async () => {
  const nas = Object.fromEntries(['n1', 'n2', 'n3'].map((node) => [`${node}:/mnt/nas`, 'network']));
  const world = new HomeWorld({ ...nas, 'n2:/srv/db': 'a' });
  await world.deployApp({ cache: {}, db: { ...db, dependsOn: ['cache'] }, web: mount('/mnt/nas') });
  expect(world.created.toSorted()).toEqual(['cache@n2', 'db@n2', 'web@n2']);
});

test('an app does not leave its data for the files of a new member', async () => {
  const world = new HomeWorld({ 'n1:/srv/db': 'a', 'n2:/srv/photos': 'b' });
  await world.deployApp({ db });
  await world.deployApp({ db, web: mount('/srv/photos') });
  expect(world.where()).toEqual(['db@n1']);
  expect(world.progress('web')?.message).toContain('n2 has files in /srv/photos, but db has its data on n1');
  await world.submit({ kind: 'service.unbind', name: 'web', node: 'n1' });
  expect(world.created).toEqual(['db@n1', 'web@n1']);
});
