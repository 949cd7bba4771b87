import { expect, test } from 'vitest';
import { objectName } from '../../src/cli/kinds.ts';

test.each([
  ['Service', 'service/a'],
  ['services', 'service/a'],
  ['Address', 'address/a'],
])('an object of %s is named %s', (kind, name) => {
  expect(objectName(kind, 'a')).toBe(name);
});
