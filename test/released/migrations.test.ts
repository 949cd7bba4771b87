// The data of each release before the previous one: a peer refuses it untouched, and a recovery or restore gives what the previous
// release makes of it (migrated.ts).

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { restoreBackup } from '../../src/server/offline/restore.ts';
import { digestsOf, type Image, imageOf } from './directory-images.ts';
import { home, takeHome, unpack } from './home.ts';
import { migratedBy, olderFixtures } from './migrated.ts';
import { comparable, configFileOf, heldBy, migrate } from './migrating.ts';

/** A lock belongs to a running process. */
const filesOf = (image: Image): object =>
  digestsOf(new Map([...image].filter(([path]) => !path.includes('LOCK'))));

describe.each(Object.entries(olderFixtures))('%s', (archive, paths) => {
  const isInstalled = archive.startsWith('installed/');
  const configFile = configFileOf(archive);
  const directories = paths.filter((path) => !path.endsWith('.backup'));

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
    const { migration } = await migrate(archive, home.path(path));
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
});
