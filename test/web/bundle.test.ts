import { expect, test } from 'vitest';
import { firstView } from './first-view.ts';

test('the first view takes at most 100 KB gzipped', () => {
  const { files, bytes } = firstView();
  expect(files).toContainEqual(expect.stringMatching(/\.js$/));
  expect(bytes).toBeLessThanOrEqual(100_000);
});
