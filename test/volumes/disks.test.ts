// Disks that are unmounted, rolled back, full, read-only and replaced under a running cluster, with real mounts. It needs root.

import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { memoryDirectoryOf } from '../../agent/volumes/places/memory.ts';
import type { Node } from '../../src/model/objects.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import { isRoot } from '../copier/rig.ts';
import { journey } from '../journey.ts';
import { notesService, VolumeRig } from './rig.ts';

let rig: VolumeRig;
let disks: string;
const mounted: string[] = [];

const run = (command: string, ...args: string[]): void => void execFileSync(command, args);
const volumesOf = (node: string): string => join(rig.agent(node).dataDir, 'volumes');
const unmount = (path: string): void => run('umount', '--lazy', path);

/** The disk `name` keeps its files while it is not mounted at `path`. */
function mount(name: string, path: string): void {
  const disk = join(disks, name);
  if (!fs.existsSync(disk)) {
    fs.mkdirSync(disk);
    run('mount', '-t', 'tmpfs', '-o', 'size=32m', 'tmpfs', disk);
    mounted.push(disk);
  }
  fs.mkdirSync(path, { recursive: true });
  run('mount', '--bind', disk, path);
  mounted.push(path);
}

async function roles(): Promise<{ owner: string; holder: string }> {
  const { node = '', copies = [] } = (await rig.untilCopied('db')).status;
  return { owner: node, holder: copies[0]?.node ?? '' };
}

const untilPlace = (node: string, kind: string | undefined): Promise<unknown> =>
  rig.cluster.until(`the place of ${node} is ${kind ?? 'present'}`, async () => {
    const place = placeOf((await rig.cluster.get<Node>(`/api/nodes/${node}`)).body);
    return place !== undefined && place.problem?.kind === kind;
  });

async function untilHeldBack(owner: string): Promise<void> {
  await rig.untilVolume('db', 'is held back', ({ heldBack }) => heldBack === true);
  await rig.cluster.until(
    'its service has stopped',
    () => rig.cluster.servicePids(rig.agent(owner)).length === 0,
  );
}

async function addCopiedNote(note: string): Promise<void> {
  await rig.addNote('db', note);
  await rig.client.volume('db').copy();
}

describe.skipIf(!isRoot)('with real mounts', () => {
  beforeAll(async () => {
    disks = fs.mkdtempSync(join(tmpdir(), 'orion-disks-'));
    rig = await VolumeRig.start();
    for (const { id } of rig.cluster.agents) mount(id, volumesOf(id));
    await rig.apply('db', [notesService('db')]);
  });

  afterAll(async () => {
    for (const path of mounted.toReversed()) spawnSync('umount', ['--lazy', path]);
    const inMemory = rig.cluster.agents.map(({ dataDir }) => memoryDirectoryOf(dataDir));
    await rig.stop();
    for (const path of [disks, ...inMemory]) fs.rmSync(path, { recursive: true, force: true });
  });

  journey('a volume outlasts the faults of its disks', (step) => {
    step(
      'a holder without its disk takes and reports no copy, and goes on when the disk is back',
      async () => {
        const { holder } = await roles();
        await addCopiedNote('one');
        unmount(volumesOf(holder));
        await untilPlace(holder, 'missing');
        await rig.addNote('db', 'two');
        expect((await rig.volume('db')).status.copies).toEqual([]);
        await expect(rig.client.volume('db').move(holder)).rejects.toMatchObject({ code: 'CONFLICT' });
        expect(fs.readdirSync(volumesOf(holder))).toEqual([]);

        mount(holder, volumesOf(holder));
        await untilPlace(holder, undefined);
        await rig.client.volume('db').move(holder);
        expect(await rig.notes('db')).toEqual(['one', 'two']);
      },
    );

    step(
      'a mount within the volume that is gone holds it back, until it returns or is given up',
      async () => {
        const { owner, holder } = await roles();
        const library = join(rig.dataOf('db', owner), 'library');
        mount('library', library);
        fs.writeFileSync(join(library, 'photo'), 'lake');
        await rig.client.volume('db').copy();
        const copied = join(
          volumesOf(holder),
          '.copies',
          (await rig.volume('db')).metadata.uid,
          'data/library/photo',
        );
        unmount(library);
        await expect(rig.client.volume('db').copy()).rejects.toMatchObject({ code: 'CONFLICT' });
        await untilHeldBack(owner);
        expect(fs.readFileSync(copied, 'utf8')).toBe('lake');

        mount('library', library);
        expect(await rig.notes('db')).toEqual(['one', 'two']);
        unmount(library);
        await untilHeldBack(owner);
        expect((await rig.cli('volume', 'accept', 'db')).exitCode).toBe(2);
        expect((await rig.cli('volume', 'accept', 'db', '--yes')).exitCode).toBe(0);
        expect(await rig.notes('db')).toEqual(['one', 'two']);
      },
    );

    step('an owner that is rolled back while it runs stops, and fails over to the newer copy', async () => {
      const { owner } = await roles();
      const snapshot = join(disks, 'snapshot');
      run('cp', '-a', join(volumesOf(owner), 'db'), snapshot);
      await addCopiedNote('three');
      // In place, so that only the lineage shows it.
      run('cp', '-a', `${snapshot}/.`, join(volumesOf(owner), 'db'));
      await expect(rig.client.volume('db').copy()).rejects.toMatchObject({ code: 'CONFLICT' });
      await untilHeldBack(owner);
      expect((await rig.cli('volume', 'failover', 'db', '--yes')).exitCode).toBe(0);
      expect(await rig.notes('db')).toEqual(['one', 'two', 'three']);
    });

    step('a volume leaves a disk that has no free byte', async () => {
      const { owner, holder } = await roles();
      await rig.addNote('db', 'four');
      const filler = join(volumesOf(owner), '.filler');
      expect(() => fs.writeFileSync(filler, Buffer.alloc(64_000_000))).toThrow('ENOSPC');
      await rig.client.volume('db').move(holder);
      expect(await rig.notes('db')).toEqual(['one', 'two', 'three', 'four']);
      fs.rmSync(filler);
    });

    step('a disk that turns read-only fails over by itself, and loses no write', async () => {
      const volumes = [
        { name: 'db', everySeconds: 3_600, failover: { afterSeconds: 10, maxAgeSeconds: 7_200 } },
      ];
      await rig.apply('db', [notesService('db')], { volumes });
      await rig.untilVolume('db', 'is fenced', ({ fence }) => fence?.acknowledged === true);
      const { owner, holder } = await roles();
      await rig.addNote('db', 'five');
      await rig.cluster.until('the disk is read-only', () => {
        run('mount', '-o', 'remount,ro', join(disks, owner));
        return true;
      });
      await untilPlace(owner, 'failing');
      await rig.untilVolume('db', 'has failed over', ({ node }) => node === holder);
      expect(rig.cluster.servicePids(rig.agent(owner))).toEqual([]);
      expect(await rig.notes('db')).toEqual(['one', 'two', 'three', 'four', 'five']);
    });

    step('a new disk takes copies only after it was accepted', async () => {
      const { node } = (await rig.volume('db')).status;
      const former = rig.cluster.agents.find(({ id }) => id !== node)?.id ?? '';
      mount('new', volumesOf(former));
      await untilPlace(former, 'missing');
      expect((await rig.cli('node', 'disk', 'accept', former)).exitCode).toBe(2);
      expect(fs.readdirSync(volumesOf(former))).toEqual([]);
      expect((await rig.cli('node', 'disk', 'accept', former, '--yes')).exitCode).toBe(0);
      expect(await roles()).toEqual({ owner: node, holder: former });
    });

    step('deleting a volume keeps the files of a share that is mounted in it', async () => {
      const { owner } = await roles();
      const { uid } = (await rig.volume('db')).metadata;
      const left = join(volumesOf(owner), `.deleted.${uid}`, 'data');
      mount('library', join(rig.dataOf('db', owner), 'share'));
      mounted.push(join(left, 'share'));
      await rig.succeeds('delete', 'service', 'db', '--yes');
      await rig.cluster.until(
        'the volume can be deleted',
        async () => (await rig.cli('delete', 'volume', 'db', '--yes')).exitCode === 0,
      );
      await rig.cluster.until(
        'the volume is gone',
        async () => (await rig.client.listAll('volumes')).items.length === 0,
      );
      await rig.cluster.until('only the share is left', () => fs.readdirSync(left).join() === 'share');
      expect(fs.readFileSync(join(left, 'share/photo'), 'utf8')).toBe('lake');
    });
  });
});
