// How long a holder lets kept data delay a failover, and a reader hold up copies and backups. Its regular
// verification outlasts errors.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KeptGenerationReader } from '../../agent/volumes/copier/kept-generation-reader.ts';
import { copierLimits } from '../../agent/volumes/copier/limits.ts';
import type { CopierConfig, Loan } from '../../agent/volumes/replication/calls.ts';
import { Holding } from '../../agent/volumes/replication/holding.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { MiB } from '../../src/lib/limits.ts';
import type { Log } from '../../src/lib/log.ts';
import { keeping, newRig, type TestHolder } from './rig.ts';

function withLimits(changes: Partial<Record<keyof typeof copierLimits, number>>): void {
  const limits = { ...copierLimits };
  Object.assign(copierLimits, changes);
  onTestFinished(() => void Object.assign(copierLimits, limits));
}

function holdingOn({ copies }: TestHolder, onChange = (): void => {}, log: Log = () => {}): Holding {
  const options = { copies, place: { use: () => {} }, onChange, onError: () => {}, log };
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

/** A holder whose copy of 120 files has a reader that never ends by itself. */
async function beingRead(reader: Loan['reader'], isLegacy = false) {
  const rig = newRig();
  const files = Object.fromEntries(Array.from({ length: 120 }, (_, at) => [`mail/${at}`, 'text']));
  const volume = rig.volume('db', files);
  const holder = await rig.holder();
  await rig.push([volume], [holder]);
  let onChange: (() => void) | undefined;
  const holding = holdingOn(holder, () => onChange?.());
  const held = [{ owner: 'owner', volumes: [volume], keepers: isLegacy ? undefined : [] }];
  holding.configure({ owned: [], held, discard: [], awaited: [] } as unknown as CopierConfig);
  holder.receive = (stream) =>
    new Promise<void>((resolve) => {
      onChange = resolve;
      holding.receive(stream, 'owner', () => Promise.resolve(false));
    });
  const hold = (kind: Loan['reader'], read: Parameters<Holding['hold']>[2]): Promise<void> =>
    holding.hold({ id: '', volumes: [volume], reader: kind }, new AbortController().signal, read);
  const begin = (): Promise<AbortSignal> =>
    new Promise((resolve) => {
      hold(reader, async (_, ended = new AbortController().signal) => {
        resolve(ended);
        await once(ended, 'abort');
      }).catch(() => {});
    });
  const read = (kind: Loan['reader']): Promise<void> => hold(kind, () => Promise.resolve());
  return { rig, volume, holder, signal: await begin(), begin, read };
}

test.each([
  ['download', true],
  ['backup', true],
  [undefined, false],
] as const)('a reader (%s) that holds up a copy for too long is ended: %s', async (reader, isEnded) => {
  const { rig, volume, holder, signal } = await beingRead(reader);
  // The holder has to keep the generation before this collapse, which it cannot do under a reader.
  fs.rmSync(join(volume.data, 'mail'), { recursive: true });
  await expect(rig.push([volume], [holder])).rejects.toThrow('is being read');
  expect(signal.aborted).toBe(false);
  withLimits({ readerGraceMs: 0 });
  await expect(rig.push([volume], [holder])).rejects.toThrow('is being read');
  expect(signal.aborted).toBe(isEnded);
  await rig.push([volume], [holder]).catch(() => {});
  expect([holder.numbers(), holder.kept().length]).toEqual(isEnded ? [[2], 1] : [[1], 0]);
});

test.each(['backup', 'download'] as const)(
  'a %s that was ended may finish at its next try',
  async (reader) => {
    const { rig, volume, holder, signal, begin } = await beingRead(reader);
    withLimits({ readerGraceMs: 0 });
    fs.rmSync(join(volume.data, 'mail'), { recursive: true });
    await expect(rig.push([volume], [holder])).rejects.toThrow('is being read');
    await setImmediate();
    const again = await begin();
    await expect(rig.push([volume], [holder])).rejects.toThrow('is being read');
    expect([signal.aborted, again.aborted]).toEqual([true, false]);
  },
);

test('a backup gets a new grace period once a copy has passed it', async () => {
  const { rig, volume, holder, signal } = await beingRead('backup');
  const [mail, away] = [join(volume.data, 'mail'), rig.place()];
  fs.renameSync(mail, away);
  await expect(rig.push([volume], [holder])).rejects.toThrow('is being read');
  fs.renameSync(away, mail);
  await rig.push([volume], [holder]);
  withLimits({ readerGraceMs: 1 });
  fs.renameSync(mail, away);
  await expect(rig.push([volume], [holder])).rejects.toThrow('is being read');
  expect(signal.aborted).toBe(false);
});

test('a download that holds up a backup for too long is ended, but not for another download', async () => {
  const { rig, volume, holder, signal, read } = await beingRead('download');
  fs.writeFileSync(join(volume.data, 'new'), 'text');
  await rig.push([volume], [holder]);
  await expect(read('backup')).rejects.toThrow('is being read');
  withLimits({ readerGraceMs: 0 });
  await expect(read('download')).rejects.toThrow('is being read');
  expect(signal.aborted).toBe(false);
  await expect(read('backup')).rejects.toThrow('is being read');
  expect(signal.reason).toMatchObject({ message: expect.stringContaining('held up a backup') });
  await setImmediate();
  await read('backup');
});

test('a round of verifications that fails is logged, and the next one takes place', async () => {
  const holder = await newRig().holder();
  const due = vi.spyOn(holder.copies.rounds, 'due').mockRejectedValueOnce(new Error('too many open files'));
  const atOnce: typeof systemClock.after = (_, callback) => {
    queueMicrotask(callback);
    return () => {};
  };
  const after = vi.spyOn(systemClock, 'after').mockImplementationOnce(atOnce).mockImplementationOnce(atOnce);
  onTestFinished(() => after.mockRestore());
  const log = vi.fn<Log>();
  holdingOn(holder, undefined, log);
  await setImmediate();
  expect(due).toHaveBeenCalledTimes(2);
  expect(log.mock.calls).toEqual([[{ error: 'too many open files' }, expect.stringContaining('failed')]]);
});
