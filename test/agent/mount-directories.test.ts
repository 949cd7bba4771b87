import {
  existsSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createDirectoryAs, prepareMounts } from '../../agent/mounts/directories.ts';
import { awaitedMountOf, findUnmounted } from '../../agent/mounts/expected-mounts.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { readMountTable } from '../../src/platform/fs/mount-table.ts';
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

/** A directory with `my disk/films`, and the check of one of its paths while file systems are mounted at others. */
function mountBench(): (
  source: string,
  mount: Partial<Mount>,
  ...points: string[]
) => Promise<string | undefined> {
  const directory = realpathSync(temporaryDirectory());
  mkdirSync(join(directory, 'my disk/films/new'), { recursive: true });
  symlinkSync('my disk', join(directory, 'link'));
  return (source, mount, ...points) => {
    const lines = points.map(
      (one) => `36 25 8:17 / ${directory}/${one.replace(' ', '\\040')} rw - ext4 /dev/sdb1 rw`,
    );
    return findUnmounted(directory, replica(join(directory, source), mount).workload, () =>
      readMountTable(lines.join('\n')),
    );
  };
}

test.each<[string, string, Partial<Mount>]>([
  ['is', 'my disk', {}],
  ['is read-only, and is', 'my disk', { readOnly: true }],
  ['links to', 'link', { readOnly: true }],
  ['is below', 'my disk/films', { readOnly: true }],
  ['is just above', '.', { readOnly: true }],
])('a source that %s a mount point is refused while nothing is mounted there', async (_, source, mount) => {
  const find = mountBench();
  for (const points of [[], ['my disk'], ['my disk']])
    expect(await find(source, mount, ...points)).toBeUndefined();
  const [, marker = ''] =
    /^nothing is mounted at .* delete (\S+)/.exec((await find(source, mount)) ?? '') ?? [];
  expect(await find(source, mount, 'my disk')).toBeUndefined();
  rmSync(marker);
  expect(await find(source, mount)).toBeUndefined();
});

test('a source depends neither on deep mounts, nor on a removable disk whose mount point has vanished', async () => {
  const find = mountBench();
  expect(await find('.', { readOnly: true }, 'my disk/films/new', 'stick')).toBeUndefined();
  expect(await find('.', { readOnly: true })).toBeUndefined();
});

test('a directory waits for the absent mount of /etc/fstab around it, unless it has files', async () => {
  const directory = realpathSync(temporaryDirectory());
  const [fstab, films] = [join(directory, 'fstab'), join(directory, 'nas/films')];
  mkdirSync(join(films, 'empty'), { recursive: true });
  writeFileSync(fstab, `nas:/media ${directory}/nas nfs nofail 0 0\n`);
  expect(await awaitedMountOf(films, fstab)).toBe(join(directory, 'nas'));
  writeFileSync(join(films, 'one'), '');
  expect(await awaitedMountOf(films, fstab)).toBeUndefined();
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
