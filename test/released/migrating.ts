// Migrates a fixture in the folder of home.ts with this build, and reads the result in the form of the oracle (migrated.ts).

import { asPeerId } from '../../raft/types.ts';
import { present } from '../../src/lib/assert.ts';
import { kinds } from '../../src/model/kinds.ts';
import type { Recovery } from '../../src/protocol/recovery.ts';
import { recover } from '../../src/server/offline/recover.ts';
import { keyOf } from '../../src/server/state/row.ts';
import { State } from '../../src/server/state/state.ts';
import { withStorage } from '../../src/server/storage/open.ts';
import { home } from './home.ts';
import { type Held, heldIn } from './migrated.ts';

const peerId = asPeerId(home.peerId);

export const heldBy = (directory: string): Promise<Held> =>
  withStorage({ directory, peerId }, async (storage) => {
    const { snapshot, rows } = await storage.state.load();
    const { index, hash } = present(snapshot, 'it has a state');
    const state = new State({ applied: index, clusterId: '', rows, hash });
    return heldIn(
      state,
      Object.values(kinds).map(({ table }) => table),
      keyOf,
    );
  });

/** The tail of a log runs after the migrations instead of before them, and under rules that also count crashes. */
export const comparable = (held: Held, path: string): unknown =>
  path === 'killed'
    ? JSON.parse(JSON.stringify(held), (key, value) =>
        ['updatedAt', 'crashes'].includes(key) ? undefined : value,
      )
    : held;

export const configFileOf = (archive: string): string =>
  archive.startsWith('installed/') ? home.path('pi-1/cluster.toml') : home.configFile;

export const migrate = (archive: string, dataDir: string): Promise<Recovery> =>
  recover({ configFile: configFileOf(archive), id: home.peerId, dataDir, apply: true });
