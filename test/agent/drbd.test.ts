// What the agent reads from DRBD, and the rule that closes its loopback addresses. test/sync/ has the real module.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { closeLoopback, readKernel, readRequests } from '../../agent/volumes/devices/drbd.ts';
import { LostRequests } from '../../agent/volumes/devices/lost-requests.ts';
import { findWeakness, findWeaknesses } from '../../agent/volumes/devices/support.ts';
import { writeDiskRecords } from '../../agent/volumes/places/disk-records.ts';
import { canHost } from '../hosts/hosts.ts';
import { temporaryDirectory } from './rig.ts';

test.each([
  ['Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----', true, 'equal', 'good', false],
  ['Connected ro:Primary/Secondary ds:UpToDate/Diskless C r-----', true, 'syncing', 'good', false],
  ['Connected ro:Primary/Secondary ds:Diskless/UpToDate C r-----', true, 'syncing', 'failed', false],
  ['WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----', true, 'waiting', 'good', true],
  ['SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----', false, 'syncing', 'behind', false],
  ['StandAlone ro:Secondary/Unknown ds:Outdated/DUnknown   r-----', false, 'none', 'behind', false],
  ['Unconfigured', false, 'none', 'failed', false],
])('the state %s is understood', (line, isPrimary, connection, disk, isFrozen) => {
  const text = `version: 8.4.11 (api:1/proto:86-101)\n\n19000: cs:Unconfigured\n9001: cs:${line}\n`;
  expect(readKernel(9_001, text)).toEqual({ isPrimary, connection, disk, isFrozen });
  expect(readKernel(9_000, text)).toBeUndefined();
});

test('requests are counted for one minor, unless it is frozen', () => {
  const text = `9000: cs:Unconfigured
9001: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   r----s
    ns:0 nr:0 dw:629368 dr:107885 al:0 bm:0 lo:1 pe:2 ua:0 ap:4 ep:1 wo:f oos:536`;
  expect(readRequests(9_001, text)).toEqual({ all: 4, local: 1, remote: 2 });
  expect(readRequests(9_000, text).all).toBe(0);
  expect(readRequests(9_001, text.replace('r----s', 's-----')).all).toBe(0);
});

// A sample every two seconds: no requests (.), all waiting for the disk (w), or one waiting for nothing (!).
test.each([
  ['wwwwwwwwwwww', 'fine'],
  ['!ww', 'suspect'],
  ['!www', 'fine'],
  ['!!!!!!!!!!!!.', 'fine'],
  ['!!!!!!.!!!!!', 'suspect'],
  ['!!!w!!ww!!!!w', 'lost'],
])('after the samples %s, requests are %s', (samples, result) => {
  const requests = new LostRequests();
  const results = samples
    .split('')
    .map((sample, at) => requests.sample({ all: '.w!'.indexOf(sample), local: 1, remote: 0 }, at * 2_000));
  expect(results.at(-1)).toBe(result);
});

test.each([
  ['6.1.0-18-amd64', 'ext4 none rw', undefined],
  ['6.12.9', 'xfs none rw', undefined],
  ['7.0', 'btrfs none rw', undefined],
  ['5.15.0-91-generic', 'ext4 none rw', /Linux 5\.15/],
  ['6.8.12-pve', 'zfs tank rw', /zfs/],
  ['6.8.0', 'fuse.mergerfs pool rw', /mergerfs/],
  ['6.8.0', 'ext4 none rw,nobarrier,errors=remount-ro', /without barriers/],
])('on Linux %s with %s, the weakness is %s', async (kernel, mount, weakness) => {
  const mountInfo = `21 1 0:30 / / rw - ${mount}\n22 21 0:31 / /other rw - ext4 none rw,nobarrier\n`;
  expect(await findWeakness('/no/such/image', { kernel, mountInfo })).toEqual(
    weakness && expect.stringMatching(weakness),
  );
});

test('each named disk has its own weakness', async () => {
  const directory = temporaryDirectory();
  const disk = (name: string) => ({
    name,
    path: `/${name}`,
    root: `/${name}/orion-volumes`,
    isUsed: true,
    uids: [],
    otherUids: [],
  });
  writeDiskRecords(directory, [disk('ssd'), disk('tank')]);
  const mountInfo = '21 1 0:30 / / rw - ext4 none rw\n22 21 0:31 / /tank rw - zfs tank rw\n';
  expect(await findWeaknesses(directory, { kernel: '6.8.0', mountInfo })).toEqual({
    weakDisks: [{ name: 'tank', weakness: expect.stringContaining('zfs') }],
  });
});

// The kernels of test/sync/ have only iptables.
test.skipIf(!canHost)('nftables lets only root reach the addresses of DRBD', () => {
  const probe = `const net = require('net');
    const reach = () => new Promise((done) => net.connect(788, '127.90.0.1', () => done('open')).on('error', ({ code }) => done(code)));
    net.createServer().listen(788, async () => {
      const asRoot = await reach();
      process.setuid(65534);
      console.log(asRoot, await reach());
      process.exit();
    });`;
  const lines = `ip link set lo up; ${closeLoopback}; ${closeLoopback}; nft list table ip orion-drbd | grep -c skuid; "$@"`;
  const args = ['--net', 'sh', '-ec', lines, 'sh', process.execPath, '-e', probe];
  expect(execFileSync('unshare', args, { encoding: 'utf8' })).toBe('1\nopen ECONNREFUSED\n');
});
