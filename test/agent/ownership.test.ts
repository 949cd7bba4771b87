// What a node remembers about the directories that a restore replaces, or that a move leaves behind.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { VolumeDirectories } from '../../agent/volumes/directories.ts';
import { VolumeLayout } from '../../agent/volumes/layout.ts';
import { Ownership } from '../../agent/volumes/orders/ownership.ts';
import type { VolumeMarker } from '../../src/protocol/agent/agent-directory.ts';
import type { VolumeOrders } from '../../src/protocol/agent/volume-orders.ts';
import { temporaryDirectory } from './rig.ts';

const db = { name: 'db', uid: 'uid-1' };

function newNode() {
  const root = temporaryDirectory();
  const [layout, directories] = [new VolumeLayout(root), new VolumeDirectories(root)];
  const adopt = vi.fn<() => Promise<void>>().mockRejectedValue(new Error('the disk is full'));
  let groups: object[] = [];
  const start = (): Ownership => {
    const started = new Ownership({
      nodeId: 'n1',
      layout,
      directories,
      orders: () => ({ groups, discard: [] }) as unknown as VolumeOrders,
      isAbandoned: () => false,
      isUsed: () => false,
      copies: () => [],
      take: async () => {},
      adopt,
      revert: async () => {},
      onChange: () => {},
      log: () => {},
    });
    onTestFinished(() => started.close());
    return started;
  };
  let ownership = start();
  return {
    layout,
    adopt,
    restart: () => void (ownership = start()),
    create(marker: Partial<VolumeMarker> = {}): void {
      fs.mkdirSync(join(directories.pathOf(db.name), 'data'), { recursive: true });
      directories.mark(db.name, { format: 1, uid: db.uid, epoch: 1, ...marker });
    },
    reviewWithoutDirectory(): void {
      fs.renameSync(directories.pathOf(db.name), join(root, '.away'));
      ownership.review(true);
      fs.renameSync(join(root, '.away'), directories.pathOf(db.name));
    },
    async order(volume: object, owner = 'n1'): Promise<void> {
      groups = [{ owner, volumes: [{ ...db, ...volume }] }];
      ownership.review(true);
      await setImmediate();
    },
  };
}

test.each([
  { between: 'nothing', why: 'replaced' },
  { between: 'a restart', why: 'superseded' },
  { between: 'its absence', why: 'superseded' },
])('with $between before the promotion, a restore keeps the directory as $why', async ({ between, why }) => {
  const node = newNode();
  node.create();
  await node.order({ epoch: 1, operation: { id: 'restore-1', source: {} } });
  if (between === 'a restart') node.restart();
  if (between === 'its absence') node.reviewWithoutDirectory();
  await node.order({ epoch: 2, origin: { kind: 'staged', operation: 'restore-1' } }, 'n2');
  expect(node.layout.kept().map(({ cause, reason }) => cause ?? reason)).toEqual([why]);
});

test('a failed adoption is remembered only while its directory exists', async () => {
  const node = newNode();
  const generation = { epoch: 1, number: 5, time: '2026-01-01T00:00:00.000Z' };
  const moved = { epoch: 2, isCopied: true, origin: { kind: 'copy', generation } };
  node.create({ handedOver: { operation: 'move-1', generation } });
  await node.order(moved, 'n2');
  await node.order(moved, 'n2');
  expect(node.adopt).toHaveBeenCalledTimes(1);
  node.reviewWithoutDirectory();
  await node.order(moved, 'n2');
  expect(node.adopt).toHaveBeenCalledTimes(2);
});
