// Kills, power cuts and cut connections during a push. Afterwards the holder has the old or the new generation of the whole group,
// and the next push succeeds. A crash comes at every CRASH_STRIDE-th call that changes the disk.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { removeAll } from '../../agent/volumes/copier/removal.ts';
import type { SentVolume } from '../../agent/volumes/copier/sender.ts';
import { createDataDirectory } from '../../agent/volumes/copier/subvolumes.ts';
import { createIdentity, findIdentity } from '../../agent/volumes/places/identity.ts';
import { KiB } from '../../src/lib/limits.ts';
import { canMount, fileSystems, mountDisk } from './disks.ts';
import { crashAtSteps, startSide } from './processes.ts';
import { differences, duplicate, keeping, overwrite, Rig, type TestHolder } from './rig.ts';

const timeoutMs = 3_600_000;

/** Two volumes that change in the same ways in each round, and their holder. */
class Group {
  readonly rig: Rig;
  readonly volumes: readonly SentVolume[];
  readonly holder: TestHolder;
  #round = 0;
  #old = { numbers: [] as number[], directories: [] as string[] };

  private constructor(rig: Rig, holder: TestHolder) {
    this.rig = rig;
    this.holder = holder;
    this.volumes = ['one', 'two'].map((name) => ({
      name,
      uid: name,
      epoch: 1,
      data: rig.place(),
      exclude: [],
    }));
  }

  static async start(ownerDisk: string, holderDisk: string): Promise<Group> {
    const rig = new Rig(ownerDisk);
    const group = new Group(rig, await rig.holder('holder', join(holderDisk, 'copies')));
    for (const { data } of group.volumes) {
      await createDataDirectory(data);
      fs.writeFileSync(join(data, 'db'), randomBytes(200 * KiB));
      for (const name of ['logs-0', 'album-0']) fs.mkdirSync(join(data, name));
      for (const name of ['album-0/photo', 'left', 'right'])
        fs.writeFileSync(join(data, name), randomBytes(70 * KiB));
    }
    rig.writers.onPause = () => group.#write(64 * KiB);
    rig.writers.mapped.add(fs.statSync(join(group.volumes[0]?.data ?? '', 'db'), { bigint: true }).ino);
    await group.change();
    await group.push();
    return group;
  }

  async change(): Promise<void> {
    for (const directory of this.#old.directories) await removeAll(directory);
    const directories = this.volumes.map(({ data }) => duplicate(data, this.rig.place()));
    this.#old = { numbers: this.holder.numbers(), directories };
    this.#write(0);
    const at = (name: string): string => join(this.volumes[0]?.data ?? '', name);
    const logs = `logs-${++this.#round}`;
    fs.rmSync(at(`logs-${this.#round - 1}`), { recursive: true });
    fs.mkdirSync(at(logs));
    fs.renameSync(at(`album-${this.#round - 1}`), at(`album-${this.#round}`));
    overwrite(at(`album-${this.#round}/photo`), 65 * KiB, logs);
    for (const [from, to] of [
      ['left', 'aside'],
      ['right', 'left'],
      ['aside', 'right'],
    ] as const)
      fs.renameSync(at(from), at(to));
    fs.copyFileSync(at('left'), at(`${logs}/twin`));
    fs.writeFileSync(at(`${logs}/log`), logs);
    fs.linkSync(at('db'), at(`${logs}/name`));
    fs.symlinkSync('../db', at(`${logs}/link`));
    fs.truncateSync(at('db'), (this.#round % 2 === 0 ? 150 : 200) * KiB);
    execFileSync('setfattr', ['-n', 'user.round', '-v', logs, at('db')]);
  }

  async push(): Promise<void> {
    await this.rig.push(this.volumes, [this.holder]);
  }

  /** Fails unless the holder has one whole generation of both volumes, or none. */
  state(): 'none' | 'old' | 'new' {
    const numbers = this.holder.numbers();
    if (numbers.length === 0) return 'none';
    const isOld = numbers[0] === this.#old.numbers[0];
    expect(numbers.map((number, at) => number === this.#old.numbers[at])).toEqual([isOld, isOld]);
    const found = this.volumes.flatMap((volume, at) =>
      differences(isOld ? (this.#old.directories[at] ?? '') : volume.data, this.holder.dataOf(volume)),
    );
    // Until a promotion, kept data may have a name of the file that the failed transfer would have removed.
    expect(found.filter((line) => !isOld || !/\/log: .* names$/.test(line))).toEqual([]);
    expect(fs.readdirSync(this.holder.directory)).toEqual(['one', 'two']);
    return isOld ? 'old' : 'new';
  }

  #write(position: number): void {
    for (const { data } of this.volumes) overwrite(join(data, 'db'), position, randomBytes(100));
  }
}

for (const [crash, copy, type] of [
  ...fileSystems.map((one) => ['a power cut', 'an update', one] as const),
  ...fileSystems.map((one) => ['a power cut', 'the first copy', one] as const),
  ['a power cut', 'an update of a pinned copy', 'ext4'],
  ['a power cut', 'an update of a pinned copy', 'mergerfs'],
  ['kill -9', 'an update', 'ext4'],
  ['kill -9', 'the first copy', 'xfs'],
  ['kill -9', 'an update of a pinned copy', 'btrfs'],
  ['kill -9', 'an update', 'mergerfs'],
] as const) {
  test.skipIf(!canMount(type))(
    `a holder on ${type} survives ${crash} during ${copy}`,
    async () => {
      const disk = mountDisk(type);
      createIdentity(disk.path);
      // As the copier does before each use. On a pool, this finishes a rename.
      const checkPlace = (): void => expect(findIdentity(disk.path)).not.toHaveProperty('gap');
      checkPlace();
      const group = await Group.start(mountDisk('ext4').path, disk.path);
      const { rig, volumes, holder } = group;
      const states = new Set<string>();
      await crashAtSteps(type, async (killAt) => {
        if (copy === 'the first copy') for (const { uid } of volumes) await holder.copies.discard(uid);
        else await rig.push(volumes, [holder], keeping(0));
        await group.change();
        const { stream, ended } = startSide({
          directory: holder.directory,
          ...(copy.includes('pinned') && { pinned: ['one'] }),
          ...(killAt !== undefined && { killAt }),
        });
        const holders = [{ node: 'holder', connect: async () => stream }];
        const isTaken = await rig.push(volumes, [], { holders }).then(
          () => true,
          () => false,
        );
        const end = await ended;
        if (crash === 'a power cut') disk.cutPower();
        checkPlace();
        await holder.restart();
        const state = group.state();
        expect(isTaken ? 'new' : state).toBe(state);
        if (end.isKilled) states.add(state);

        await group.push();
        disk.cutPower();
        checkPlace();
        await holder.restart();
        expect([group.state(), await holder.copies.verify('one')]).toEqual(['new', undefined]);
        for (const entry of holder.kept()) expect(await holder.restore(entry, rig.place())).toBeUndefined();
        return end;
      });
      expect(states).toEqual(new Set([copy === 'the first copy' ? 'none' : 'old', 'new']));
    },
    timeoutMs,
  );
}

for (const type of fileSystems) {
  test.skipIf(!canMount(type))(
    `a growing log and an idle volume on ${type} show one moment after a power cut`,
    async () => {
      const [rig, disk] = [new Rig(mountDisk('ext4').path), mountDisk(type)];
      createIdentity(disk.path);
      findIdentity(disk.path);
      const [idle, db] = [
        rig.volume('idle', { photo: 'lake' }),
        rig.volume('db', { log: randomBytes(90 * KiB) }),
      ];
      const holder = await rig.holder('holder', join(disk.path, 'copies'));
      await crashAtSteps(type, async (killAt) => {
        const { time } = await rig.push([idle, db], [holder]);
        const old = duplicate(db.data, rig.place());
        fs.appendFileSync(join(db.data, 'log'), randomBytes(3_000));
        const { stream, ended } = startSide({
          directory: holder.directory,
          ...(killAt !== undefined && { killAt }),
        });
        const holders = [{ node: 'holder', connect: async () => stream }];
        const pushed = await rig.push([idle, db], [], { holders }).catch(() => undefined);
        const end = await ended;
        disk.cutPower();
        findIdentity(disk.path);
        await holder.restart();
        const times = holder.copies.list().map(({ generation }) => generation.time);
        const moment = pushed?.time ?? times[0] ?? '';
        expect(times).toEqual([moment, moment]);
        expect(differences(moment > time ? db.data : old, holder.dataOf(db))).toEqual([]);
        expect(await holder.copies.verify(db.uid)).toBeUndefined();
        return end;
      });
    },
    timeoutMs,
  );

  test.skipIf(!canMount(type))(
    `an owner on ${type} survives kill -9, and leaves nothing behind`,
    async () => {
      const group = await Group.start(mountDisk(type).path, mountDisk('ext4').path);
      const { rig, volumes, holder } = group;
      const directory = join(rig.root, 'sending');
      await crashAtSteps(type, async (killAt) => {
        await group.change();
        const { stream, ended } = startSide({ directory, volumes, ...(killAt !== undefined && { killAt }) });
        const isTaken = await holder.copies
          .receive(stream, () => {})
          .then(
            () => true,
            () => false,
          );
        const end = await ended;
        // It removes its scratch files after the commit.
        expect([group.state(), isTaken || end.isKilled]).toEqual([isTaken ? 'new' : 'old', true]);

        await group.change();
        rig.sender = rig.newSender();
        await group.push();
        expect(group.state()).toBe('new');
        expect(fs.readdirSync(join(directory, 'one'))).toEqual([
          expect.stringMatching(/^index/),
          'sent.json',
        ]);
        return end;
      });
    },
    timeoutMs,
  );
}

test.skipIf(!canMount('ext4'))(
  'a connection that is cut at any write leaves the old generation',
  async () => {
    const { path } = mountDisk('ext4');
    const group = await Group.start(path, path);
    await group.change();
    // A pass of several writes.
    fs.writeFileSync(join(group.volumes[0]?.data ?? '', 'large'), randomBytes(1_024 * KiB));
    let cuts = 0;
    for (; ; cuts++) {
      let writes = 0;
      group.holder.tap = (chunk) => (writes++ < cuts ? chunk : undefined);
      if (
        await group.push().then(
          () => true,
          () => false,
        )
      )
        break;
      expect(group.state()).toBe('old');
      expect(group.rig.writers.isPaused).toBe(false);
    }
    expect([group.state(), cuts > 10]).toEqual(['new', true]);
  },
);
