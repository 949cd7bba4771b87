// The data of each release before the previous one: a peer refuses it untouched, and a recovery or restore gives what the previous
// release makes of it (migrated.ts).

import { existsSync, rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { asPeerId } from '../../raft/types.ts';
import { present } from '../../src/lib/assert.ts';
import { kinds } from '../../src/model/kinds.ts';
import { recover } from '../../src/server/offline/recover.ts';
import { restoreBackup } from '../../src/server/offline/restore.ts';
import { keyOf } from '../../src/server/state/row.ts';
import { State } from '../../src/server/state/state.ts';
import { withStorage } from '../../src/server/storage/open.ts';
import { digestsOf, type Image, imageOf, imagesDuring, writeImage } from './directory-images.ts';
import { home, takeHome, unpack } from './home.ts';
import { type Held, heldIn, migratedBy, olderFixtures } from './migrated.ts';

const peerId = asPeerId(home.peerId);

const heldBy = (directory: string): Promise<Held> =>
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

/** A lock belongs to a running process. */
const filesOf = (image: Image): object =>
  digestsOf(new Map([...image].filter(([path]) => !path.includes('LOCK'))));

/** The tail of a log runs after the migrations instead of before them, and under rules that also count crashes. */
const comparable = (held: Held, path: string): unknown =>
  path === 'killed'
    ? JSON.parse(JSON.stringify(held), (key, value) =>
        ['updatedAt', 'crashes'].includes(key) ? undefined : value,
      )
    : held;

describe.each(Object.entries(olderFixtures))('%s', (archive, paths) => {
  const isInstalled = archive.startsWith('installed/');
  const configFile = isInstalled ? home.path('pi-1/cluster.toml') : home.configFile;
  const directories = paths.filter((path) => !path.endsWith('.backup'));
  const migrate = (dataDir: string) => recover({ configFile, id: home.peerId, dataDir, apply: true });

  let leave: () => Promise<void>;
  beforeEach(async () => {
    leave = await takeHome();
    unpack(archive);
  });
  afterEach(() => leave());

  test.each(directories)('%s is refused, and stays as it is, byte for byte', async (path) => {
    const before = digestsOf(imageOf(home.path(path)));
    await expect(heldBy(home.path(path))).rejects.toMatchObject({
      code: 'FORMAT_TOO_OLD',
      message: expect.stringMatching(/0\.5\.0 first.*orion cluster recover --yes/),
    });
    expect(digestsOf(imageOf(home.path(path)))).toEqual(before);
  });

  test.each(directories)('%s is migrated, and a copy of it is kept', async (path) => {
    const before = filesOf(imageOf(home.path(path)));
    const { migration } = await migrate(home.path(path));
    expect(comparable(await heldBy(home.path(path)), path)).toEqual(
      comparable(migratedBy(archive, path), path),
    );
    expect(migration?.stopped).toEqual([]);
    expect(filesOf(imageOf(present(migration?.kept, 'it keeps a copy')))).toEqual(before);
  });

  test('its backup is restored', async () => {
    const dataDir = home.path('restored');
    const key = isInstalled && { keyFile: home.path('recovery.key') };
    await restoreBackup({
      backupFile: home.path('home.backup'),
      ...key,
      configFile,
      id: home.peerId,
      dataDir,
    });
    expect(await heldBy(dataDir)).toEqual(migratedBy(archive, 'home.backup'));
  });

  // One with a tail in its log, and one with every kind of data.
  const cut = { '0.4.0': 'killed', 'installed/0.4.0': 'pi-1/peer' }[archive];
  if (cut === undefined) return;

  test(`after a kill at any write, the migration of ${cut} is repeated, and loses nothing`, async () => {
    const images = await imagesDuring(home.path(cut), () => migrate(home.path(cut)));
    expect(images.length).toBeGreaterThan(20);
    const expected = comparable(migratedBy(archive, cut), cut);
    const dataDir = home.path('cut');
    for (const [at, image] of images.entries()) {
      // The smaller fixture covers the writes of the copy.
      if (isInstalled && image.has('before-migration.partial')) continue;
      if (existsSync(dataDir)) rmSync(dataDir, { recursive: true });
      writeImage(image, dataDir);
      expect((await migrate(dataDir)).migration?.kept).toBeDefined();
      expect(comparable(await heldBy(dataDir), cut), `image ${at} of ${images.length}`).toEqual(expected);
    }
  });
});
