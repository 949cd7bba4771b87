// Kills and power cuts during the transfer of kept data. Afterwards the receiver has the whole entry or none, an entry that it has
// acknowledged is durable, and the next transfer succeeds. A crash comes at every CRASH_STRIDE-th call that changes the disk.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { removeAll } from '../../agent/volumes/copier/removal.ts';
import { removeEntry } from '../../agent/volumes/copier/thin-data.ts';
import { keptIn } from '../../agent/volumes/layout.ts';
import { createIdentity, findIdentity } from '../../agent/volumes/places/identity.ts';
import { isShared, markShared } from '../../agent/volumes/thin.ts';
import { present } from '../../src/lib/assert.ts';
import { KiB } from '../../src/lib/limits.ts';
import { canMount, type FileSystem, fileSystems, mountDisk } from './disks.ts';
import { crashAtSteps, startSide } from './processes.ts';
import { differences, duplicate, keeping, overwrite, Rig, type TestHolder } from './rig.ts';

const timeoutMs = 3_600_000;

/** A volume that was migrated after `source` had kept it, and a node on `type` that has a copy of it. */
async function migrated(type: FileSystem) {
  const [rig, disk] = [new Rig(mountDisk('ext4').path), mountDisk(type)];
  createIdentity(disk.path);
  findIdentity(disk.path);
  const names = ['db/table', 'upload/deleted', 'upload/photo', 'upload/renamed'];
  const volume = rig.volume(
    'photos',
    Object.fromEntries(names.map((name) => [name, randomBytes(130 * KiB)])),
  );
  const [source, node] = [await rig.holder('source'), await rig.holder('node', join(disk.path, 'copies'))];
  const original = duplicate(volume.data, rig.place());
  await rig.push([volume], [source], keeping(1));
  overwrite(join(volume.data, 'db/table'), 64 * KiB, 'migrated');
  fs.rmSync(join(volume.data, 'upload/deleted'));
  fs.renameSync(join(volume.data, 'upload/renamed'), join(volume.data, 'moved'));
  await rig.push([volume], [source, node]);
  const restart = async ({ cutsPower }: { readonly cutsPower: boolean }): Promise<void> => {
    if (cutsPower) disk.cutPower();
    // As the copier does before each use. On a pool, this finishes a rename.
    expect(findIdentity(disk.path)).not.toHaveProperty('gap');
    await node.restart();
    expect(fs.readdirSync(node.directory).filter((name) => name.startsWith('.'))).toEqual([]);
  };
  /** The ids of the entries that count as complete, each of which must be. */
  const completeOn = async (holder: TestHolder, live?: string): Promise<string[]> => {
    const area = `${holder.directory}.kept`;
    const entries = keptIn(area).filter((one) => live !== undefined || !isShared(one));
    for (const { uid, id } of entries) {
      const to = rig.place();
      expect(await holder.restore({ uid, home: join(area, id) }, to, live)).toBeUndefined();
      expect(differences(original, to)).toEqual([]);
      await removeAll(to);
    }
    return entries.map(({ id }) => id);
  };
  const id = basename(present(source.kept()[0], 'it is kept').home);
  return { rig, volume, source, node, id, restart, completeOn };
}

async function forgetKept(holder: TestHolder): Promise<void> {
  const { directory } = holder;
  for (const { home } of holder.kept())
    await removeEntry(home, { disk: undefined, directory, kept: `${directory}.kept` });
}

for (const [crash, place, type] of [
  ...fileSystems.map((one) => ['a power cut', 'next to a copy', one] as const),
  ['a power cut', "on the volume's node", 'ext4'],
  ['a power cut', 'in place of a shared entry', 'ext4'],
  ['kill -9', 'next to a copy', 'ext4'],
  ['kill -9', 'in place of a shared entry', 'xfs'],
] as const) {
  test.skipIf(!canMount(type))(
    `a node on ${type} survives ${crash} while it stores kept data ${place}`,
    async () => {
      const { rig, volume, source, node, id, restart, completeOn } = await migrated(type);
      if (place === "on the volume's node") node.live = volume.data;
      const counts = new Set<number>();
      await crashAtSteps(type, async (killAt) => {
        await forgetKept(node);
        if (place === 'in place of a shared entry') {
          await source.sendKept(node);
          markShared(join(`${node.directory}.kept`, id));
        }
        await rig.push([volume], [node]);
        await restart({ cutsPower: false });
        const { stream, ended } = startSide({
          directory: node.directory,
          live: node.live,
          ...(killAt !== undefined && { killAt }),
        });
        const isTaken = await source
          .sendKept({ connect: async () => stream, received: ended })
          .catch(() => false);
        const end = await ended;
        await restart({ cutsPower: crash === 'a power cut' });
        const complete = await completeOn(node);
        expect(complete.length).toBeGreaterThanOrEqual(Number(isTaken));
        if (place === 'in place of a shared entry') expect(node.kept()).toHaveLength(1);
        counts.add(complete.length);

        expect(await source.sendKept(node)).toBe(true);
        await restart({ cutsPower: true });
        expect(node.kept()).toHaveLength(1);
        overwrite(join(volume.data, 'upload/photo'), 0, randomBytes(10));
        await rig.push([volume], [node]);
        expect([(await completeOn(node)).length, await node.copies.verify(volume.uid)]).toEqual([
          1,
          undefined,
        ]);
        return end;
      });
      expect(counts).toEqual(new Set([0, 1]));
    },
    timeoutMs,
  );
}

for (const type of ['ext4', 'mergerfs'] as const) {
  test.skipIf(!canMount(type))(
    `kept data survives a power cut of the node on ${type} that hands it over`,
    async () => {
      const { rig, volume, source, node, id, restart, completeOn } = await migrated(type);
      const holder = await rig.holder();
      await rig.push([volume], [holder]);
      await crashAtSteps(type, async (killAt) => {
        for (const one of [node, holder]) await forgetKept(one);
        await source.sendKept(node);
        markShared(join(`${node.directory}.kept`, id));
        const live = volume.data;
        const { stream, ended } = startSide({
          directory: node.directory,
          live,
          handsOver: volume.uid,
          ...(killAt !== undefined && { killAt }),
        });
        await holder.copies
          .receive(stream, () => {}, {
            onEntry: (offer, channel) => holder.copies.receiveEntry(offer, channel, {}),
          })
          .catch(() => {});
        const end = await ended;
        await restart({ cutsPower: true });
        const [left, arrived] = [await completeOn(node, live), await completeOn(holder)];
        expect([...left, ...arrived]).toContain(id);
        if (!end.isKilled) expect([left, arrived]).toEqual([[], [id]]);
        return end;
      });
    },
    timeoutMs,
  );
}
