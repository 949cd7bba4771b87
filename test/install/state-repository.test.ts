// How a recovery lists the backups of the state. test/volumes/recovery.test.ts has the real restic.

import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { listBackups, newestBackups } from '../../src/cli/install/state-repository.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { temporaryDirectory } from '../agent/rig.ts';

test('thousands of backups are read in parallel, and may take minutes', async () => {
  const directory = temporaryDirectory();
  const snapshots = Array.from({ length: 5_000 }, (_, at) => ({
    id: String(at).padStart(8, '0'),
    time: new Date(at * 3_600_000).toISOString(),
    tags: ['uid:home', `number:${at + 1}`],
  }));
  fs.writeFileSync(join(directory, 'listed'), JSON.stringify(snapshots));
  const script = `[ "$1" = list ] && exec seq 5000
    cd ${directory}; echo "$*" > asked; until [ -e slow ]; do sleep 0.05; done; cat listed`;
  fs.writeFileSync(join(directory, 'restic'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const watcher = fs.watch(directory);
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const env = { PATH: `${directory}:${process.env['PATH']}` };
  const listing = listBackups({ repository: 'b2:bucket:orion', keys: newBoxKeys(), env });
  await once(watcher, 'change').finally(() => watcher.close());
  await vi.advanceTimersByTimeAsync(10 * 60_000);
  fs.writeFileSync(join(directory, 'slow'), '');
  expect(newestBackups(await listing)).toMatchObject([{ snapshot: '00004999' }]);
  expect(fs.readFileSync(join(directory, 'asked'), 'utf8')).toContain('b2.connections=32');
});
