// A large volume without a holder or reflinks: the steps of its rollouts, with the copier's real decisions and copies.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Launch } from '../../../agent/replicas/step.ts';
import { copierLimits } from '../../../agent/volumes/copier/limits.ts';
import { copyGeneration } from '../../../agent/volumes/copier/local-copy.ts';
import { findDamageIn } from '../../../agent/volumes/copier/seals.ts';
import type { Writers } from '../../../agent/volumes/copier/writers.ts';
import { RolloutKeeper } from '../../../agent/volumes/history/rollouts.ts';
import { localCopyIn, VolumeLayout } from '../../../agent/volumes/layout.ts';
import type { VolumeHost } from '../../../agent/volumes/orders/extension.ts';
import type { RolloutData, RolloutRequest, Work } from '../../../agent/volumes/replication/jobs.ts';
import { keepForRollout } from '../../../agent/volumes/replication/rollout-data.ts';
import { present } from '../../../src/lib/assert.ts';
import { KiB } from '../../../src/lib/limits.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import type { GroupOrder, VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import { temporaryDirectory } from '../rig.ts';

vi.mock('../../../agent/file-systems/traits.ts', async (original) => ({
  ...(await original<object>()),
  hasReflinks: () => false,
}));

const volume = { name: 'photos', uid: 'uid-1' };
const keep = { volumes: [volume], rollout: '2026-01-02T00:00:00.000Z', since: '2026-01-01T00:00:00.000Z' };
const { signal } = new AbortController();

function largeVolume() {
  const limits = { ...copierLimits };
  Object.assign(copierLimits, { smallBytes: 16 * KiB, affordableBytes: 64 * KiB });
  onTestFinished(() => void Object.assign(copierLimits, limits));
  const [layout, data] = [new VolumeLayout(temporaryDirectory()), temporaryDirectory()];
  for (const name of ['db', 'photo', 'deleted']) fs.writeFileSync(join(data, name), randomBytes(100 * KiB));
  const order = { volumes: [{ ...volume, keepBeforeRollout: 1, isCopied: false }], holders: [], keepers: [] };
  const writers: Writers = {
    mappedInodes: async () => new Set(),
    openInodes: async () => new Set(),
    pause: () => Promise.reject(new Error('no service is paused')),
  };
  const copy = (directory: string, isDraft: boolean): Promise<{ time: string }> => {
    const home = localCopyIn(directory, volume.uid);
    fs.mkdirSync(home, { recursive: true });
    const options = { writers, pauseMs: 60_000, reserveBytes: 0, isDraft };
    return copyGeneration([{ data, to: join(home, 'data'), isSealed: true }], options);
  };
  const run = (_job: string, request: RolloutRequest, work: Work): Promise<RolloutData> =>
    keepForRollout(request, {
      order: order as unknown as GroupOrder,
      signal: work.signal,
      dataOf: () => data,
      copyLocally: (_, directory) => copy(directory, false),
      draftLocally: (_, directory) => copy(directory, true),
      askKeepers: () => Promise.reject(new Error('it has no holder')),
    });
  const keeper = new RolloutKeeper(
    {
      layout,
      orders: () => ({ groups: [order] }) as unknown as VolumeOrders,
      run: run as VolumeHost['run'],
      onChange: () => {},
    },
    {
      removal: { remove: async () => {}, makeSpace: async () => {} },
      records: { hasStarted: () => false },
      images: {},
      otherGroups: { keep: async () => undefined },
      note: () => {},
      log: () => {},
    },
  );
  const step = async (name: 'earlyStep' | 'step', more: Partial<RolloutKeep> = {}): Promise<unknown> => {
    const assigned = { held: true, keep: { ...keep, ...more }, workload: {} };
    const launch = {
      replica: { assigned },
      latest: () => assigned,
      isWanted: () => true,
      waitFor: (_what: string, work: Promise<unknown>) => work,
      onProgress: () => {},
    };
    return keeper[name].run?.(launch as unknown as Launch);
  };
  const warnings = (): string[] => keeper.state().warnings?.map(({ message }) => message) ?? [];
  return { layout, data, keeper, step, warnings };
}

const filesIn = (directory: string): [string, string][] =>
  fs.readdirSync(directory).map((name) => [name, fs.readFileSync(join(directory, name), 'base64')]);

test.each(['a new tag', 'an update'])(
  'before %s, it is copied while it runs, and completed after its stop',
  async (how) => {
    const { layout, data, keeper, step, warnings } = largeVolume();
    await (how === 'an update' ? keeper.draft([volume], signal) : step('earlyStep', { isNewImage: true }));
    const drafted = fs.statSync(layout.pathOf('scratch', `draft-${volume.uid}/data/photo`));
    expect(layout.kept()).toEqual([]);
    fs.appendFileSync(join(data, 'db'), 'the last write');
    fs.rmSync(join(data, 'deleted'));
    await (how === 'an update' ? keeper.keepStopped(keep, signal) : step('step', { isNewImage: true }));
    const { path, isExpiring } = present(layout.kept()[0], 'it is kept');
    expect(filesIn(path)).toEqual(filesIn(data));
    expect(fs.statSync(join(path, 'photo'))).toMatchObject({
      ino: drafted.ino,
      birthtimeMs: drafted.birthtimeMs,
    });
    expect([await findDamageIn(dirname(path), {}), isExpiring, warnings()]).toEqual([undefined, true, []]);
    expect(layout.entriesOf('scratch')).toEqual([]);
  },
);

test('an edit does not wait for the copy, but a new image of the same rollout does', async () => {
  const { layout, step, warnings } = largeVolume();
  for (const name of ['earlyStep', 'step'] as const) await step(name);
  expect([layout.kept(), warnings()]).toEqual([[], []]);
  await step('step', { isNewImage: true });
  expect([layout.kept().length, warnings()]).toEqual([1, []]);
});

test('without the space, an update and a new tag are refused, both before the stop', async () => {
  const { layout, keeper, step, warnings } = largeVolume();
  Object.assign(copierLimits, { freeShare: 0 });
  const lack = 'too large for half of the free space';
  await expect(keeper.draft([volume], signal)).rejects.toThrow(lack);
  for (const name of ['earlyStep', 'step'] as const)
    expect([await step(name, { isNewImage: true }), warnings()]).toEqual([
      expect.objectContaining({ reason: 'KEEP_FAILED' }),
      [expect.stringContaining(lack)],
    ]);
  expect([layout.kept(), layout.entriesOf('scratch')]).toEqual([[], []]);
});
