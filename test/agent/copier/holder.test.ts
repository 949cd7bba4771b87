// What a holder accepts, and how it hands out, verifies and repairs its copies.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Change, encodeChange } from '../../../agent/volumes/copier/changes.ts';
import { Channel } from '../../../agent/volumes/copier/channel.ts';
import { type Entry, noBytes } from '../../../agent/volumes/copier/entry.ts';
import type { SentVolume } from '../../../agent/volumes/copier/sender.ts';
import { present } from '../../../src/lib/assert.ts';
import { KiB } from '../../../src/lib/limits.ts';
import {
  canCompare,
  differences,
  duplicate,
  newRig,
  overwrite,
  type Rig,
  type TestHolder,
} from '../../copier/rig.ts';

/** A holder with the first generation of a volume, which has changed since. `old` is that generation. */
async function outdated(): Promise<{ rig: Rig; volume: SentVolume; holder: TestHolder; old: string }> {
  const rig = newRig();
  const volume = rig.volume('db', { 'a/file': randomBytes(256 * KiB), other: 'text' });
  const holder = await rig.holder();
  await rig.push([volume], [holder]);
  const old = duplicate(volume.data, rig.place());
  overwrite(join(volume.data, 'a/file'), 0, randomBytes(128 * KiB));
  return { rig, volume, holder, old };
}

describe.skipIf(!canCompare)('a holder', () => {
  test('refuses an owner that is no longer admitted at the commit, and an older epoch (R1)', async () => {
    const { rig, volume, holder, old } = await outdated();
    let calls = 0;
    holder.admit = () => {
      if (++calls === 3) throw new Error('not the owner');
    };
    await expect(rig.push([volume], [holder])).rejects.toThrow('holder: not the owner');
    expect(differences(old, holder.dataOf(volume))).toEqual([]);
    await rig.push([{ ...volume, epoch: 2 }], [holder]);
    await expect(rig.push([volume], [holder])).rejects.toThrow(/later epoch 2/);
  });

  test('notices a changed byte in the stream, and the other holder goes on', async () => {
    const { rig, volume, holder, old } = await outdated();
    const second = await rig.holder('second');
    holder.tap = (chunk) => chunk.map((byte, at) => (at === 1_000 ? byte ^ 1 : byte)) as Buffer;
    expect((await rig.push([volume], [holder, second])).holders).toEqual([
      { node: 'holder', error: 'a frame has a wrong checksum' },
      { node: 'second' },
    ]);
    expect(differences(old, holder.dataOf(volume))).toEqual([]);
    expect(differences(volume.data, second.dataOf(volume))).toEqual([]);
  });

  test('keeps a pinned copy as it is, and gives it away only after the release (H1)', async () => {
    const { rig, volume, holder, old } = await outdated();
    const { release } = await holder.copies.pin([volume.uid], { isExclusive: true });
    await expect(rig.push([volume], [holder])).rejects.toThrow(/is being read/);
    const taken = rig.place();
    const taking = holder.copies.take(volume.uid, ({ data }) => fs.renameSync(dirname(data), taken));
    await new Promise(setImmediate);
    await expect(holder.copies.pin([volume.uid])).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(fs.existsSync(taken)).toBe(false);
    release();
    await taking;
    expect(differences(old, join(taken, 'data'))).toEqual([]);
    expect([holder.copies.stored(), fs.readdirSync(holder.directory)]).toEqual([[], []]);
  });

  test('aborts a transfer and a verification to give its copy away', async () => {
    const { rig, volume, holder, old } = await outdated();
    const verifying = holder.copies.verify(volume.uid, { bytesPerSecond: 1 });
    const taken = rig.place();
    let taking: Promise<void> | undefined;
    holder.tap = (chunk) => {
      if (chunk.length > KiB)
        taking ??= holder.copies.take(volume.uid, ({ data }) => fs.renameSync(data, taken));
      return chunk;
    };
    await expect(rig.push([volume], [holder])).rejects.toMatchObject({ code: 'UNREACHABLE' });
    await taking;
    expect(await verifying).toBeUndefined();
    expect(differences(old, taken)).toEqual([]);
  });

  test('adopts the directory of a former owner only if it is the generation that was sent', async () => {
    const { rig, volume, holder } = await outdated();
    const former = await rig.holder('former');
    const push = async (): Promise<Parameters<typeof former.copies.adopt>[0]> => {
      const { generations } = await rig.push([volume], [holder]);
      return { ...volume, generation: present(generations[0], 'it has one') };
    };
    const earlier = await push();
    fs.writeFileSync(join(volume.data, 'late'), '');
    expect(await former.copies.adopt(earlier, volume.data, rig.sender)).toBe(false);
    const last = await push();
    expect(await former.copies.adopt(earlier, volume.data, rig.sender)).toBe(false);
    expect(await former.copies.adopt(last, volume.data, rig.newSender())).toBe(true);
    await former.restart();
    expect(await former.copies.rounds.due()).toHaveLength(1);
    await rig.sender.forget(volume.uid);
    await former.restart();
    expect(holder.copies.list()).toMatchObject(former.copies.list());
    expect([former, holder].map(({ copies }) => typeof copies.list()[0]?.uptimeMs)).toEqual([
      'undefined',
      'number',
    ]);
    expect(await former.copies.verify(volume.uid)).toBeUndefined();

    await holder.copies.take(volume.uid, ({ data }) => fs.renameSync(data, volume.data));
    overwrite(join(volume.data, 'other'), 0, 'new');
    expect((await rig.push([{ ...volume, epoch: 2 }], [former])).changedBytes[0]).toBeLessThan(KiB);
    expect(differences(volume.data, former.dataOf(volume))).toEqual([]);
  });

  test.each<[string, (home: string) => void, RegExp]>([
    ['a changed byte', (home) => overwrite(`${home}/data/other`, 1, '!'), /"other" differs/],
    ['a lost file', (home) => fs.rmSync(`${home}/data/a`, { recursive: true }), /"a" differs/],
    ['a surplus file', (home) => fs.writeFileSync(`${home}/data/z`, ''), /"z" differs/],
    ['a lost directory', (home) => fs.rmSync(`${home}/data`, { recursive: true }), /ENOENT/],
    ['a damaged index', (home) => overwrite(`${home}/index`, 30, '!!'), /index is damaged/],
  ])('finds %s, no longer lists the copy, and is repaired by the next push', async (_, damage, message) => {
    const { rig, volume, holder } = await outdated();
    damage(dirname(holder.dataOf(volume)));
    expect(await holder.copies.verify(volume.uid)).toMatch(message);
    expect(holder.numbers()).toEqual([]);
    await holder.restart();
    expect(holder.numbers()).toEqual([]);
    await rig.push([volume], [holder]);
    expect(holder.numbers()).toEqual([2]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
  });

  test('does not take the changes of a push during a verification for damage', async () => {
    const { rig, volume, holder } = await outdated();
    const verifying = holder.copies.verify(volume.uid, { bytesPerSecond: 1_024 * KiB });
    fs.writeFileSync(join(volume.data, 'other'), 'longer text');
    await rig.push([volume], [holder]);
    expect([await verifying, holder.numbers()]).toEqual([undefined, [2]]);
  });

  test('does not list a copy to which a journal cannot be applied', async () => {
    const { rig, volume, holder } = await outdated();
    fs.rmSync(join(holder.dataOf(volume), 'a/file'));
    await expect(rig.push([volume], [holder])).rejects.toThrow(/lacks the file "a\/file"/);
    expect(holder.numbers()).toEqual([]);
    await rig.push([volume], [holder]);
    expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
  });

  test.each(['db-uid/copy.json', '.journal.0/commit.json'])(
    'starts with a damaged %s, and keeps the files of the copy',
    async (file) => {
      const { rig, volume, holder, old } = await outdated();
      fs.mkdirSync(join(holder.directory, '.journal.0'));
      fs.writeFileSync(join(holder.directory, '.journal.0/db-uid.index'), '');
      fs.writeFileSync(join(holder.directory, file), 'damaged');
      await holder.restart();
      expect([holder.numbers(), differences(old, holder.dataOf(volume))]).toEqual([[], []]);
      await rig.push([volume], [holder]);
      expect(differences(volume.data, holder.dataOf(volume))).toEqual([]);
    },
  );

  const plain = { mode: 0o700, uid: 0, gid: 0, mtimeUs: 0, size: 0, target: '', inode: 0n, ctimeNs: 0n };
  const put = (path: string, kind: Entry['kind'], more: Partial<Entry> = {}): Change => ({
    kind: 'put',
    isNew: true,
    entry: { ...plain, path: path.replaceAll('/', '\0'), kind, attributes: '', hashes: noBytes, ...more },
  });

  test.each<[string, Change[], RegExp]>([
    ['a path that leaves the copy', [put('/../x', 'file')], /invalid path/],
    ['a hard link to a file outside', [put('/x', 'link', { target: '\0..\0copy.json' })], /invalid path/],
    ['a file below a link', [put('/a', 'symlink', { target: '..' }), put('/a/x', 'file')], /does not follow/],
    ['changes out of order', [put('/b', 'file'), put('/a', 'file')], /out of order/],
    ['a block without a file', [{ kind: 'block', block: 0, data: Buffer.of(1) }], /does not fit/],
    ['changes with another digest', [put('/a', 'file')], /do not add up/],
  ])('refuses %s', async (_, changes, message) => {
    const holder = await newRig().holder();
    const channel = new Channel(await holder.connect());
    await channel.send({
      kind: 'hello',
      volumes: [{ name: 'db', uid: 'uid', epoch: 1, key: '0'.repeat(32) }],
    });
    await channel.receive('base');
    await channel.receiveData(() => {});
    await channel.send({ kind: 'pass', uid: 'uid' });
    for (const change of [put('', 'directory'), ...changes]) await channel.sendData(...encodeChange(change));
    await channel.send({ kind: 'end', digest: '' });
    await expect(channel.receive('done')).rejects.toThrow(message);
    channel.close();
    await holder.received;
    expect([holder.numbers(), fs.readdirSync(join(holder.directory, 'uid'))]).toEqual([
      [],
      ['copy.json', 'data'],
    ]);
  });
});
