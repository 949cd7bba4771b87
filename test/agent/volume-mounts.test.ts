// An agent never empties a disk that is mounted within an outdated volume directory. It needs root.

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { mountsWithin } from '../../agent/mounts/mount-points.ts';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { KeptRemoval } from '../../agent/volumes/history/removal.ts';
import { keptRecordOf, VolumeLayout } from '../../agent/volumes/layout.ts';
import { Ownership } from '../../agent/volumes/orders/ownership.ts';
import type { VolumeOrders } from '../../src/protocol/agent/volume-orders.ts';
import { canMountTmpfs, mountTmpfs } from '../e2e/mounts.ts';
import { temporaryDirectory } from './rig.ts';

const db = { name: 'db', uid: 'uid-1' };
const generation = { epoch: 1, number: 5, time: '2026-01-01T00:00:00.000Z' };
const orders: VolumeOrders = {
  groups: [],
  discard: [{ ...db, epoch: 2, origin: { kind: 'copy', generation } }],
};

/** The former owner of a volume that has moved. `mount` is a path from the volume's directory. */
function formerOwner(mount: string): { layout: VolumeLayout; ownership: Ownership; path: string } {
  const directory = fs.realpathSync(temporaryDirectory());
  const [layout, directories] = [new VolumeLayout(directory), new VolumeDirectories(directory)];
  const path = directories.pathOf(db.name);
  mountTmpfs(join(path, mount), 1);
  // The mount moves with its directory.
  onTestFinished(() => {
    for (const point of mountsWithin(directory)) spawnSync('umount', ['--lazy', point]);
  });
  fs.mkdirSync(join(path, 'data/library'), { recursive: true });
  fs.writeFileSync(join(path, 'data/library/photo'), 'lake');
  directories.mark(db.name, {
    format: 1,
    uid: db.uid,
    epoch: 1,
    handedOver: { operation: 'move-1', generation },
  });
  const ownership = new Ownership({
    nodeId: 'n1',
    layout,
    directories,
    orders: () => orders,
    isAbandoned: () => false,
    isUsed: () => false,
    copies: () => [],
    take: () => Promise.resolve(),
    adopt: () => Promise.resolve(),
    revert: async () => {},
    onChange: () => {},
    log: () => {},
  });
  onTestFinished(() => ownership.close());
  return { layout, ownership, path };
}

const photosIn = (layout: VolumeLayout): string[] =>
  layout.kept().map(({ path }) => fs.readFileSync(join(path, 'library/photo'), 'utf8'));

test.skipIf(!canMountTmpfs)('a moved volume that contains a mount is set aside instead of removed', () => {
  const { layout, ownership } = formerOwner('data/library');
  ownership.review(true);
  expect(photosIn(layout)).toEqual(['lake']);
});

test.skipIf(!canMountTmpfs)('a directory that is a mount point stays, and a warning says what to do', () => {
  const { ownership, path } = formerOwner('');
  ownership.review(true);
  expect(ownership.state().warnings[0]?.message).toContain('unmount it');
  expect(fs.readdirSync(path).toSorted()).toEqual(['data', 'volume.json']);
});

test.skipIf(!canMountTmpfs)('kept data does not expire while it contains a mount', () => {
  const { layout, path } = formerOwner('data/library');
  layout.keep(path, keptRecordOf(db, 'spare', generation.time));
  for (const kept of layout.kept()) fs.writeFileSync(join(dirname(kept.path), 'age.json'), '{"hours":1000}');
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const removal = new KeptRemoval({ layout, orders: () => orders, onChange: () => {} }, () => {});
  vi.advanceTimersToNextTimer();
  removal.close();
  expect(photosIn(layout)).toEqual(['lake']);
});
