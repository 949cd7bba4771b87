// The leader's part of missing disks and volumes that are held back.

import { expect, test } from 'vitest';
import { planAcceptance } from '../../src/features/places/routes.ts';
import { volumeEpoch } from '../../src/features/volumes/control/copies.ts';
import { ordersToCheckFiles } from '../../src/features/volumes/control/faults.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { present } from '../../src/lib/assert.ts';
import type { Place } from '../../src/model/volumes/place-schema.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import type { VolumeFault, VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { CopyWorld, mounting } from './copy-world.ts';

const missing = { kind: 'missing', message: 'it lacks its identity' } as const;

async function atLevel4(): Promise<CopyWorld> {
  const world = await CopyWorld.with();
  return world;
}

function record(world: CopyWorld, node: string, place: Omit<Place, 'name'>): unknown {
  world.run({
    kind: 'node.places',
    fence: { term: world.lab.term },
    node,
    places: [{ name: 'default', ...place }],
  });
  return placeOf(world.lab.state.nodes.get(node));
}

/** Changes the report of a node, which then stays as it is. */
function report(world: CopyWorld, node: string, change: Partial<VolumeState>): void {
  world.stalled.add(node);
  world.states.onReport(node, {
    ...present(world.states.current.get(node), 'it has reported'),
    places: [],
    ...change,
  });
}

function reportFault(world: CopyWorld, kind: VolumeFault['kind']): void {
  const volume = volumeEpoch(world.row());
  report(world, 'n1', {
    missing: [volume],
    faults: [{ ...volume, kind, message: 'a cause', isSettled: true }],
  });
}

test('the cluster keeps the identity of a place until a user gives it up', async () => {
  const world = await atLevel4();
  const accept = (): unknown => world.run({ kind: 'node.acceptDisk', name: 'n2', disk: 'default' });
  record(world, 'n2', { id: 'old' });
  expect(accept()).toMatchObject({ code: 'CONFLICT' });
  world.connect('n2');
  expect([record(world, 'n2', {}), record(world, 'n2', { id: 'new' })]).toMatchObject([
    { id: 'old' },
    { id: 'old' },
  ]);

  record(world, 'n2', { id: 'old', problem: missing });
  accept();
  expect(record(world, 'n2', { id: 'old', problem: missing })).toMatchObject({ isGivenUp: true });
  expect(ordersToCheckFiles('n2', { groups: [] }, world.facts).places).toEqual([
    { name: 'default', id: 'old', isGivenUp: true },
  ]);
  expect(record(world, 'n2', { id: 'new' })).toEqual({
    name: 'default',
    id: 'new',
    recordedIn: world.lab.state.clusterId,
  });
});

test('a restored cluster adopts the places that its nodes have', async () => {
  const world = await atLevel4();
  record(world, 'n2', { id: 'old' });
  world.backUp()();
  expect(ordersToCheckFiles('n2', { groups: [] }, world.facts).places).toBeUndefined();
  expect(record(world, 'n2', { id: 'new' })).toMatchObject({ id: 'new' });
});

test('a node without its disk gets no new volume, and is no target of a move', async () => {
  const world = await atLevel4();
  for (const node of ['n2', 'n3']) record(world, node, { id: node, problem: missing });
  world.applyApp({ services: { blog: mounting('posts') } });
  await world.pass(3);
  expect(world.row('posts').status.node).toBe('n1');
  const move = { kind: 'volume.begin', id: 'm', operation: 'move', name: 'data', to: 'n2' } as const;
  expect(world.run(move)).toMatchObject({ code: 'CONFLICT' });
});

test.each(['missing', 'failing', 'heldBack'] as const)(
  'a volume with the fault "%s" has an outage, and can fail over although its node is up',
  async (kind) => {
    const world = await atLevel4();
    reportFault(world, kind);
    const { outage, heldBack, warnings = [] } = world.status();
    expect([outage?.includes('a cause'), heldBack === true]).toEqual([true, kind === 'heldBack']);
    expect(warnings[0]).toContain('orion volume failover data');
    expect(warnings[0]?.includes('orion volume accept data')).toBe(kind === 'heldBack');
    expect(world.failOver()).toBeUndefined();
  },
);

test('only a volume that is held back, in the epoch that the user has seen, can be accepted', async () => {
  const world = await atLevel4();
  const { epoch } = world.row().status;
  expect(() => planAcceptance(world.row(), epoch, world.facts)).toThrow('not held back');
  reportFault(world, 'heldBack');
  expect(() => planAcceptance(world.row(), epoch + 1, world.facts)).toThrow('has changed');
  const command = planAcceptance(world.row(), epoch, world.facts);
  expect([world.run(command), world.run(command)]).toMatchObject([{ kind: 'done' }, { code: 'CONFLICT' }]);
  expect(world.status()).toMatchObject({
    node: 'n1',
    epoch: epoch + 1,
    origin: { kind: 'directory', epoch },
  });
  expect(world.status().outage).toBeUndefined();
});

test('a former holder keeps a copy that was never offered to it, and the owner hears of it', async () => {
  const world = await atLevel4();
  const volume = volumeEpoch(world.row());
  const former = world.copies()[0] === 'n2' ? 'n3' : 'n2';
  const generation = { epoch: volume.epoch, number: 2, time: new Date(0).toISOString() };
  report(world, former, { copies: [{ name: volume.name, uid: volume.uid, generation }] });
  const after = (offered: number): unknown => {
    const lineage = { offered: { n2: 99, n3: 99, [former]: offered }, inherited: 0 };
    report(world, 'n1', { directories: [{ ...volume, lineage }] });
    const orders = ordersByNode(world.facts);
    const { witnesses = [] } = ordersToCheckFiles(
      'n1',
      present(orders.get('n1'), 'the owner has orders'),
      world.facts,
    );
    return {
      witnesses: witnesses.map(({ node }) => node),
      discards: orders.get(former)?.discard.length ?? 0,
    };
  };
  expect(after(1)).toEqual({ witnesses: [former], discards: 0 });
  expect(after(2)).toEqual({ witnesses: [], discards: 1 });
});

test('a failover prefers the copy that a rollback has left ahead to one with a higher number', async () => {
  const world = await atLevel4();
  const { name, uid, epoch } = volumeEpoch(world.row());
  const time = new Date(0).toISOString();
  report(world, 'n2', { copies: [{ name, uid, generation: { epoch, number: 12, time } }] });
  report(world, 'n3', { copies: [{ name, uid, generation: { epoch, number: 9, time } }] });
  report(world, 'n1', {
    directories: [{ name, uid, epoch, lineage: { offered: { n2: 12, n3: 5 }, inherited: 0 } }],
  });
  reportFault(world, 'heldBack');
  expect([world.failOver(), world.row().status.node]).toEqual([undefined, 'n3']);
});
