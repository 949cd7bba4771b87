// A migration of older data that is killed after any of its writes.

import { rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { imagesDuring, writeImage } from '../released/directory-images.ts';
import { home, takeHome, unpack } from '../released/home.ts';
import { migratedBy } from '../released/migrated.ts';
import { comparable, heldBy, migrate } from '../released/migrating.ts';

// One has a tail in its log, and the other has every kind of data.
test.each([
  ['0.4.0', 'killed'],
  ['installed/0.4.0', 'pi-1/peer'],
])('the migration of %s %s is repeated, and loses nothing', async (archive, path) => {
  onTestFinished(await takeHome());
  unpack(archive);
  const images = await imagesDuring(home.path(path), () => migrate(archive, home.path(path)));
  expect(images.length).toBeGreaterThan(20);
  const expected = comparable(migratedBy(archive, path), path);
  const dataDir = home.path('cut');
  for (const [at, image] of images.entries()) {
    rmSync(dataDir, { recursive: true, force: true });
    writeImage(image, dataDir);
    expect((await migrate(archive, dataDir)).migration?.kept).toBeDefined();
    expect(comparable(await heldBy(dataDir), path), `image ${at} of ${images.length}`).toEqual(expected);
  }
});
