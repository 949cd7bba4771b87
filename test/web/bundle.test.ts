import { readdirSync, readFileSync } from 'node:fs';
import { extname } from 'node:path';
import { expect, test } from 'vitest';
import { firstView } from './first-view.ts';

test('the first view is the page and one script, of at most 100 KB gzipped', () => {
  const { files, bytes } = firstView();
  expect(files.map((file) => extname(file))).toEqual(['.html', '.js']);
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
