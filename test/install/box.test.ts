// The files that make a machine a box, what it is called, and what is refused before anything is written.

import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  beginBox,
  type Box,
  clearBox,
  clusterFile,
  finishBox,
  isUnfinished,
  readBox,
  writeBox,
} from '../../src/cli/install/machine.ts';
import { ownName, ownPlace } from '../../src/cli/install/own-name.ts';
import type { Runner } from '../../src/cli/install/runner.ts';
import { foundBox } from '../../src/cli/install/set-up.ts';
import { loadCluster } from '../../src/platform/config/cluster.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

const box: Box = {
  role: 'member',
  name: 'pi-2',
  cluster: 'home',
  peers: ['https://10.0.0.2:6060', 'https://10.0.0.1:6060'],
};
const place = { api: { host: '10.0.0.2', port: 6_060 }, raft: { host: '10.0.0.2', port: 7_060 } };

test('a box is found again once it is finished, with a configuration that loads', async () => {
  const folder = join(await tempDirectory(), 'orion');
  expect(readBox(folder)).toBeUndefined();
  beginBox(folder);
  writeBox(box, place, folder);
  expect([readBox(folder), isUnfinished(folder)]).toEqual([undefined, true]);
  finishBox(folder);
  expect(readBox(folder)).toEqual(box);
  const { name, peers } = loadCluster(clusterFile(folder), { isEncrypted: true });
  expect([name, peers]).toMatchObject([
    'home',
    [{ id: 'pi-2', api: 'https://10.0.0.2:6060', raft: '10.0.0.2:7060' }],
  ]);
  clearBox(folder);
  expect(readBox(folder)).toBeUndefined();
});

test('the data of a peer that was set up by hand is never touched', async () => {
  const folder = await tempDirectory();
  mkdirSync(join(folder, 'peer'));
  writeFileSync(join(folder, 'peer', 'superblock-a'), '');
  expect(() => beginBox(folder)).toThrow(/has the data of a peer or agent already/);
  expect([existsSync(join(folder, 'peer', 'superblock-a')), isUnfinished(folder)]).toEqual([true, false]);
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
  await expect(ownPlace('198.51.100.7')).rejects.toThrow(/address of another machine. Addresses of this one/);
  for (const wrong of ['0.0.0.0', 'a b', 'http://pi-1:6060', '127.0.0.1:65000']) {
    await expect(ownPlace(wrong)).rejects.toThrow(/--address is the IP address or the name/);
  }
});

test('a machine whose clock was never set founds nothing, and leaves nothing behind', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const folder = join(await tempDirectory(), 'orion');
  const runner: Runner = {
    start: async () => {},
    failure: () => undefined,
    logs: '',
    remove: async () => {},
  };
  const founding = foundBox({ folder, runner }, { cluster: 'home', name: 'pi-1', place });
  await expect(founding).rejects.toThrow(
    '1970-01-01: set it first, for example with `timedatectl set-ntp true`',
  );
  expect(existsSync(folder)).toBe(false);
});

test('a peer that does not start leaves nothing behind, and the command can be repeated', async () => {
  const folder = join(await tempDirectory(), 'orion');
  let removed = 0;
  const runner: Runner = {
    start: () => Promise.reject(new Error('no systemd')),
    failure: () => undefined,
    logs: '',
    remove: async () => void (removed += 1),
  };
  beginBox(folder); // by a command that was killed
  writeFileSync(join(folder, 'peer', 'superblock-a'), '');
  for (const times of [2, 3]) {
    const founding = foundBox({ folder, runner }, { cluster: 'home', name: 'pi-1', place, issue: issueHere });
    await expect(founding).rejects.toThrow('no systemd');
    expect([readdirSync(folder), removed]).toEqual([[], times]);
  }
});
