// Records the oracle of the migrations (migrated.ts) with the modules of the previous release:
//   node dist/test/released/make-migrated.js

import { cpSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { brotliCompressSync, constants } from 'node:zlib';
import { asPeerId } from '../../raft/types.ts';
import { assert, present } from '../../src/lib/assert.ts';
import type * as kindsModule from '../../src/model/kinds.ts';
import type * as replayModule from '../../src/server/offline/replay.ts';
import type * as restoreModule from '../../src/server/offline/restore.ts';
import type * as rowModule from '../../src/server/state/row.ts';
import type * as stateModule from '../../src/server/state/state.ts';
import type * as openModule from '../../src/server/storage/open.ts';
import { buildOf, previousRelease, releasedCommits, releasedLevels } from './build.ts';
import { home, takeHome, unpack } from './home.ts';
import { type Held, heldIn, migratedFile, olderFixtures } from './migrated.ts';

const { mainFile } = await buildOf(releasedCommits[previousRelease]);
const load = <Module>(path: string): Promise<Module> =>
  import(pathToFileURL(join(dirname(mainFile), path)).href);
const { kinds } = await load<typeof kindsModule>('model/kinds.js');
const { replay } = await load<typeof replayModule>('server/offline/replay.js');
const { restoreBackup } = await load<typeof restoreModule>('server/offline/restore.js');
const { keyOf } = await load<typeof rowModule>('server/state/row.js');
const { State } = await load<typeof stateModule>('server/state/state.js');
const { withStorage } = await load<typeof openModule>('server/storage/open.js');

async function record(archive: string, path: string): Promise<Held> {
  const directory = home.path(`${path}.copy`);
  const isBackup = path.endsWith('.backup');
  const isInstalled = archive.startsWith('installed/');
  if (!isBackup) cpSync(home.path(path), directory, { recursive: true });
  else
    await restoreBackup({
      backupFile: home.path(path),
      configFile: isInstalled ? home.path('pi-1/cluster.toml') : home.configFile,
      ...(isInstalled && { keyFile: home.path('recovery.key') }),
      id: home.peerId,
      dataDir: directory,
    });
  const open = { directory, peerId: asPeerId(home.peerId) };
  // After the state, the log of a restore has only the token of its user.
  if (!isBackup) await withStorage(open, replay);
  return withStorage(open, async (storage) => {
    const { snapshot, rows } = await storage.state.load();
    const { index, term, time, hash } = present(snapshot, 'it has a state');
    const { clusterId } = present(storage.log.restored.genesis, 'it has a cluster');
    const state = new State({ applied: index, clusterId, rows, hash });
    const level = releasedLevels[previousRelease];
    const command = { kind: 'level.raise', fence: { term }, level, schema: 1, requestId: '' } as const;
    state.apply({ index: index + 1, term, time, payload: { kind: 'command', command } });
    assert(state.level === level, 'the level has risen');
    return heldIn(
      state,
      Object.values(kinds).map(({ table }) => table),
      keyOf,
    );
  });
}

const all: Record<string, Held> = {};
for (const [archive, paths] of Object.entries(olderFixtures)) {
  const leave = await takeHome();
  try {
    unpack(archive);
    for (const path of paths) all[`${archive} ${path}`] = await record(archive, path);
  } finally {
    await leave();
  }
}
const params = { [constants.BROTLI_PARAM_LGWIN]: 24 };
writeFileSync(migratedFile, brotliCompressSync(JSON.stringify(all), { params }));
for (const [name, held] of Object.entries(all))
  process.stdout.write(`${name}: ${Object.keys(held).length} rows\n`);
