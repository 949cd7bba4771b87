// Apps that share a container's namespace or a volume are placed and moved as one, and keep their own data.

import { expect, test } from 'vitest';
import { planRestore } from '../../src/features/updates/control/way-back.ts';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import { versionUsersOf } from '../../src/features/volumes/versions/entries.ts';
import { present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { Lab } from '../state/lab.ts';
import { applyingApp, AppWorld, type Members } from './app-world.ts';
import { OperationWorld } from './operation-world.ts';

const inVpn = { container: { network: 'service:vpn' } };
const placesOf = (world: AppWorld): string =>
  ['vpn', 'loader', 'index'].flatMap((app) => world.where(app)).join(' ');

const rowOf = ({ lab }: OperationWorld, name: string): Volume =>
  present(lab.state.table('volume').get(name), 'the volume exists');

async function behindVpn<World extends AppWorld | OperationWorld>(
  world: World,
  loader: object = {},
): Promise<World> {
  await world.deployApp({ vpn: {} }, { name: 'vpn', together: true });
  await world.deployApp({ loader: { ...inVpn, ...loader } }, { name: 'loader', together: true });
  await world.deployApp(
    { index: { container: { pid: 'service:loader' } } },
    { name: 'index', together: true },
  );
  return world;
}

test('they start on the node of the container that they join, and leave it together', async () => {
  const world = await behindVpn(new AppWorld());
  expect(placesOf(world)).toBe('vpn@n1 loader@n1 index@n1');
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(placesOf(world)).toBe('vpn@n2 loader@n2 index@n2');
  await world.pullPlug('n2');
  expect(placesOf(world)).toBe('vpn@n3 loader@n3 index@n3');
});

test('what one of them needs holds for all, until it is deleted', async () => {
  const world = new AppWorld();
  world.connect('n3', { labels: { ssd: 'yes' } });
  await behindVpn(world, { placement: { labels: { ssd: 'yes' } } });
  expect(placesOf(world)).toBe('vpn@n3 loader@n3 index@n3');
  await world.submit({ kind: 'node.drain', name: 'n3' });
  expect(placesOf(world)).toBe('vpn@n3 loader@n3 index@n3');
  for (const name of ['index', 'loader']) await world.submit({ kind: 'service.delete', name });
  expect([placesOf(world), world.lab.service('vpn').status.joinedApps]).toEqual(['vpn@n1', undefined]);
});

test('the volume of one takes the others along', async () => {
  const world = await behindVpn(await OperationWorld.with({ vpn: {} }, { name: 'vpn', together: true }), {
    mounts: [{ volume: 'data', target: '/data' }],
  });
  await world.pass(3);
  const { users } = groupIn(world.lab.state, rowOf(world, 'data'));
  expect(users.map(({ metadata }) => metadata.name).sort()).toEqual(['index', 'loader', 'vpn']);
  await world.move('n2');
  await world.complete();
  await world.complete();
  await world.settle();
  expect(world.where()).toEqual(['index@n2', 'loader@n2', 'vpn@n2']);
});

test('the version of that volume has only the app that writes to it', async () => {
  const first = await OperationWorld.with({ vpn: {} }, { name: 'vpn', together: true });
  const world = await behindVpn(first, { mounts: [{ volume: 'data', target: '/data' }] });
  const player = { mounts: [{ volume: 'data', target: '/data', readOnly: true }] };
  await world.deployApp({ player }, { name: 'player', together: true });
  const users = versionUsersOf([rowOf(world, 'data')], rowsOf(world.lab.state));
  expect(users.map(({ metadata }) => metadata.name)).toEqual(['loader']);
});

test('an app whose data is on another node cannot join', async () => {
  const world = new AppWorld();
  const [vpn, loader] = ['vpn', 'loader'].map((name) => ({ mounts: [{ volume: name, target: '/data' }] }));
  await world.deployApp({ vpn: { ...vpn } }, { name: 'vpn' });
  await world.deployApp({ loader: { ...loader } }, { name: 'loader' });
  expect(world.run(applyingApp({ loader: { ...loader, ...inVpn } }, { name: 'loader' }))).toMatchObject({
    code: 'CONFLICT',
  });
});

test('beside a peer of the previous release, no apps are joined, also if a service changes its app', () => {
  const lab = new Lab(undefined, 5);
  const commands = [
    applyingApp({ vpn: {}, loader: inVpn }, { name: 'loader' }),
    { kind: 'service.delete', name: 'vpn' } as const,
    applyingApp({ vpn: {} }, { name: 'vpn' }),
  ];
  expect(commands.map((one) => lab.refusal(one))).toEqual([undefined, undefined, undefined]);
  expect(lab.service('loader').status.joinedApps).toBeUndefined();
});

async function withLibrary(isPlayerReadOnly: boolean): Promise<OperationWorld> {
  const appWith = (name: string, source: string, readOnly: boolean): Members => ({
    [name]: {
      mounts: [
        { volume: name, target: '/config' },
        { source, target: '/media', readOnly },
      ],
    },
  });
  const world = await OperationWorld.with(appWith('loader', '/srv/media', false), {
    name: 'loader',
    together: true,
  });
  for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
  await world.deployApp(appWith('player', '/srv/link/tv', isPlayerReadOnly), {
    name: 'player',
    together: true,
  });
  const source = { kind: 'path', path: '/srv/media' } as const;
  const volumes = [
    { volume: 'data', source, sharedWith: ['player'], links: { '/srv/link/tv': '/srv/media/tv' } },
  ];
  expect(world.run({ kind: 'volume.convert', id: 'shared', app: 'loader', to: 'n1', volumes })).toEqual({
    kind: 'done',
  });
  return world;
}

test('a conversion stops all apps that share the directory, and gives them the volume in one entry', async () => {
  const world = await withLibrary(false);
  const running = (): string[] => world.where();
  expect(running()).toEqual(['loader@n1', 'player@n1']);
  await world.complete();
  await world.pass(3);
  expect([world.volume().operation?.step, running()]).toEqual(['finishing', []]);
  await world.complete();
  await world.settle();
  expect([running(), world.volume().usedBy]).toEqual([
    ['loader@n1', 'player@n1'],
    ['loader', 'player'],
  ]);
  expect(world.lab.service('player').spec.volumes).toContainEqual({
    volume: 'data',
    subPath: 'tv',
    target: '/media',
  });
  const again = { player: { mounts: [{ source: '/srv/link/tv', target: '/media' }] } };
  expect(world.run(applyingApp(again, { name: 'player' }))).toMatchObject({ code: 'CONFLICT' });
});

test.each([
  ['loader', true, ['data', 'loader']],
  ['loader', false, ['loader']],
  ['player', true, ['player']],
])(
  'an undo of %s, if it is %s that the player only reads, restores %j',
  async (app, isReadOnly, restored) => {
    const world = await withLibrary(isReadOnly);
    await world.complete();
    await world.complete();
    await world.settle();
    const time = '2100-01-01T00:00:00.000Z';
    const kept = ['data', 'loader', 'player'].map((name) => {
      const { uid } = rowOf(world, name).metadata;
      return { name, uid, id: 'kept', rollout: time, time, reason: 'rollout', path: '/' } as const;
    });
    world.states.onReport('n1', { ...present(world.states.current.get('n1'), 'it is up'), kept });
    const view = world.lab.state;
    const plan = planRestore({ view, states: world.states }, groupIn(view, rowOf(world, 'data')), time, app);
    expect(typeof plan === 'object' ? Object.keys(plan.request.sources) : plan).toEqual(restored);
  },
);
