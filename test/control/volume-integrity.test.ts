// What the leader does about damage, collapses and copies that are no longer needed.

import { expect, test } from 'vitest';
import { findDamage } from '../../src/features/alerts/find-damage.ts';
import type { Facts } from '../../src/features/alerts/finding.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { present } from '../../src/lib/assert.ts';
import type { VolumeNotice } from '../../src/protocol/agent/volume-orders.ts';
import { CopyWorld } from './copy-world.ts';

/** All nodes keep their reports from now on, and n1 adds a notice. */
function notify(world: CopyWorld, kind: VolumeNotice['kind']): void {
  for (const node of world.control.liveNodes) world.stalled.add(node);
  const notices = [{ uid: world.row().metadata.uid, id: `${kind}-1`, kind, message: '"photo"' }];
  world.states.onReport('n1', { ...present(world.states.current.get('n1'), 'it has reported'), notices });
}

test('each notice gives one event, and only damage raises an alert', async () => {
  const world = await CopyWorld.with();
  const counts = (): number[] => [
    world.events('VolumeCollapsed').length,
    world.events('VolumeDamaged').length,
    findDamage(world.facts as unknown as Facts).length,
  ];
  notify(world, 'collapse');
  await world.pass(8);
  expect(counts()).toEqual([1, 0, 0]);
  notify(world, 'damage');
  await world.pass(8);
  expect([counts(), world.status().announced]).toEqual([
    [1, 1, 1],
    ['collapse-1', 'damage-1'],
  ]);
});

test('a surplus copy is removed only if a holder has its generation, and the volume has no damage', async () => {
  const world = await CopyWorld.with();
  const held = present(world.states.current.get('n2'), 'it has reported');
  const fateOf = (behind: number): unknown => {
    const copies = structuredClone(held.copies);
    for (const { generation } of copies) generation.number -= behind;
    world.states.onReport('n3', { ...held, copies });
    return ordersByNode(world.facts)
      .get('n3')
      ?.discard.map(({ fate }) => fate);
  };
  expect([fateOf(0), fateOf(1)]).toEqual([['remove'], [undefined]]);
  notify(world, 'damage');
  expect(fateOf(0)).toEqual(['keep']);
});

test('kept data does not expire while its volume is unavailable', async () => {
  const world = await CopyWorld.with();
  const { name, uid } = world.row().metadata;
  const endangered = (): unknown => {
    const kept = [
      { name, uid, id: 'id', reason: 'replaced' as const, time: '2026-01-01T00:00:00Z', path: '/' },
    ];
    world.states.onReport('n3', { ...present(world.states.current.get('n3'), 'it has reported'), kept });
    return ordersByNode(world.facts).get('n3')?.endangered;
  };
  expect(endangered()).toBeUndefined();
  world.kill('n1');
  await world.pass(12);
  expect(endangered()).toEqual([uid]);
});
