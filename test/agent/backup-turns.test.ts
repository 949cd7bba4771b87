// The order in which a node backs up its groups, and how often it tries.

import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Backups, type BackupsOptions } from '../../agent/volume-backups/backups.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { VolumeOrders } from '../../src/protocol/agent/volume-orders.ts';

// Only the target `usb` responds.
vi.mock('../../agent/volume-backups/repository.ts', () => ({
  openRepository: async (_node: unknown, { target }: { target: string }, signal: AbortSignal) => {
    if (target === 'usb') return {};
    await once(signal, 'abort');
    throw signal.reason;
  },
  prepareRepository: async () => [],
}));

function ordersFor(names: readonly string[], target = 'nas'): VolumeOrders {
  const volumes = names.map((name) => ({ name, uid: name }));
  const backups = volumes.map((volume) => ({ id: volume.name, volume, repository: { target } }));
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
  backups.onOrders(ordersFor(['photos', 'db', 'mail']));
  expect(await runningAfter(1)).toEqual(['photos']);
  expect(await runningAfter(5)).toEqual(['photos', 'db']);
  backups.onOrders(ordersFor(['photos', 'mail']));
  expect(await runningAfter(0)).toEqual(['photos', 'mail']);
});

test('a backup starts again after a rollout has interrupted it, but not without end', async () => {
  let attempts = 0;
  const withGenerations = async (): Promise<void> => {
    if (++attempts < 1_000) throw new OrionError('STALE', 'a rollout has needed the copy');
  };
  const host = { layout: {}, onChange: () => {}, withGenerations };
  const backups = new Backups({ host, log: () => {} } as unknown as BackupsOptions);
  backups.onOrders(ordersFor(['db'], 'usb'));
  await expect
    .poll(() => backups.state().results)
    .toMatchObject([{ error: 'a rollout has needed the copy' }]);
  expect(attempts).toBe(10);
});
