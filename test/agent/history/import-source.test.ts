// The directories that an import reads, and those that it refuses.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  assertUnused,
  directoryOf,
  type ImportEngine,
} from '../../../agent/volumes/history/import-source.ts';
import { temporaryDirectory } from '../rig.ts';

const responding = (response: unknown): ImportEngine => ({ ask: async () => response }) as ImportEngine;

function machine(): string {
  const root = fs.realpathSync(temporaryDirectory());
  for (const path of ['srv/db', 'own/agent/replicas', 'other/peer/state', 'other/peer/log'])
    fs.mkdirSync(join(root, path), { recursive: true });
  for (const path of ['srv/file', 'other/peer/state/CURRENT']) fs.writeFileSync(join(root, path), '');
  fs.symlinkSync('srv/db', join(root, 'to-db'));
  fs.symlinkSync('own/agent', join(root, 'to-agent'));
  return root;
}

test('a path is resolved, and must be a directory that has no data of orion', async () => {
  const root = machine();
  const options = { engine: responding([]), agentDirectory: join(root, 'own/agent') };
  const find = (path: string): Promise<string> =>
    directoryOf({ kind: 'path', path: join(root, path) }, options);
  expect(await find('to-db')).toBe(join(root, 'srv/db'));
  await expect(find('srv/absent')).rejects.toThrow('does not exist on this node');
  await expect(find('srv/file')).rejects.toThrow('is not a directory');
  for (const path of ['own', 'own/agent/replicas', 'to-agent', 'other', 'other/peer/log'])
    await expect(find(path)).rejects.toThrow('belongs to orion');
});

test('a volume of the engine is read at its mount point, or at the directory that it binds', async () => {
  const root = machine();
  const [srv, db] = [join(root, 'srv'), join(root, 'srv/db')];
  const find = (volume: object): Promise<string> =>
    directoryOf(
      { kind: 'docker', volume: 'shop_db' },
      {
        engine: responding({ Driver: 'local', Mountpoint: srv, ...volume }),
        agentDirectory: join(root, 'own/agent'),
      },
    );
  expect([await find({ Options: null }), await find({ Options: { o: 'bind', device: db } })]).toEqual([
    srv,
    db,
  ]);
  for (const volume of [{ Driver: 'rclone' }, { Options: { o: 'addr=nas', device: ':/export' } }])
    await expect(find(volume)).rejects.toThrow('mount it yourself');
});

test('a source that a running container can write to is refused', async () => {
  const db = join(machine(), 'srv/db');
  const check = (mount: object): Promise<void> =>
    assertUnused(
      { kind: 'docker', volume: 'shop_db' },
      db,
      responding([{ Names: ['/pg'], Mounts: [mount] }]),
    );
  for (const mount of [{ Name: 'shop_db', RW: true }, { Source: db }, { Source: join(db, 'wal') }])
    await expect(check(mount)).rejects.toThrow('the running container pg can write to it');
  for (const mount of [{ Name: 'shop_db', RW: false }, { Source: `${db}-old` }])
    await expect(check(mount)).resolves.toBeUndefined();
});
