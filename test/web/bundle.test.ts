import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { firstView } from './first-view.ts';

test('the first view takes at most 100 KB gzipped', () => {
  const { files, bytes } = firstView();
  expect(files).toContainEqual(expect.stringMatching(/\.js$/));
  expect(bytes).toBeLessThanOrEqual(100_000);
});

test('the code that the dashboard shares with the server uses no global of Node', () => {
  const directory = new URL('../../dist/web/assets/', import.meta.url);
  const uses = readdirSync(directory).flatMap(
    (file) =>
      readFileSync(new URL(file, directory), 'utf8').match(/\b(Buffer\.\w+|setImmediate)\(.{0,40}/g) ?? [],
  );
  expect(uses).toEqual([]);
});
