// The order in which a node backs up its groups.

import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Backups, type BackupsOptions } from '../../agent/volume-backups/backups.ts';
import type { VolumeOrders } from '../../src/protocol/agent/volume-orders.ts';

// No target responds.
vi.mock('../../agent/volume-backups/repository.ts', () => ({
  openRepository: async (_node: unknown, _repository: unknown, signal: AbortSignal) => {
    await once(signal, 'abort');
    throw signal.reason;
  },
}));

function ordersFor(...names: readonly string[]): VolumeOrders {
  const volumes = names.map((name) => ({ name, uid: name }));
  const backups = volumes.map((volume) => ({ id: volume.name, volume, repository: { target: 'nas' } }));
  const groups = volumes.map((volume) => ({ volumes: [volume] }));
  return { groups, restic: { backups } } as unknown as VolumeOrders;
}

test('groups take turns, and pass a backup that takes long', async () => {
  vi.useFakeTimers();
  const host = { layout: {}, onChange: () => {} };
  const backups = new Backups({ host, log: () => {} } as unknown as BackupsOptions);
  onTestFinished(() => {
    backups.close();
    vi.useRealTimers();
  });
  const runningAfter = async (minutes: number): Promise<unknown[]> => {
    await vi.advanceTimersByTimeAsync(minutes * 60_000);
    const { progress = [] } = backups.state();
    return progress.filter(({ activity }) => activity.includes('nas')).map(({ id }) => id);
  };
  backups.onOrders(ordersFor('photos', 'db', 'mail'));
  expect(await runningAfter(1)).toEqual(['photos']);
  expect(await runningAfter(5)).toEqual(['photos', 'db']);
  backups.onOrders(ordersFor('photos', 'mail'));
  expect(await runningAfter(0)).toEqual(['photos', 'mail']);
});
