// H8 of host-paths.ts: which views wait for the starts of replicas after a boot.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HostPaths } from '../../agent/volumes/host-paths/host-paths.ts';
import { recordFileOf, recordsDirectoryOf } from '../../agent/volumes/host-paths/record.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

/** Whether a review begins to show the path while a replica with these mounts has yet to start. */
async function showsAtOnce(sourcesOf: (path: string) => string[]): Promise<boolean> {
  const directory = await tempDirectory();
  const [name, uid, path] = ['data', 'u1', join(directory, 'notes/data')];
  const order = { name, uid, app: 'notes', node: 'n1', path, isFile: false, view: 'volume', isUsed: true };
  const record = { ...order, format: 1, phase: 'covered', mode: 0, time: '', stash: directory, parts: [] };
  mkdirSync(recordsDirectoryOf(directory));
  writeFileSync(
    recordFileOf(directory, uid),
    JSON.stringify({ ...record, hasOriginal: true, wasUsed: true }),
  );
  const group = { volumes: [{ uid }] };
  const parts = {
    orders: { current: { paths: [order] } },
    ownership: { groupOf: () => group, has: () => true, isHandedOver: () => false },
    directories: { hasData: () => true, isOnDevice: () => false, dataOf: () => directory },
    faults: { faultOf: () => undefined },
  };
  const options = {
    directory,
    lease: { file: join(directory, 'lease') },
    isUsed: () => true,
    assigned: () => [{ workload: { mounts: sourcesOf(path).map((source) => ({ source })) } }],
    supervisor: () => ({ statuses: [{ state: 'starting' }] }),
    // It never responds, so nothing is mounted.
    runtimes: { container: { engine: { ask: () => new Promise(() => {}) } } },
  };
  const paths = new HostPaths(parts as never, options as never);
  onTestFinished(() => paths.close());
  paths.review();
  return paths.isChanging(name);
}

test('a view waits for the starts, unless a replica mounts its path, a part of it or a parent', async () => {
  expect(await showsAtOnce((path) => [`${path}base`])).toBe(false);
  for (const relative of ['.', 'inbox', '..'])
    expect(await showsAtOnce((path) => [join(path, relative)])).toBe(true);
});
