// Damage in a copy or on the owner is found, and overwrites no intact version.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { SentVolume } from '../../agent/volumes/copier/sender.ts';
import { canMount, mountDisk } from './disks.ts';
import {
  ageStamps,
  awaitTick,
  canCompare,
  differences,
  newRig,
  overwrite,
  Rig,
  rot,
  type TestHolder,
} from './rig.ts';

const textOf = (data: string): string => fs.readFileSync(join(data, 'photo'), 'utf8');

/** A volume with settled stamps, and its copies on two holders. */
async function copied() {
  const rig = newRig();
  onTestFinished(ageStamps());
  const volume = rig.volume('db', { photo: 'intact', log: 'one', 'a/b': 'c' });
  const [first, second] = [await rig.holder('first'), await rig.holder('second')];
  awaitTick(rig.root);
  await rig.push([volume], [first, second]);
  const check = async (checked: SentVolume, readsAll = false): Promise<string[]> => {
    await rig.sender.check(checked, { writers: rig.writers, bytesPerSecond: Infinity, readsAll });
    return rig.sender.findingsOf(volume.uid).paths.map((path) => path.slice(1).replaceAll('\0', '/'));
  };
  /** The sender then plays the new owner. */
  const failOver = async (to: TestHolder): Promise<SentVolume> => {
    const data = rig.place();
    await rig.sender.forget(volume.uid);
    await to.copies.take(volume.uid, async (copy) => {
      await rig.sender.inherit(copy, { isVerified: false });
      fs.renameSync(copy.data, data);
    });
    const origin = { kind: 'copy', generation: { epoch: 1, number: 1 } } as const;
    second.host = { termsOf: () => ({ origin, exclude: [] }) };
    awaitTick(rig.root);
    return { ...volume, epoch: 2, data };
  };
  return { rig, volume, first, second, check, failOver, ledger: join(rig.root, 'sending', volume.uid) };
}

describe.skipIf(!canCompare)('damage', () => {
  test('in a copy is named and repaired by a push that verifies', async () => {
    const { rig, volume, first, second } = await copied();
    rot(first.dataOf(volume), 'photo');
    const verdicts: unknown[] = [];
    await rig.push([volume], [first, second], {
      purpose: 'verify',
      onVerified: ({ damage }) => verdicts.push(damage),
    });
    expect(verdicts).toEqual([expect.stringContaining('"photo"'), undefined]);
    expect([differences(volume.data, first.dataOf(volume)), first.numbers(), first.kept()]).toEqual([
      [],
      [1],
      [],
    ]);
  });

  test('on the owner reaches no holder after a restart, nor with a holder that needs the file', async () => {
    const { rig, volume, first, second, ledger } = await copied();
    await rig.sender.sync(volume);
    rot(volume.data, 'photo', ledger);
    fs.writeFileSync(join(volume.data, 'log'), 'two');
    rig.sender = rig.newSender();
    const third = await rig.holder('third');
    const { holders } = await rig.push([volume], [first, third]);
    expect(holders).toEqual([
      { node: 'first' },
      { node: 'third', error: expect.stringContaining('"photo"') },
    ]);
    expect([textOf(first.dataOf(volume)), first.numbers(), third.numbers()]).toEqual(['intact', [2], []]);
    await expect(rig.push([volume], [third], { hasOtherHolders: true })).rejects.toThrow('"photo"');

    // A write to the file makes its content count, but the holders keep the intact version, also one that was away.
    fs.appendFileSync(join(volume.data, 'photo'), '!');
    await rig.push([volume], [first, third]);
    await rig.push([volume], [first, second, third]);
    for (const holder of [first, second])
      expect(holder.kept().map(({ cause, data }) => [cause, textOf(data)])).toEqual([['damage', 'intact']]);
    expect([textOf(third.dataOf(volume)), third.kept()]).toEqual(['ROTact!', []]);
  });

  test('on the owner is copied if no holder has the intact file, and is listed until that is replaced', async () => {
    const { rig, volume, check, ledger } = await copied();
    rot(volume.data, 'photo', ledger);
    const third = await rig.holder('third');
    await rig.push([volume], [third]);
    const findings = rig.sender.findingsOf(volume.uid);
    await findings.dropReplaced(volume.data);
    expect([textOf(third.dataOf(volume)), await check(volume, true)]).toEqual(['ROTact', ['photo']]);
    fs.rmSync(join(volume.data, 'photo'));
    await findings.dropReplaced(volume.data);
    expect(await check(volume, true)).toEqual([]);
  });

  test('that has changed the ctime is found by a requested check, and holders keep what they had', async () => {
    const { rig, volume, first, check } = await copied();
    rot(volume.data, 'photo');
    fs.writeFileSync(join(volume.data, 'log'), 'two');
    expect([await check(volume), await check(volume, true)]).toEqual([[], ['photo']]);
    await rig.push([volume], [first]);
    expect(first.kept().map(({ data }) => textOf(data))).toEqual(['intact']);
  });

  test('in the copy of a failover is told from the writes of its service, and the other copy stays intact', async () => {
    const { rig, volume, first, second, check, failOver } = await copied();
    rot(first.dataOf(volume), 'photo');
    fs.rmSync(join(first.dataOf(volume), 'a/b'));
    const promoted = await failOver(first);
    fs.writeFileSync(join(promoted.data, 'log'), 'two');
    await rig.push([promoted], [second]);
    expect([await check(promoted), textOf(second.dataOf(volume))]).toEqual([['a/b', 'photo'], 'intact']);
    expect(second.kept().map(({ cause, data }) => [cause, differences(volume.data, data)])).toEqual([
      ['damage', []],
    ]);
  });

  test.each([
    [true, ['spare']],
    [false, []],
  ])('cannot be ruled out in a file that was written after a failover: %s', async (isWritten, causes) => {
    const { rig, first, second, check, failOver } = await copied();
    const promoted = await failOver(first);
    if (isWritten) fs.appendFileSync(join(promoted.data, 'log'), 'two');
    expect(await check(promoted)).toEqual([]);
    await rig.push([promoted], [second]);
    expect(second.kept().map(({ cause }) => cause)).toEqual(causes);
    expect(differences(promoted.data, second.dataOf(promoted))).toEqual([]);
  });
});

// btrfs notices it, and returns an I/O error.
describe.each(['ext4', 'btrfs'] as const)('a byte that flips on the device of %s', (type) => {
  test.skipIf(!canMount(type))('is repaired in a copy, and does not leave the owner', async () => {
    const disk = mountDisk(type);
    const [rig, other] = [new Rig(disk.path), newRig()];
    const [owned, held] = [randomBytes(16_384), randomBytes(16_384)];
    const [ours, theirs] = [rig.volume('ours', { photo: owned }), other.volume('theirs', { photo: held })];
    const [here, there] = [await rig.holder(), await other.holder()];
    onTestFinished(ageStamps());
    await rig.push([ours], [there]);
    await other.push([theirs], [here]);
    await rig.sender.sync(ours);
    disk.cutPower();
    const [image = ''] = disk.images;
    const bytes = fs.readFileSync(image);
    for (const content of [owned, held]) overwrite(image, bytes.indexOf(content.subarray(0, 4_096)), 'ROT');

    await other.push([theirs], [here], { purpose: 'verify' });
    expect(fs.readFileSync(join(here.dataOf(theirs), 'photo')).equals(held)).toBe(true);
    rig.sender = rig.newSender();
    await rig.push([ours], [there, await other.holder('new')]);
    expect(fs.readFileSync(join(there.dataOf(ours), 'photo')).equals(owned)).toBe(true);
    expect(rig.sender.findingsOf(ours.uid).paths).toEqual(['\0photo']);
  });
});
