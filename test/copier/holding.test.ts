// How long a holder lets kept data delay a failover, and a reader hold up copies and backups.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KeptGenerationReader } from '../../agent/volumes/copier/kept-generation-reader.ts';
import { copierLimits } from '../../agent/volumes/copier/limits.ts';
import { Holding } from '../../agent/volumes/replication/holding.ts';
import { MiB } from '../../src/lib/limits.ts';
import { keeping, newRig, type TestHolder } from './rig.ts';

function withLimits(changes: Partial<Record<keyof typeof copierLimits, number>>): void {
  const limits = { ...copierLimits };
  Object.assign(copierLimits, changes);
  onTestFinished(() => void Object.assign(copierLimits, limits));
}

function holdingOn({ copies }: TestHolder): Holding {
  const options = { copies, place: { use: () => {} }, onChange: () => {}, onError: () => {}, log: () => {} };
  return new Holding(options as unknown as ConstructorParameters<typeof Holding>[0]);
}

test('the volumes of a failover share one time limit for their kept data, and the smallest goes first', async () => {
  withLimits({ smallBytes: 0, detachMs: 2_000 });
  const rig = newRig();
  const volumes = [
    ...['films', 'music', 'photos'].map((name) => rig.volume(name, { slow: randomBytes(2 * MiB) })),
    rig.volume('db', { rows: 'text' }),
  ];
  const holder = await rig.holder();
  await rig.push(volumes, [holder], keeping(1));
  const save = Reflect.get(KeptGenerationReader.prototype, 'save');
  let stalls = 0;
  const slowDisk = vi.spyOn(KeptGenerationReader.prototype, 'save');
  onTestFinished(() => slowDisk.mockRestore());
  slowDisk.mockImplementation(async function (this: KeptGenerationReader, file, blocks) {
    if (file.size < MiB) return save.call(this, file, blocks);
    stalls += 1;
    const { signal } = this.options.work;
    await new Promise((resolve) => signal?.addEventListener('abort', resolve));
    throw signal?.reason;
  });

  await holdingOn(holder).take(volumes, async (copies) => {
    for (const { data } of copies) fs.renameSync(data, rig.place());
  });
  expect(stalls).toBe(1);
  const shared = holder.kept().filter(({ home }) => holder.dependents().some((id) => home.endsWith(id)));
  expect(shared.map(({ name }) => name).toSorted()).toEqual(['films', 'music', 'photos']);
});
