// Disks that are unmounted, rolled back, full, read-only and replaced under a running cluster, with real mounts, and pools that lose
// branches. It needs root.

import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { memoryDirectoryOf } from '../../agent/volumes/places/memory.ts';
import type { Node } from '../../src/model/objects.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import { canMount, mountPool } from '../copier/disks.ts';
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

async function roles(name = 'db'): Promise<{ owner: string; holder: string }> {
  const { node = '', copies = [] } = (await rig.untilCopied(name)).status;
  return { owner: node, holder: copies[0]?.node ?? '' };
}

const untilPlace = (node: string, kind: string | undefined, disk?: string): Promise<unknown> =>
  rig.cluster.until(`the place of ${node} is ${kind ?? 'present'}`, async () => {
    const place = placeOf((await rig.cluster.get<Node>(`/api/nodes/${node}`)).body, disk);
    if (place !== undefined && place.problem?.kind === kind) return true;
    throw new Error(JSON.stringify(place));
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

const branchOf = (pool: string, number: number): string => join(disks, `${pool}.branch-${number}`);
const mountBranch = (pool: string, number: number): void =>
  mount(`${pool}-${number}`, branchOf(pool, number));

/** New files go to the first of its three branches. */
function createPool(pool: string, path: string): void {
  for (const number of [1, 2, 3]) mountBranch(pool, number);
  mountPool(
    [1, 2, 3].map((number) => branchOf(pool, number)),
    path,
    'ff',
  );
  mounted.push(path);
}

/** Moves a file from the first branch to another, as a balancer does. */
function balance(pool: string, path: string, number: number): void {
  execFileSync('cp', ['-a', '--parents', path, branchOf(pool, number)], { cwd: branchOf(pool, 1) });
  fs.rmSync(join(branchOf(pool, 1), path));
}

async function openInbox(): Promise<{ url: string; messages: string[] }> {
  const messages: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((message) => response.end(() => messages.push(message)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  rig.cluster.closers.push(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, messages };
}

const poolOf = (node: string): string => join(disks, `${node}.pool`);
const album = 'orion-volumes/photos/data/album';
const copiedAlbum = async (): Promise<string> =>
  `orion-volumes/.copies/${(await rig.volume('photos')).metadata.uid}/data/album`;

describe.skipIf(!canMount('mergerfs'))('with real mounts', () => {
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

    step('a pool that lacks a branch stops its volumes, changes no copy, and has an alert', async () => {
      for (const { id } of rig.cluster.agents) {
        createPool(id, poolOf(id));
        await rig.succeeds('node', 'disk', 'add', id, 'hdd', poolOf(id));
        await untilPlace(id, undefined, 'hdd');
      }
      const inbox = await openInbox();
      await rig.apply('photos', [notesService('photos')], {
        volumes: [{ name: 'photos', disk: 'hdd', everySeconds: 3 }],
        channels: [{ name: 'inbox', webhook: inbox.url }],
      });
      await rig.addNote('photos', 'one');
      const { owner, holder } = await roles('photos');
      fs.writeFileSync(join(poolOf(owner), album), 'lake');
      balance(owner, album, 2);
      await rig.client.volume('photos').copy();
      unmount(branchOf(owner, 2));
      await expect(rig.client.volume('photos').copy()).rejects.toMatchObject({ code: 'CONFLICT' });
      await rig.cluster.until('an alert names the branch', () =>
        inbox.messages.some((message) => message.includes(branchOf(owner, 2))),
      );
      expect(rig.cluster.servicePids(rig.agent(owner))).toEqual([]);
      expect(fs.readFileSync(join(poolOf(holder), await copiedAlbum()), 'utf8')).toBe('lake');

      mountBranch(owner, 2);
      expect(await rig.notes('photos')).toEqual(['one']);
    });

    step('a holder that gives a branch up gets the lost files again', async () => {
      const { holder } = await roles('photos');
      balance(holder, await copiedAlbum(), 2);
      await rig.client.volume('photos').copy();
      unmount(branchOf(holder, 2));
      await untilPlace(holder, 'missing', 'hdd');
      expect((await rig.volume('photos')).status.copies).toEqual([]);
      await rig.succeeds('node', 'disk', 'accept', holder, 'hdd', '--yes');
      await untilPlace(holder, undefined, 'hdd');
      await rig.untilCopied('photos');
      expect(fs.readFileSync(join(poolOf(holder), await copiedAlbum()), 'utf8')).toBe('lake');
    });

    step('an owner that gives a branch up holds its volume back, and refuses that branch later', async () => {
      const { owner, holder } = await roles('photos');
      unmount(branchOf(owner, 2));
      await untilPlace(owner, 'missing', 'hdd');
      await rig.succeeds('node', 'disk', 'accept', owner, 'hdd', '--yes');
      await rig.untilVolume('photos', 'is held back', ({ heldBack }) => heldBack === true);
      await rig.succeeds('volume', 'failover', 'photos', '--yes');
      expect(await rig.notes('photos')).toEqual(['one']);
      expect(fs.readFileSync(join(poolOf(holder), album), 'utf8')).toBe('lake');
      expect(await roles('photos')).toEqual({ owner: holder, holder: owner });

      mountBranch(owner, 2);
      await untilPlace(owner, 'missing', 'hdd');
      fs.renameSync(join(branchOf(owner, 2), 'orion-volumes'), join(branchOf(owner, 2), 'old'));
      await untilPlace(owner, undefined, 'hdd');
      await rig.client.volume('photos').move(owner);
      expect(await rig.notes('photos')).toEqual(['one']);
      expect(fs.readFileSync(join(poolOf(owner), album), 'utf8')).toBe('lake');
    });

    step('a pool that is mounted in a volume holds it back while it lacks a branch', async () => {
      await rig.apply('db', [notesService('db')]);
      const { owner } = await roles();
      createPool('inner', join(rig.dataOf('db', owner), 'library'));
      fs.writeFileSync(join(branchOf('inner', 2), 'photo'), 'lake');
      await addCopiedNote('one');
      unmount(branchOf('inner', 2));
      await expect(rig.client.volume('db').copy()).rejects.toMatchObject({ code: 'CONFLICT' });
      await rig.untilVolume('db', 'is held back', ({ heldBack }) => heldBack === true);
      mountBranch('inner', 2);
      await rig.untilVolume('db', 'is released', ({ heldBack }) => heldBack !== true);
      expect(await rig.notes('db')).toEqual(['one']);
    });
  });
});
