import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createDirectoryAs, prepareMounts } from '../../agent/mounts/directories.ts';
import { findUnmounted } from '../../agent/mounts/mount-points.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { assigned, script, temporaryDirectory } from './rig.ts';

const replica = (source: string, mount: Partial<Mount> = {}): Assigned =>
  assigned('a', script('', { level: 3, mounts: [{ source, target: '/data', ...mount }] }));

const prepare = (one: Assigned, hasStarted = false): Promise<string | undefined> =>
  prepareMounts(one, { hasStarted, create: (path) => createDirectoryAs(undefined, path) });

test('a source is created at the first start, and required at later ones', async () => {
  const source = join(temporaryDirectory(), 'app/data');
  const knowing = (known: string): Assigned => ({
    ...replica(source),
    knownData: { mounts: [known], imageVolumes: [] },
  });
  expect(await prepare(replica(source), true)).toContain('does not exist on this node any more');
  expect(await prepare(knowing(`${source}/`))).toContain('does not exist on this node any more');
  expect(existsSync(source)).toBe(false);
  expect(await prepare(knowing('/srv/other'))).toBeUndefined();
  expect(readdirSync(source)).toEqual([]);
});

test('read-only and shared sources, sockets, and those of older revisions are not created', async () => {
  const directory = temporaryDirectory();
  const source = join(directory, 'data');
  const older = assigned('a', script('', { mounts: [{ source, target: '/data' }] }));
  const all = [
    replica(source, { readOnly: true }),
    replica(source, { shared: true }),
    replica(`${source}.sock`),
  ];
  for (const one of [...all, older]) expect(await prepare(one)).toMatch(/does not exist on this node$/);
  expect(readdirSync(directory)).toEqual([]);
});

test('a source that was a mount point is refused while nothing is mounted there', () => {
  const directory = realpathSync(temporaryDirectory());
  const source = join(directory, 'my disk');
  mkdirSync(source);
  const find = (mountInfo: string): string | undefined =>
    findUnmounted(directory, replica(source).workload, () => mountInfo);
  const mounted = `36 25 8:17 / ${directory}/my\\040disk rw - ext4 /dev/sdb1 rw\n`;
  expect([find(''), find(mounted), find(mounted)]).toEqual([undefined, undefined, undefined]);
  const [, marker = ''] = /^nothing is mounted at .* delete (\S+)/.exec(find('') ?? '') ?? [];
  rmSync(marker);
  expect(find('')).toBeUndefined();
});

test.skipIf(process.getuid?.() !== 0)('root creates nothing behind a link', async () => {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'private'));
  symlinkSync('private', join(directory, 'link'));
  symlinkSync('private/absent', join(directory, 'dangling'));
  for (const path of ['link/data', 'dangling']) {
    expect(await prepare(replica(join(directory, path)))).toContain('is a symbolic link');
  }
  expect(readdirSync(join(directory, 'private'))).toEqual([]);
});
