// What the agent does about the peculiarities of ZFS, which these tests imitate. test/debian has the real one.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { totalmem } from 'node:os';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hasReflinks } from '../../agent/file-systems/traits.ts';
import { availableMemory } from '../../agent/fingerprint/available-memory.ts';
import { copyTree } from '../../agent/volumes/copier/local-copy.ts';
import { isEmpty } from '../../agent/volumes/directories.ts';
import { observeDirectories, stampOf } from '../../agent/volumes/places/sights.ts';
import { measure } from '../../src/cli/commands/adopt/measure.ts';
import { KiB, MiB } from '../../src/lib/limits.ts';
import { interceptFileCalls, type Interceptor } from '../../src/platform/fs/interception.ts';
import { readMountTable } from '../../src/platform/fs/mount-table.ts';
import { awaitTick } from '../copier/rig.ts';
import { temporaryDirectory } from './rig.ts';

const real = { ...fs };
const setInterceptor = interceptFileCalls();

function intercept(interceptor: Interceptor): void {
  setInterceptor(interceptor);
  onTestFinished(() => setInterceptor(() => undefined));
}

function directoryWith(files: Readonly<Record<string, string | Buffer>>): string {
  const directory = temporaryDirectory();
  for (const [path, content] of Object.entries(files)) {
    fs.mkdirSync(join(directory, path, '..'), { recursive: true });
    fs.writeFileSync(join(directory, path), content);
  }
  return directory;
}

test('a copy sets the size of a file after its last write', async () => {
  const from = directoryWith({ photo: randomBytes(100_000) });
  const calls: string[] = [];
  intercept((name, [file]) => {
    const isChange = name === 'write' || name === 'ftruncate';
    if (isChange && real.readlinkSync(`/proc/self/fd/${Number(file)}`).endsWith('/photo')) calls.push(name);
    return name === 'copyFile' ? () => assert.fail('it has no reflinks') : undefined;
  });
  await copyTree(from, join(temporaryDirectory(), 'data'));
  expect(calls).toEqual(['write', 'write', 'ftruncate']);
});

test('files with uncommitted blocks are cloned at a second try, or copied, and the others are still cloned', async () => {
  const files = { busy: randomBytes(5 * MiB), large: randomBytes(5 * MiB), old: 'old', small: 'small' };
  const from = directoryWith(files);
  const refusals = new Map(Object.entries({ probe: 1, busy: 2, large: 1, small: 1 }));
  const cloned: string[] = [];
  intercept((name, [path, to]) => {
    if (name === 'statfs') return () => Object.assign(real.statfsSync(String(path)), { type: 0x2fc12fc1 });
    if (name !== 'copyFile') return undefined;
    return () => {
      const file = basename(fs.realpathSync(String(path)));
      const left = refusals.get(file) ?? 0;
      refusals.set(file, left - 1);
      if (left > 0) throw Object.assign(new Error('uncommitted'), { code: 'EAGAIN' });
      cloned.push(file);
      real.copyFileSync(String(path), String(to));
    };
  });
  expect(hasReflinks(temporaryDirectory())).toBe(true);
  const to = join(temporaryDirectory(), 'data');
  await copyTree(from, to);
  expect(cloned).toEqual(['large', 'old']);
  for (const [name, content] of Object.entries(files))
    expect(fs.readFileSync(join(to, name)).equals(Buffer.from(content))).toBe(true);
});

test('the snapshots of a dataset are no data, but an ordinary directory .zfs is', async () => {
  const from = directoryWith({ 'child/.zfs/snapshot/daily/a': 'old', 'own/.zfs/b': 'mine' });
  intercept((name, [path]) => {
    if (name !== 'lstat' || !String(path).endsWith('/.zfs') || !fs.existsSync(`${String(path)}/snapshot`))
      return undefined;
    return () => ({ ino: 0xffff_ffff_ffff });
  });
  const to = join(temporaryDirectory(), 'data');
  await copyTree(from, to);
  expect(fs.readdirSync(to, { recursive: true, encoding: 'utf8' }).toSorted()).toEqual([
    'child',
    'own',
    'own/.zfs',
    'own/.zfs/b',
  ]);
  expect([isEmpty(join(from, 'child')), isEmpty(join(from, 'own'))]).toEqual([true, false]);
  expect(measure([from])).toBe('mine'.length);
});

test('a directory stays the same after Node has given up statx', () => {
  const volume = directoryWith({ 'data/photo': 'lake' });
  const stampNow = (): string => stampOf(observeDirectories(volume, new Set()).sights);
  const before = stampNow();
  awaitTick(volume);
  fs.writeFileSync(join(volume, 'data/other'), 'hill');
  intercept((name, args) => {
    if (name !== 'stat' && name !== 'lstat') return undefined;
    return () => {
      const stats = Reflect.apply(real[`${name}Sync`], fs, args) as fs.BigIntStats | undefined;
      return stats && Object.assign(stats, { birthtimeMs: stats.ctimeMs, birthtimeNs: stats.ctimeNs });
    };
  });
  expect(stampNow()).toBe(before);
});

test('a snapshot that a program has looked into is no mount, unless a user has mounted it', () => {
  const table = ['/tank/a/.zfs/snapshot/daily', '/mnt/old'].map(
    (point) => `43 41 0:39 / ${point} rw,relatime - zfs tank/a@daily ro`,
  );
  expect(readMountTable(table.join('\n')).map(({ point }) => point)).toEqual(['/mnt/old']);
});

test.each([
  ['without ZFS', undefined, 'proc', 100 * MiB],
  ['with its cache', 300 * MiB, 'proc', 368 * MiB],
  ['with a cache below its minimum', MiB, 'proc', 100 * MiB],
  ['with a cache that cannot be so large', 2 ** 50, 'proc', totalmem()],
  ['in a system container, which sees the cache of its host', 300 * MiB, 'fuse.lxcfs', 100 * MiB],
])('the available memory %s', (_, cacheBytes, type, expected) => {
  const files: Record<string, string | undefined> = {
    '/proc/meminfo': `MemFree:  1 kB\nMemAvailable:  ${100 * KiB} kB\n`,
    '/proc/self/mountinfo': `90 80 0:40 /proc/meminfo /proc/meminfo rw - ${type} none rw\n`,
    '/proc/spl/kstat/zfs/arcstats':
      cacheBytes === undefined
        ? ''
        : `c_min    4    ${32 * MiB}\ndata_size    4    7\nsize    4    ${cacheBytes}\n`,
  };
  expect(availableMemory((path) => files[path] ?? '')).toBe(expected);
});
