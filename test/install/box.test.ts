// The files that make a machine a box, what it is called, and what is refused before anything is written.

import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { writeWhole } from '../../agent/files.ts';
import {
  beginMachine,
  type InstalledMachine,
  clearMachine,
  clusterFile,
  finishMachine,
  isUnfinished,
  readMachine,
  volumesDirectory,
  volumesIn,
  writeMachine,
} from '../../src/cli/install/machine.ts';
import { ownName, ownPlace } from '../../src/cli/install/own-name.ts';
import type { Runner } from '../../src/cli/install/runner.ts';
import { bootstrapMachine } from '../../src/cli/install/set-up.ts';
import { assertDevicesClosed } from '../../src/cli/install/synchronous.ts';
import { loadCluster } from '../../src/platform/config/cluster.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { folderWith } from '../importing/folder.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

const machine: InstalledMachine = {
  role: 'member',
  name: 'pi-2',
  cluster: 'home',
  peers: ['https://10.0.0.2:6060', 'https://10.0.0.1:6060'],
};
const place = { api: { host: '10.0.0.2', port: 6_060 }, raft: { host: '10.0.0.2', port: 7_060 } };

test('a box is found again once it is finished, with a configuration that loads', async () => {
  const directory = join(await tempDirectory(), 'orion');
  expect(readMachine(directory)).toBeUndefined();
  beginMachine(directory);
  writeMachine(machine, place, directory);
  expect([readMachine(directory), isUnfinished(directory)]).toEqual([undefined, true]);
  finishMachine(directory);
  expect(readMachine(directory)).toEqual(machine);
  const { name, peers } = loadCluster(clusterFile(directory), { isEncrypted: true });
  expect([name, peers]).toMatchObject([
    'home',
    [{ id: 'pi-2', api: 'https://10.0.0.2:6060', raft: '10.0.0.2:7060' }],
  ]);
  clearMachine(directory);
  expect(readMachine(directory)).toBeUndefined();
});

test('volumes outlive the rest of an installation, and do not block the next one', async () => {
  const directory = await tempDirectory();
  beginMachine(directory);
  mkdirSync(join(directory, 'agent/volumes/db/data'), { recursive: true });
  writeFileSync(join(directory, 'agent/identity.json'), '');
  clearMachine(directory);
  const kept = ['agent', 'agent/volumes', 'agent/volumes/db', 'agent/volumes/db/data'];
  expect(readdirSync(directory, { recursive: true, encoding: 'utf8' }).toSorted()).toEqual(kept);
  beginMachine(directory);
  expect(isUnfinished(directory)).toBe(true);
});

test('the data of a peer that was set up by hand is never touched', async () => {
  const directory = await tempDirectory();
  mkdirSync(join(directory, 'peer'));
  writeFileSync(join(directory, 'peer', 'superblock-a'), '');
  expect(() => beginMachine(directory)).toThrow(/has the data of a peer or agent already/);
  expect([existsSync(join(directory, 'peer', 'superblock-a')), isUnfinished(directory)]).toEqual([
    true,
    false,
  ]);
});

test('a box gets the name of its machine, as far as a node can have it', () => {
  expect(ownName(undefined, 'Raspberry_Pi.fritz.box')).toBe('raspberry-pi');
  expect(ownName('pi-2', 'x')).toBe('pi-2');
  expect(() => ownName('Pi 2')).toThrow(/DNS label/);
  for (const host of ['localhost', '---', '']) expect(() => ownName(undefined, host)).toThrow(/--id/);
});

test('a port that is taken and an address of another machine are refused with their remedy', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  await expect(ownPlace(`127.0.0.1:${port}`)).rejects.toThrow(`ss -ltnp "sport = :${port}"`);
  // Without a port, it leaves the usual one to that program.
  expect((await ownPlace('127.0.0.1', port)).api.port).toBeGreaterThan(port);
  await expect(ownPlace('198.51.100.7')).rejects.toThrow(/address of another machine. Addresses of this one/);
  for (const wrong of ['0.0.0.0', 'a b', 'http://pi-1:6060', '127.0.0.1:65000']) {
    await expect(ownPlace(wrong)).rejects.toThrow(/--address is the IP address or the name/);
  }
});

test('a machine whose clock was never set founds nothing, and leaves nothing behind', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const directory = join(await tempDirectory(), 'orion');
  const runner: Runner = {
    start: async () => {},
    failure: () => undefined,
    logs: '',
    remove: async () => {},
  };
  const founding = bootstrapMachine({ directory, runner }, { cluster: 'home', name: 'pi-1', place });
  await expect(founding).rejects.toThrow(/1970-01-01.*`timedatectl set-ntp true`/);
  expect(existsSync(directory)).toBe(false);
});

test('a peer that does not start leaves nothing behind, and the command can be repeated', async () => {
  const directory = join(await tempDirectory(), 'orion');
  let removed = 0;
  const runner: Runner = {
    start: () => Promise.reject(new Error('no systemd')),
    failure: () => undefined,
    logs: '',
    remove: async () => void (removed += 1),
  };
  beginMachine(directory); // by a command that was killed
  writeFileSync(join(directory, 'peer', 'superblock-a'), '');
  for (const times of [2, 3]) {
    const founding = bootstrapMachine(
      { directory, runner },
      { cluster: 'home', name: 'pi-1', place, issue: issueHere },
    );
    await expect(founding).rejects.toThrow('no systemd');
    expect([readdirSync(directory), removed]).toEqual([[], times]);
  }
});

test('copies and kept data count as volumes, so that clearing a machine leaves them', async () => {
  const directory = await tempDirectory();
  const records = { '.copies/uid-1/copy.json': 'db', '.kept/shop-failover-1/kept.json': 'shop' };
  for (const [path, name] of Object.entries(records)) {
    mkdirSync(dirname(join(volumesDirectory(directory), path)), { recursive: true });
    writeWhole(join(volumesDirectory(directory), path), { name });
  }
  clearMachine(directory);
  expect(volumesIn(directory)).toEqual(['db', 'shop']);
});

test('a mirror counts as a volume, and is not removed while the kernel uses it', () => {
  const directory = folderWith({ 'agent/volumes/.devices/u1/device.json': '{"name":"db"}' });
  const device = `${directory}/agent/volumes/.devices/u1`;
  const removal = (files: Record<string, string>) => () =>
    assertDevicesClosed(directory, { root: folderWith(files) });
  expect(volumesIn(directory)).toEqual(['db']);
  expect(removal({ 'sys/block/loop0/loop/backing_file': '/var/other.img\n' })).not.toThrow();
  expect(removal({ 'sys/block/loop0/loop/backing_file': `${device}/image\n` })).toThrow(/start the agent/);
  expect(
    removal({ 'proc/self/mountinfo': `9 1 147:9000 / ${device}/root rw - ext4 /dev/drbd9000 rw` }),
  ).toThrow(/start the agent/);
});
