// What an agent reports about the paths of its node, and the mounts that it supplies.

import { once } from 'node:events';
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findUnreachable } from '../../agent/mounts/directories.ts';
import { forgoneWarningsOf, withoutSupplied, withSupplied } from '../../agent/mounts/supplied.ts';
import { identifyFiles } from '../../agent/paths/files.ts';
import { locate } from '../../agent/paths/locate.ts';
import { statesOf } from '../../agent/paths/module.ts';
import { unusualPath } from '../../agent/volumes/conversion/survey.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { fileSystemOf, isNetwork, readMountTable } from '../../src/platform/fs/mount-table.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { assigned, script, temporaryDirectory } from './rig.ts';

const replica = (...mounts: Mount[]): Assigned => assigned('a', script('', { mounts }));

test.each([
  ['/mnt/my nas/photos', true],
  ['/mnt/my nas/cache', false],
  ['/mnt/my nas2', false],
  ['/mnt/idle', false],
  ['/mnt/cloud', true],
  ['/mnt/dav', true],
  ['/mnt/pool', false],
])('%s is on a network file system: %s', (path, expected) => {
  const table = readMountTable(String.raw`25 1 8:1 / / rw - ext4 /dev/sda1 rw
30 25 0:40 / /mnt/my\040nas rw shared:5 - autofs systemd-1 rw
31 30 0:41 / /mnt/my\040nas rw shared:6 master:1 - nfs4 nas:/export rw
32 31 0:42 / /mnt/my\040nas/cache rw - tmpfs none rw
33 25 0:43 / /mnt/idle rw - autofs systemd-1 rw
34 25 0:44 / /mnt/cloud rw - fuse.rclone drive: rw
35 25 0:45 / /mnt/dav rw - fuse https://dav.example.org/ rw
36 25 0:46 / /mnt/pool rw - fuse.mergerfs disk1:disk2 rw
`);
  const system = fileSystemOf(path, table);
  expect(system && isNetwork(system)).toBe(expected);
});

test('only a directory or file with content has files, and a link leads to the same ones', async () => {
  const root = realpathSync(temporaryDirectory());
  for (const name of ['empty', 'disk/lost+found', 'db/base', 'copy/base'])
    mkdirSync(join(root, name), { recursive: true });
  writeFileSync(join(root, 'blank'), '');
  writeFileSync(join(root, 'notes.db'), 'rows');
  symlinkSync('db', join(root, 'link'));
  const idOf = async (name: string) =>
    identifyFiles(join(root, name), await locate(join(root, name), { timeoutMs: 3_000 }));
  expect(await Promise.all(['absent', 'empty', 'disk', 'blank'].map(idOf))).toEqual([null, null, null, null]);
  const [db, link, copy, file] = await Promise.all(['db', 'link', 'copy', 'notes.db'].map(idOf));
  expect([link === db, new Set([db, copy, file, null]).size]).toEqual([true, 4]);
  expect(await identifyFiles(root, { kind: 'unresponsive' })).toBeUndefined();
});

test("links are followed, but one in a developer's directory reveals nothing outside", async () => {
  const root = realpathSync(temporaryDirectory());
  mkdirSync(join(root, 'disk/app'), { recursive: true });
  writeFileSync(join(root, 'key'), '');
  const links = { srv: 'disk', 'disk/in': 'app', 'disk/gone': 'none', 'disk/loop': 'loop' };
  const planted = { 'disk/key': '../key', 'disk/other': join(root, 'other') };
  for (const [path, target] of Object.entries({ ...links, ...planted }))
    symlinkSync(target, join(root, path));
  const paths = ['in', 'gone', 'loop', 'key', 'other'].map((name) => ({ path: join(root, 'srv', name) }));
  const inside = ['present', 'missing', 'missing'];
  expect(await statesOf({ paths, directories: [] })).toEqual([...inside, 'present', 'missing']);
  expect(await statesOf({ paths, directories: [join(root, 'srv')] })).toEqual([
    ...inside,
    'present',
    'present',
  ]);
});

test('a local directory does not count as remote, and a replica does not start on it', async () => {
  const source = temporaryDirectory();
  expect(await statesOf({ paths: [{ path: source, remote: true }], directories: [] })).toEqual(['missing']);
  const mount = { source, target: '/data', shared: true } as const;
  expect(await findUnreachable(replica(mount))).toBeUndefined();
  expect(await findUnreachable(replica({ ...mount, remote: true }))).toContain(
    'not on a network file system',
  );
});

test('a survey refuses a path whose file system hangs', async () => {
  const path = temporaryDirectory();
  expect(await unusualPath(path)).toBeUndefined();
  await expect(unusualPath(path, async () => ({ kind: 'unresponsive' }))).rejects.toThrow('does not respond');
});

test("a container gets its engine's socket, and the time zone of a node without /etc/timezone", () => {
  const root = temporaryDirectory();
  mkdirSync(join(root, 'etc/timezone'), { recursive: true });
  symlinkSync('../usr/share/zoneinfo/Europe/Oslo', join(root, 'etc/localtime'));
  const sources = ['/var/run/docker.sock', '/etc/timezone', '/etc/localtime'];
  const one = replica(...sources.map((source) => ({ source, target: source })));
  expect(withSupplied(one, '/run/user/1000/podman/podman.sock', root).workload).toMatchObject({
    mounts: [{ source: '/run/user/1000/podman/podman.sock', target: '/var/run/docker.sock' }],
    files: [{ path: '/etc/timezone', data: 'Europe/Oslo\n' }],
  });
  mkdirSync(join(root, 'usr/share/zoneinfo/Asia'), { recursive: true });
  writeFileSync(join(root, 'usr/share/zoneinfo/Asia/Tokyo'), '');
  const moved = { ...one, site: { subnets: [], timeZone: 'Asia/Tokyo' } };
  expect(withSupplied(moved, '/own.sock', root).workload).toMatchObject({
    mounts: [{}, { source: '/usr/share/zoneinfo/Asia/Tokyo', target: '/etc/localtime', readOnly: true }],
    files: [{ path: '/etc/timezone', data: 'Asia/Tokyo\n' }],
  });
});

test('a container runs without an optional path that its node lacks, and says so', () => {
  const present = { source: temporaryDirectory(), target: '/a', optional: true } as const;
  const absent = { ...present, source: join(present.source, 'usb'), target: '/b' };
  const { workload, ...rest } = replica(present, absent);
  const one: Assigned = { ...rest, workload: { ...workload, runtime: 'container' } };
  for (const used of [withoutSupplied(one), withSupplied(one, '/own.sock')])
    expect(used.workload.mounts).toEqual([present]);
  expect(forgoneWarningsOf(one)).toEqual([`it runs without ${absent.source}, which this node lacks`]);
});

test('a revision from before level 4 keeps a socket that exists', async () => {
  const root = temporaryDirectory();
  const source = '/run/docker.sock';
  mkdirSync(join(root, 'run'));
  const server = createServer().listen(root + source);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const one = replica({ source, target: source });
  const sourceAt = (level: number): string | undefined =>
    withSupplied({ ...one, workload: { ...one.workload, level } }, '/own.sock', root).workload.mounts?.[0]
      ?.source;
  expect([sourceAt(3), sourceAt(4)]).toEqual([source, '/own.sock']);
});
