// The lists of the feature registry.

import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { mergeParts } from '../../src/lib/merge-parts.ts';

const source = resolve(import.meta.dirname, '../../src');

test.each([
  ['apply.ts', 'server/state/features.ts'],
  ['feature.ts', 'server/features.ts'],
  ['view.ts', 'views/kinds/list.ts'],
])('every %s of a feature is listed in %s', (name, list) => {
  const files = readdirSync(resolve(source, 'features'), { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith(`/${name}`),
  );
  const text = readFileSync(resolve(source, list), 'utf8');
  expect(files.length).toBeGreaterThan(0);
  expect(files.filter((file) => !text.includes(`/features/${file}'`))).toEqual([]);
});

test('declarations are merged, and a name that two features declare is an error', () => {
  const one = { commands: { 'a.put': 2 } };
  expect(mergeParts({ one, two: { commands: { 'b.put': 3 } }, none: {} }, 'commands')).toEqual({
    'a.put': 2,
    'b.put': 3,
  });
  expect(() => mergeParts({ one, again: one }, 'commands')).toThrow('a.put');
});
